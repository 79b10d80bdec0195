using Torc.Base;

namespace Torc.Search.Aggregates;

/// <summary>
/// Implements <c>SORTBY</c> and <c>LIMIT</c>. It keeps the first offset + count rows in a heap whose root is the last
/// of them, because heapsort can proceed one row at a time. A shard's partial result is the number of input rows (u64),
/// followed by the values of each kept row.
/// </summary>
/// <param name="slots">
/// The slots to keep of each row: first the sort keys, and then the slots that later steps read.
/// </param>
internal sealed class TopRows(RowOrder order, int[] slots, long offset, long count, Budget budget) : RowStore
{
    private const int RowBytes = 32;

    private readonly long _capacity = count > long.MaxValue - offset ? long.MaxValue : offset + count;
    private readonly List<Value[]> _rows = [];
    private int _sorted, _encoded = -1;
    private long _nextOutput = offset;

    /// <summary>The number of input rows, including discarded ones.</summary>
    public long RowsSeen { get; private set; }

    /// <summary>
    /// If the row's first <paramref name="keys"/> sort keys show that it is beyond the limit, counts it as seen and
    /// returns true.
    /// </summary>
    public bool TrySkip(ReadOnlySpan<Value> row, int keys)
    {
        if (_rows.Count < _capacity || (_capacity > 0 && order.CompareIncoming(row, _rows[0], keys) <= 0))
            return false;
        RowsSeen++;
        return true;
    }

    public override void Add(ReadOnlySpan<Value> row)
    {
        if (TrySkip(row, order.Keys.Length))
            return;
        RowsSeen++;
        var kept = new Value[slots.Length];
        for (int at = 0; at < slots.Length; at++)
            kept[at] = row[slots[at]];
        Offer(kept);
    }

    public override bool EncodeNext(ByteWriter to)
    {
        if (_encoded == _rows.Count)
            return false;
        if (_encoded++ < 0)
        {
            to.WriteInt64(RowsSeen);
            return true;
        }
        foreach (Value value in _rows[_encoded - 1])
            to.WriteValue(value);
        return true;
    }

    public override void MergeNext(ref ByteReader from, bool isFirst)
    {
        if (isFirst)
        {
            RowsSeen += from.ReadInt64();
            return;
        }
        var kept = new Value[slots.Length];
        for (int at = 0; at < kept.Length; at++)
            kept[at] = from.ReadValue();
        Offer(kept);
    }

    public override bool PrepareOutput()
    {
        int last = _rows.Count - 1 - _sorted;
        if (last <= 0)
            return true;
        Value[] moved = _rows[last];
        _rows[last] = _rows[0];
        _sorted++;
        SiftDown(moved, last);
        return false;
    }

    public override bool TryGetNext(Span<Value> row)
    {
        if (_nextOutput >= _rows.Count)
            return false;
        Value[] kept = _rows[(int)_nextOutput];
        _rows[(int)_nextOutput++] = [];
        for (int at = 0; at < slots.Length; at++)
            row[slots[at]] = kept[at];
        budget.AddMemory(-RowBytes - Values.BytesOf(kept));
        return true;
    }

    private void Offer(Value[] kept)
    {
        if (_rows.Count < _capacity)
        {
            SiftUp(kept);
            budget.CheckRows(_rows.Count);
        }
        else if (_capacity > 0 && IsBefore(kept, _rows[0]))
        {
            budget.AddMemory(-RowBytes - Values.BytesOf(_rows[0]));
            SiftDown(kept, _rows.Count);
        }
        else
        {
            return;
        }
        budget.AddMemory(RowBytes + Values.BytesOf(kept));
    }

    private void SiftUp(Value[] kept)
    {
        int at = _rows.Count;
        _rows.Add(kept);
        for (; at > 0 && IsBefore(_rows[(at - 1) / 2], kept); at = (at - 1) / 2)
            _rows[at] = _rows[(at - 1) / 2];
        _rows[at] = kept;
    }

    /// <summary>Replaces the root of a heap of <paramref name="size"/> rows, and restores the heap order.</summary>
    private void SiftDown(Value[] kept, int size)
    {
        int at = 0;
        for (int child; (child = at * 2 + 1) < size; at = child)
        {
            if (child + 1 < size && IsBefore(_rows[child], _rows[child + 1]))
                child++;
            if (!IsBefore(kept, _rows[child]))
                break;
            _rows[at] = _rows[child];
        }
        _rows[at] = kept;
    }

    private bool IsBefore(Value[] left, Value[] right)
    {
        budget.AddWork(4 + (left.Length > 0 ? left[0].Text.Length / 256 : 0));
        return order.CompareStored(left, right) < 0;
    }
}
