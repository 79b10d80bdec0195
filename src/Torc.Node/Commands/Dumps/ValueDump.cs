using Torc.Core.Cells;

namespace Torc.Node.Commands.Dumps;

/// <summary>What a key holds, as DUMP gives it and RESTORE takes it: a <see cref="DumpType"/>, and the value as Redis writes it.</summary>
internal static class ValueDump
{
    /// <summary>Redis 5, 7 and 7.4, which first knew what is written here.</summary>
    private const ushort PlainVersion = 9, StreamVersion = 10, DeadlineVersion = 12;

    public static void Write(ByteWriter to, in RowView row, long wallMs)
    {
        ReadOnlySpan<byte> value = row.Value;
        bool hasDeadlines = row.Kind == RowKind.Hash && ElementDump.LeastDeadline(new ElementReader(row.Kind, value, wallMs)) != 0;
        to.WriteByte((byte)(hasDeadlines ? DumpType.HashWithDeadlines : TypeOf(row.Kind)));
        if (row.Kind == RowKind.String)
            DumpWriter.Text(to, value);
        else if (row.Kind == RowKind.Stream)
            StreamDump.Write(to, value);
        else if (TypeOf(row.Kind) == DumpType.Module)
            ModuleDump.Write(to, row.Kind, value);
        else
            ElementDump.Write(to, row.Kind, value, wallMs);
        DumpWriter.End(to, hasDeadlines ? DeadlineVersion : row.Kind == RowKind.Stream ? StreamVersion : PlainVersion);
    }

    /// <summary>Reads a value, and writes it as a row has it. False: it is none.</summary>
    public static bool TryRead(ref DumpReader parts, ByteWriter value, out RowKind kind)
    {
        var type = (DumpType)parts.Byte();
        if (type == DumpType.Module)
            return ModuleDump.TryRead(ref parts, value, out kind);
        kind = KindOf(type);
        if (kind == RowKind.String)
            value.Write(parts.Text());
        return kind switch
        {
            _ when parts.Failed => false,
            RowKind.None => false,
            RowKind.String => parts.IsComplete,
            RowKind.Stream => StreamDump.TryRead(ref parts, type, value),
            _ => ElementDump.TryRead(ref parts, type, kind, value),
        };
    }

    private static DumpType TypeOf(RowKind kind) => kind switch
    {
        RowKind.String => DumpType.String,
        RowKind.List => DumpType.List,
        RowKind.Set => DumpType.Set,
        RowKind.Hash => DumpType.Hash,
        RowKind.SortedSet => DumpType.SortedSet,
        RowKind.Stream => DumpType.Stream,
        RowKind.Json or RowKind.Suggestions or RowKind.Series => DumpType.Module,
        _ => throw new InvariantException($"no dump of {kind}"),
    };

    private static RowKind KindOf(DumpType type) => type switch
    {
        DumpType.String => RowKind.String,
        DumpType.List or DumpType.ZipList or DumpType.ZipLists or DumpType.ListPacks => RowKind.List,
        DumpType.Set or DumpType.IntegerSet or DumpType.ListPackSet => RowKind.Set,
        DumpType.Hash or DumpType.ZipListHash or DumpType.ListPackHash or DumpType.HashWithDeadlines or DumpType.ListPackHashWithDeadlines => RowKind.Hash,
        DumpType.SortedSet or DumpType.OldSortedSet or DumpType.ZipListSortedSet or DumpType.ListPackSortedSet => RowKind.SortedSet,
        DumpType.Stream or DumpType.OldStream or DumpType.StreamWithActivity => RowKind.Stream,
        _ => RowKind.None,
    };
}
