// The concurrent values of a key, by dotted version vectors (Preguiça et al., 2010).
//
// A value is named by the version of its write, its dot. Each coordinator has a cell of its own in the row, with the values that it wrote and all that it knows to be replaced. Nobody else
// writes that cell, so merging takes the latest of each. A value counts unless the base or some cell covers its dot.
//
//   cell of kind Sibling  | sub-key: actor u64, big-endian | value: what is replaced (CausalContext), then each value: dot 16, varint length, bytes |
//
// Who finds nothing left in another's cell deletes it at the least version above it, which hits no later write of its owner. The row's string cell has the newest value once more: so every
// command that reads strings finds the same one on every copy.

using System.Buffers.Binary;

namespace Torc.Core.Cells.Siblings;

/// <summary>One of the values of a key, and the version of its write.</summary>
public readonly record struct Sibling(Version Dot, byte[] Value);

/// <summary>What a row of a string holds, taken out of its cells.</summary>
public sealed class SiblingSet
{
    private readonly CausalContext _replaced = new();
    private readonly SortedDictionary<ulong, Cell> _cells = []; // by actor
    private readonly List<Sibling> _plain = []; // the string cell, if no other cell has its value
    private RowHead _head;

    /// <param name="Version">Of the cell.</param>
    /// <param name="Bytes">Null: it was deleted.</param>
    /// <param name="Values">Those that are replaced included.</param>
    private sealed record Cell(Version Version, byte[]? Bytes, List<Sibling> Values);

    /// <summary>Oldest first.</summary>
    public List<Sibling> Values => [.. _cells.Values.SelectMany(static cell => cell.Values).Concat(_plain).Where(Counts).DistinctBy(static value => value.Dot).OrderBy(static value => value.Dot)];

    /// <param name="row">Of a string, or of none.</param>
    /// <param name="isLive">Else the key begins anew, above the row.</param>
    public static SiblingSet Of(in RowView row, bool isLive)
    {
        var set = new SiblingSet { _head = isLive ? row.Head : new RowHead(row.MaxVersion, row.MaxVersion.Next, RowKind.String, Version.None, 0) };
        if (!isLive)
            return set;
        foreach (RowCell cell in row.Cells)
        {
            if (cell.Kind == RowKind.Sibling && cell.SubKey.Length == sizeof(ulong))
                set._cells.Add(BinaryPrimitives.ReadUInt64BigEndian(cell.SubKey), set.Read(cell));
        }
        Version newest = row.ValueVersion;
        if (!set._cells.Values.Any(cell => cell.Values.Exists(value => value.Dot == newest)))
            set._plain.Add(new Sibling(newest, row.Value.ToArray()));
        return set;
    }

    /// <summary>Writes a row that holds these values and no other, the last as the newest. Gives its version.</summary>
    public static Version WriteAnew(ByteWriter to, Version stamp, IEnumerable<byte[]> values, long deadlineMs)
    {
        var set = new SiblingSet { _head = new RowHead(stamp, stamp, RowKind.String, deadlineMs == 0 ? Version.None : stamp, deadlineMs) };
        Version dot = stamp;
        List<Sibling> own = [.. values.Select(value => new Sibling(dot = dot.Following, value))];
        set.Write(to, stamp.ActorValue, own);
        return dot;
    }

    /// <summary>What a client has seen that was told all values.</summary>
    public void WriteContext(ByteWriter to)
    {
        var seen = new CausalContext();
        seen.Add(_replaced);
        Values.ForEach(value => seen.Add(value.Dot));
        seen.Write(to, _head.Base);
    }

    /// <summary>The values that a writer has seen count no more.</summary>
    public void Replace(CausalContext seen) => _replaced.Add(seen);

    /// <summary>Writes all of the row with one more value: so a copy that has a value has all that came before it.</summary>
    /// <param name="to">Gets the row.</param>
    /// <param name="added">Its dot is above the row and all that was replaced, and its actor is the coordinator.</param>
    public void WriteWith(ByteWriter to, Sibling added)
    {
        ulong actor = added.Dot.ActorValue;
        Write(to, actor, [.. (_cells.GetValueOrDefault(actor)?.Values ?? []).Concat(_plain).Where(Counts), added]);
    }

    private bool Counts(Sibling value) => !_head.Covers(value.Dot) && !_replaced.Covers(value.Dot);

    private Cell Read(in RowCell cell)
    {
        var from = new ByteReader(cell.Value);
        _replaced.Read(ref from);
        var values = new List<Sibling>();
        while (from is { Failed: false, Remaining: > 0 })
        {
            var value = new Sibling(new Version(from.ReadUInt64(), from.ReadUInt64()), Varint.ReadBytes(ref from).ToArray());
            if (!from.Failed)
                values.Add(value);
        }
        return new Cell(cell.Version, cell.IsTombstone ? null : cell.Value.ToArray(), values);
    }

    private void Write(ByteWriter to, ulong actor, List<Sibling> own)
    {
        Sibling newest = own[^1];
        using var bytes = new ByteWriter();
        _replaced.Write(bytes, _head.Base);
        foreach ((Version dot, byte[] value) in own)
        {
            bytes.WriteUInt64(dot.Stamp);
            bytes.WriteUInt64(dot.ActorValue);
            Varint.Write(bytes, (ulong)value.Length);
            bytes.Write(value);
        }
        _cells[actor] = new Cell(newest.Dot, bytes.Written.ToArray(), own);
        RowHead head = _head with { Max = newest.Dot };
        RowCodec.WriteHead(to, head, isShort: false);
        Varint.Write(to, (ulong)_cells.Count + 1);
        RowCodec.WriteCell(to, head, new RowCell(RowKind.String, default, newest.Dot, isTombstone: false, newest.Value));
        Span<byte> subKey = stackalloc byte[sizeof(ulong)];
        foreach ((ulong writer, Cell cell) in _cells)
        {
            BinaryPrimitives.WriteUInt64BigEndian(subKey, writer);
            bool isKept = cell.Values.Exists(Counts);
            Version version = isKept || cell.Bytes is null ? cell.Version : cell.Version.Next;
            RowCodec.WriteCell(to, head, new RowCell(RowKind.Sibling, subKey, version, isTombstone: !isKept, isKept ? cell.Bytes : default));
        }
    }
}
