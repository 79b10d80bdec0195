// An external merge sort of the packed (serialized) elements of a collection. Each run is already sorted in the order
// of the collection's tree when it is added, and is appended to a scratch file:
//
//   run: for each element: length u32 | element
//
// The merge holds one small buffer for each run. An element that is longer than the buffer is read again whenever it is
// needed, because holding one for each run could take as much memory as the whole collection.

using System.Buffers.Binary;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;

namespace Torc.Core.Spooling;

/// <param name="file">A seekable stream, which several instances may share on one thread at a time.</param>
/// <param name="layout">Defines the sort order. Elements that compare equal stay in insertion order.</param>
internal sealed class SortedRuns(Stream file, TreeLayout layout)
{
    private const int BufferBytes = 8 << 10;

    private readonly List<(long Start, long End)> _runs = [];

    /// <param name="pieces">The buffers that make up one run. No element may span two buffers.</param>
    public void Add(IEnumerable<ReadOnlyMemory<byte>> pieces)
    {
        using var run = new ByteWriter();
        foreach (ReadOnlyMemory<byte> piece in pieces)
        {
            for (PackedElement element = default; layout.MoveNext(ref element, piece.Span);)
            {
                run.WriteUInt32((uint)(element.End - element.Start));
                run.Write(piece.Span[element.Start..element.End]);
            }
        }
        long start = file.Seek(0, SeekOrigin.End);
        file.Write(run.Written);
        _runs.Add((start, start + run.Length));
    }

    /// <summary>Returns all elements in order. Each buffer is valid only until the enumerator advances.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Merge()
    {
        var heads = new PriorityQueue<Cursor, Cursor>(Comparer<Cursor>.Create(Compare));
        foreach ((long start, long end) in _runs)
            Advance(new Cursor(file, layout, start, end));
        while (heads.TryDequeue(out Cursor? least, out _))
        {
            yield return least.Element;
            Advance(least);
        }

        void Advance(Cursor cursor)
        {
            if (cursor.MoveNext())
                heads.Enqueue(cursor, cursor);
        }
    }

    /// <summary>Whether two elements have the same name. The layout must order them by name.</summary>
    public bool HasDuplicates()
    {
        using var previous = new ByteWriter();
        bool isFirst = true;
        foreach (ReadOnlyMemory<byte> element in Merge())
        {
            ReadOnlySpan<byte> name = NameOf(element.Span);
            if (!isFirst && name.SequenceEqual(previous.Written))
                return true;
            isFirst = false;
            previous.Clear();
            previous.Write(name);
        }
        return false;
    }

    private int Compare(Cursor left, Cursor right)
    {
        int order = left.Key.Compare(right.Key);
        if (order == 0 && layout.BreaksTiesByName)
            order = NameOf(left.Element.Span).SequenceCompareTo(NameOf(right.Element.Span));
        return order != 0 ? order : left.Position.CompareTo(right.Position);
    }

    private ReadOnlySpan<byte> NameOf(ReadOnlySpan<byte> element) =>
        PackedElement.At(layout.Kind, element, 0, 0).Name(element);

    private sealed class Cursor(Stream file, TreeLayout layout, long start, long end)
    {
        private readonly byte[] _buffer = new byte[BufferBytes];
        private long _bufferStart, _bufferEnd;
        private int _length;

        /// <summary>Where the current element begins in the file.</summary>
        public long Position { get; private set; } = start;

        public TreeKey Key { get; private set; }

        public ReadOnlyMemory<byte> Element => Read(_length);

        public bool MoveNext()
        {
            Position += _length;
            if (Position == end)
                return false;
            _length = BinaryPrimitives.ReadInt32LittleEndian(Read(sizeof(uint)).Span);
            Position += sizeof(uint);
            Key = layout.FirstKey(Element.Span);
            return true;
        }

        private ReadOnlyMemory<byte> Read(int count)
        {
            if (count > BufferBytes)
                return Fill(new byte[count]);
            if (Position + count > _bufferEnd)
            {
                _bufferStart = Position;
                _bufferEnd = Math.Min(end, Position + BufferBytes);
                Fill(_buffer.AsMemory(0, (int)(_bufferEnd - _bufferStart)));
            }
            return _buffer.AsMemory((int)(Position - _bufferStart), count);
        }

        private Memory<byte> Fill(Memory<byte> bytes)
        {
            file.Position = Position;
            file.ReadExactly(bytes.Span);
            return bytes;
        }
    }
}
