using Torc.Core.Rows;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Core.Rows;

/// <summary>
/// A naive reference model of a row, the stored state of one key. It lists every base (the version and data type of a
/// write that replaced the whole key), expiry and cell (versioned value) that was ever written, and drops superseded
/// ones only when encoding. Its encoder follows <c>docs/internals/formats/row.md</c>, independently of the real codec.
/// The format reuses the type code of Counter for a string with memcached attributes, which the model takes from
/// <see cref="Item"/>.
/// </summary>
internal sealed record RowModel(
    IReadOnlyList<(Version Version, RowKind Kind)> Bases,
    IReadOnlyList<(Version Version, long DeadlineMs)> Expiries,
    IReadOnlyList<CellModel> Cells)
{
    public ItemAttributes Item { get; init; } = new(Cas: 77, Flags: 1_000, ItemMarks.Stale);

    public RowModel Union(RowModel other) =>
        new([.. Bases, .. other.Bases], [.. Expiries, .. other.Expiries], [.. Cells, .. other.Cells]);

    public (Version Version, RowKind Kind) Base => (Greatest.Version, HasItem ? RowKind.String : Greatest.Kind);

    private bool HasItem => Greatest.Kind == RowKind.Counter;

    private (Version Version, RowKind Kind) Greatest => Bases.Count == 0 ? default
        : Bases.MaxBy(item => (item.Version.ToNumber(),
            item.Kind switch { RowKind.None => 100, RowKind.Counter => 1.5, _ => (int)item.Kind }));

    public (Version Version, long DeadlineMs) Expiry =>
        Expiries.Where(item => Survives(item.Version)).OrderBy(item => (item.Version.ToNumber(), item.DeadlineMs))
            .LastOrDefault();

    public List<CellModel> Surviving =>
        [.. Cells.Where(cell => Survives(cell.Version))
            .GroupBy(cell => (cell.Kind, cell.SubKey))
            .Select(versions => versions.OrderBy(cell => (cell.Version.ToNumber(), cell.Value is null))
            .ThenBy(cell => cell.Value, StringComparer.Ordinal).Last())
            .OrderBy(cell => cell.Kind).ThenBy(cell => cell.SubKey, StringComparer.Ordinal)];

    public List<Version> Versions =>
        [.. new[] { Base.Version, Expiry.Version }.Concat(Surviving.Select(cell => cell.Version))
            .Where(version => !version.IsNone)];

    public EncodedRow Encode()
    {
        if (Versions.Count == 0)
            return EncodedRow.Absent;
        Version max = Versions.Max();
        (Version version, RowKind kind) = Base;
        var bytes = new List<byte>();
        int baseTag = version.IsNone ? 0 : version == max ? 1 : 2;
        int expiryTag = Expiry.Version.IsNone ? 0 : Expiry.Version == max ? 1 : Expiry.Version == version ? 2 : 3;
        List<CellModel> cells = Surviving;
        // A cell without a data type holds the IDs of requests that were applied to the row.
        CellModel? requestIds =
            cells.FirstOrDefault(cell => cell.Kind == RowKind.None && cell.Version == max && version == max);
        List<CellModel> others = [.. cells.Where(cell => cell != requestIds)];
        bool fits = IsShort(kind, others, max);
        if (requestIds is not null && fits)
            cells = others;
        else
            requestIds = null;
        baseTag = requestIds is null ? baseTag : 3;
        bool isShort = IsShort(kind, cells, max);
        bytes.Add((byte)((kind > RowKind.Stream ? 6 : (int)Greatest.Kind) + baseTag * 8 + expiryTag * 32 + (isShort ? 0 : 128)));
        if (baseTag == 2)
            Put(bytes, version);
        if (expiryTag == 3)
            Put(bytes, Expiry.Version);
        if (expiryTag != 0)
            PutNumber(bytes, Expiry.DeadlineMs);
        if (kind > RowKind.Stream)
            PutNumber(bytes, (int)kind * 2 + 1);
        if (HasItem)
        {
            PutNumber(bytes, Item.Flags * 8L + (int)Item.Marks * 2);
            bytes.AddRange(BitConverter.GetBytes(Item.Cas));
        }
        if (requestIds is not null)
        {
            PutNumber(bytes, requestIds.Value!.Length);
            bytes.AddRange(requestIds.Value.Select(item => (byte)item));
        }
        if (!isShort)
            PutNumber(bytes, cells.Count);
        foreach (CellModel cell in cells)
        {
            if (isShort)
                bytes.AddRange(cell.Value!.Select(item => (byte)item));
            else
                Put(bytes, cell, max, version);
        }
        return new EncodedRow(max, [.. bytes]);
    }

    /// <summary>Whether the row can use the short encoding, which has no cell count or cell headers.</summary>
    private static bool IsShort(RowKind kind, List<CellModel> cells, Version max) =>
        kind == RowKind.None
            ? cells.Count == 0
            : cells is [{ SubKey: "", Value: not null } sole] && sole.Kind == kind && sole.Version == max;

    private bool Survives(Version version) => Base.Kind == RowKind.None ? version > Base.Version : version >= Base.Version;

    private static void Put(List<byte> bytes, CellModel cell, Version max, Version baseVersion)
    {
        int tag = cell.Version == max ? 0 : cell.Version == baseVersion ? 1 : 2;
        bytes.Add((byte)((int)cell.Kind % 8 + (int)cell.Kind / 8 * 64 + (cell.Value is null ? 8 : 0) + tag * 16));
        if (tag == 2)
            Put(bytes, cell.Version);
        PutNumber(bytes, cell.SubKey.Length);
        bytes.AddRange(cell.SubKey.Select(item => (byte)item));
        if (cell.Value is null)
            return;
        PutNumber(bytes, cell.Value.Length);
        bytes.AddRange(cell.Value.Select(item => (byte)item));
    }

    private static void Put(List<byte> bytes, Version version)
    {
        bytes.AddRange(BitConverter.GetBytes(version.Stamp));
        bytes.AddRange(BitConverter.GetBytes(version.ActorValue));
    }

    private static void PutNumber(List<byte> bytes, long number)
    {
        while (number > 127)
        {
            bytes.Add((byte)(number % 128 + 128));
            number /= 128;
        }
        bytes.Add((byte)number);
    }
}

/// <summary>One written cell. A null value is a tombstone.</summary>
internal sealed record CellModel(RowKind Kind, string SubKey, Version Version, string? Value);
