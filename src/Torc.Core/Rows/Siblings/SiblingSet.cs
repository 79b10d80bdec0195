// Tracks the concurrent values (siblings) of a key with dotted version vectors (Preguiça et al., 2010).
//
// A value is identified by its dot, which is the version of its write. Each coordinator (actor) has its own cell, a
// separately versioned part of the row, with the values that it wrote and a version vector of the values that it knows
// to be replaced. No other node adds to that cell, so a merge takes the latest version of each cell. A value is live
// unless its dot is covered by the row's base (its last full overwrite) or by any cell's vector.
//
//   cell of kind Sibling  | sub-key: actor u64, big-endian |
//                         | value: replaced values (CausalContext), then for each value: dot 16, varint length, bytes |
//
// A coordinator that finds no live value in another coordinator's cell deletes that cell with the next higher version,
// which cannot supersede a later write by its owner. The row's string cell duplicates the newest value, so ordinary
// string commands read the same value on every replica.
//
// Each restart of a coordinator adds a cell and a vector entry. Raising the base removes them (ForgetReplaced).

using System.Buffers.Binary;
using Torc.Core.Clocks;

namespace Torc.Core.Rows.Siblings;

/// <summary>One of the values of a key, and the version of its write.</summary>
public readonly record struct Sibling(Version Dot, byte[] Value);

/// <summary>The decoded siblings of a string's row.</summary>
public sealed class SiblingSet
{
    private readonly CausalContext _replaced = new();
    private readonly SortedDictionary<ulong, Cell> _cells = []; // by actor
    private readonly List<Sibling> _plain = []; // the string cell, if no other cell has its value
    private RowHead _head;

    /// <param name="Version">The cell's version.</param>
    /// <param name="Bytes">The cell's encoded value, or null for a tombstone.</param>
    /// <param name="Values">The values in the cell, including replaced ones.</param>
    private sealed record Cell(Version Version, byte[]? Bytes, List<Sibling> Values);

    /// <summary>The live values, oldest first.</summary>
    public List<Sibling> Values =>
    [
        .. _cells.Values.SelectMany(static cell => cell.Values).Concat(_plain).Where(IsLive)
            .DistinctBy(static value => value.Dot).OrderBy(static value => value.Dot)
    ];

    /// <summary>Whether the row has cells of several runs of one node.</summary>
    public bool HasEarlierRuns =>
        _cells.Keys.DistinctBy(static actor => new Actor(actor).NodeId).Count() < _cells.Count;

    /// <param name="row">The row of a string or of a missing key.</param>
    /// <param name="isLive">
    /// Whether the key exists. If not, the set starts empty, with a base that supersedes the row.
    /// </param>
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

    /// <summary>
    /// Writes a row with exactly these values, ordered from oldest to newest, and returns its version.
    /// </summary>
    public static Version WriteNewRow(ByteWriter to, Version stamp, IEnumerable<byte[]> values, long expiryMs)
    {
        var set = new SiblingSet { _head = new RowHead(stamp, stamp, RowKind.String, expiryMs == 0 ? Version.None : stamp, expiryMs) };
        Version dot = stamp;
        // SecondSuccessor derives the writer's next version without reading the clock.
        List<Sibling> own = [.. values.Select(value => new Sibling(dot = dot.SecondSuccessor, value))];
        set.Write(to, stamp.ActorValue, own);
        return dot;
    }

    /// <summary>Writes the causal context of a client that has read all current values.</summary>
    public void WriteContext(ByteWriter to)
    {
        var seen = new CausalContext();
        seen.Add(_replaced);
        Values.ForEach(value => seen.Add(value.Dot));
        seen.Write(to, _head.Base);
    }

    /// <summary>Marks the values that a writer has seen as replaced.</summary>
    public void Replace(CausalContext seen) => _replaced.Add(seen);

    /// <summary>
    /// Raises the base to just below the oldest live value, which drops the older cells and vector entries.
    /// </summary>
    /// <param name="completeUpTo">
    /// The timestamp up to which the row has every write. The base stops there, because it would otherwise supersede
    /// values that this replica has not received.
    /// </param>
    public void ForgetReplaced(ulong completeUpTo)
    {
        ulong stamp = Values is [var oldest, ..] ? Math.Min(completeUpTo, oldest.Dot.Stamp - 1) : completeUpTo;
        var raised = new Version(stamp, ulong.MaxValue);
        ulong[] dropped = [.. _cells.Where(cell => cell.Value.Version.Stamp <= stamp).Select(static cell => cell.Key)];
        if (dropped.Length == 0 || raised <= _head.Base || !_head.Expiry.IsNone)
            return;
        _head = _head with { Base = raised, Attributes = default };
        foreach (ulong actor in dropped)
            _cells.Remove(actor);
    }

    /// <summary>
    /// Writes the entire row with one more value, so that a replica that receives the value also receives its causal
    /// history.
    /// </summary>
    /// <param name="to">Receives the row.</param>
    /// <param name="added">
    /// The new value. Its dot must be newer than the row and all replaced values, and its actor must be the
    /// coordinator.
    /// </param>
    public void WriteWith(ByteWriter to, Sibling added)
    {
        ulong actor = added.Dot.ActorValue;
        Write(to, actor, [.. (_cells.GetValueOrDefault(actor)?.Values ?? []).Concat(_plain).Where(IsLive), added]);
    }

    private bool IsLive(Sibling value) => !_head.Supersedes(value.Dot) && !_replaced.Covers(value.Dot);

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
            bool isKept = cell.Values.Exists(IsLive);
            Version version = isKept || cell.Bytes is null ? cell.Version : cell.Version.Next;
            RowCodec.WriteCell(to, head, new RowCell(RowKind.Sibling, subKey, version, isTombstone: !isKept, isKept ? cell.Bytes : default));
        }
    }
}
