using Torc.Base;

namespace Torc.Search.SqlScans;

/// <summary>Keeps the top rows for ORDER BY with LIMIT, in a heap whose root is the row that sorts last.</summary>
internal sealed class TopRowHeap : IComparer<byte[]>
{
    private const int BytesPerEntry = 48;

    private readonly RowOrder[] _order;
    private readonly long _limit;
    private readonly PriorityQueue<byte[], byte[]> _rows;

    public TopRowHeap(IReadOnlyList<RowOrder> order, long limit) => (_order, _limit, _rows) = ([.. order], limit, new(this));

    public long Bytes { get; private set; }

    public void Add(ReadOnlySpan<byte> row)
    {
        if (_rows.Count >= _limit)
        {
            if (_rows.Count == 0 || Compare(row, _rows.Peek()) >= 0)
                return;
            Bytes -= _rows.Dequeue().Length + BytesPerEntry;
        }
        byte[] kept = row.ToArray();
        _rows.Enqueue(kept, kept);
        Bytes += kept.Length + BytesPerEntry;
    }

    /// <summary>Whether every row with this value in the first sort column falls outside the limit.</summary>
    public bool Excludes(in Cell first) => _rows.Count >= _limit
        && (_rows.Count == 0 || Compare(first, Cell.Decode(_rows.Peek(), _order[0].Column), _order[0]) > 0);

    /// <summary>Gets the last row's value in the first sort column. Returns false until the heap is full.</summary>
    public bool TryGetLast(out Cell last)
    {
        bool isFull = _rows.Count >= _limit && _rows.Count > 0;
        last = isFull ? Cell.Decode(_rows.Peek(), _order[0].Column) : default;
        return isFull;
    }

    public void Write(ByteWriter to)
    {
        foreach ((byte[] row, _) in _rows.UnorderedItems)
            to.Write(row);
    }

    int IComparer<byte[]>.Compare(byte[]? x, byte[]? y) => Compare(y, x);

    private static int Compare(in Cell one, in Cell other, RowOrder by) =>
        one.IsNull != other.IsNull ? (one.IsNull == by.AreNullsFirst ? -1 : 1) : Math.Sign(Cell.Compare(one, other)) * (by.IsDescending ? -1 : 1);

    private int Compare(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other)
    {
        foreach (RowOrder by in _order)
        {
            int order = Compare(Cell.Decode(one, by.Column), Cell.Decode(other, by.Column), by);
            if (order != 0)
                return order;
        }
        return 0;
    }
}
