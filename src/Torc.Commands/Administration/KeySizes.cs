using System.Numerics;
using System.Text;
using Torc.Core.Rows;

namespace Torc.Commands.Administration;

/// <summary>
/// The histograms of <c>INFO keysizes</c>, one for each database and type. A string's size is its length, and a
/// collection's size is its number of elements. Bin 0 counts empty strings, and bin n the sizes from 2^(n-1) up to
/// 2^n - 1. A shard sends its bins as:
/// <code>
///  | physical database u8 | type u8 | bin u8 | keys i64 | ...
/// </code>
/// The physical database, or place, is the number under which keys are stored. After SWAPDB, it differs from the number
/// that clients use.
/// </summary>
internal sealed class KeySizes
{
    private const int BinsPerUnit = 10;

    /// <summary>The types in Redis's order. The index is sent to other nodes, so add new types at the end.</summary>
    private static readonly (RowKind Kind, string Name)[] Types =
    [
        (RowKind.String, "strings_sizes"), (RowKind.List, "lists_items"), (RowKind.Set, "sets_items"),
        (RowKind.SortedSet, "zsets_items"), (RowKind.Hash, "hashes_items"),
    ];

    private static readonly string[] Units = ["", "K", "M", "G"];

    private readonly Dictionary<(byte Place, byte Type, byte Bin), long> _keys = [];

    /// <summary>Counts a live row, unless its type has no histogram. A chunked row need not be loaded.</summary>
    public void Add(byte physicalDb, in RowView row, long wallMs)
    {
        for (byte type = 0; type < Types.Length; type++)
        {
            if (Types[type].Kind != row.Kind)
                continue;
            int size = row.Kind == RowKind.String
                ? row.ValueLength
                : row.Large?.Count - HashHeader.Of(row).Deadlines ?? new ElementReader(row, wallMs).Count();
            Add(physicalDb, type, (byte)(size == 0 ? 0 : BitOperations.Log2((uint)size) + 1), keys: 1);
        }
    }

    public void Write(ByteWriter to)
    {
        foreach (((byte physicalDb, byte type, byte bin), long keys) in _keys.OrderBy(static pair => pair.Key))
        {
            to.Write([physicalDb, type, bin]);
            to.WriteInt64(keys);
        }
    }

    /// <summary>Adds the bins that another instance has written.</summary>
    public void Merge(ReadOnlySpan<byte> written)
    {
        for (var reader = new ByteReader(written); reader.Remaining > 0 && !reader.Failed;)
            Add(reader.ReadByte(), reader.ReadByte(), reader.ReadByte(), (long)reader.ReadUInt64());
    }

    /// <summary>Appends the lines of one database, such as <c>db0_distrib_lists_items:4=2,1K=1</c>.</summary>
    public void AppendLines(StringBuilder text, int database, byte physicalDb)
    {
        for (int type = 0; type < Types.Length; type++)
        {
            string bins = string.Join(',', _keys
                .Where(pair => pair.Key.Place == physicalDb && pair.Key.Type == type)
                .OrderBy(static pair => pair.Key.Bin)
                .Select(static pair => $"{LabelOf(pair.Key.Bin)}={pair.Value}"));
            if (bins.Length > 0)
                InfoSections.Line(text, $"db{database}_distrib_{Types[type].Name}", bins);
        }
    }

    private static string LabelOf(int bin) =>
        bin == 0 ? "0" : $"{1 << ((bin - 1) % BinsPerUnit)}{Units.ElementAtOrDefault((bin - 1) / BinsPerUnit)}";

    private void Add(byte physicalDb, byte type, byte bin, long keys) =>
        _keys[(physicalDb, type, bin)] = _keys.GetValueOrDefault((physicalDb, type, bin)) + keys;
}
