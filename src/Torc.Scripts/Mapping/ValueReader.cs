using Torc.Base;
using Torc.Scripts.Values;

namespace Torc.Scripts.Mapping;

/// <summary>
/// Decodes the values that <see cref="ValueWriter"/> wrote into a partial map-reduce result. A large table is read over
/// several time slices. A table is added to its parent before it is filled, so that it is reachable and counts toward
/// the script's memory limit.
/// </summary>
internal sealed class ValueReader
{
    private readonly Stack<OpenTable> _open = [];

    /// <summary>Whether a table has only been read in part.</summary>
    public bool IsInProgress => _open.Count > 0;

    /// <summary>Reads a value. A table is empty until <see cref="Continue"/> has filled it.</summary>
    public LuaValue Begin(ref ByteReader from, Heap heap)
    {
        heap.ChargeCpuSteps(ValueWriter.StepsPerValue);
        byte kind = from.ReadByte();
        if (kind < ValueWriter.Table)
        {
            return kind switch
            {
                ValueWriter.Null => LuaUserdata.Null,
                ValueWriter.Number => BitConverter.UInt64BitsToDouble(from.ReadUInt64()),
                ValueWriter.Text => heap.NewString(from.ReadBlob()),
                _ => new LuaValue(kind == ValueWriter.True),
            };
        }
        // Taking a negative length marks the reader as failed.
        if (kind > ValueWriter.Table || _open.Count == ValueWriter.DepthMax)
            from.Take(-1);
        var table = new LuaTable(heap);
        _open.Push(new OpenTable(table) { ValuesLeft = 2L * from.ReadUInt32() });
        return table;
    }

    /// <summary>
    /// Continues reading the unfinished tables until they are complete or the script's time slice ends.
    /// </summary>
    public void Continue(ref ByteReader from, Heap heap)
    {
        while (!from.Failed && _open.TryPeek(out OpenTable? innermost))
        {
            if (innermost.ValuesLeft == 0)
                _open.Pop();
            else if (innermost.ValuesLeft-- % 2 == 0)
                innermost.Table.Set(innermost.Key = Begin(ref from, heap), true);
            else
                innermost.Table.Set(innermost.Key, Begin(ref from, heap));
            if (heap.StepsLeft <= 0)
                return;
        }
    }

    private sealed record OpenTable(LuaTable Table)
    {
        /// <summary>The number of keys and values still to be read.</summary>
        public long ValuesLeft { get; set; }

        public LuaValue Key { get; set; }
    }
}
