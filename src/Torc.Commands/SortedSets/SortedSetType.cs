using Torc.Commands.Dumps;
using Torc.Commands.Types;
using Torc.Core.Rows;
using Torc.Protocols.Resp;
using Torc.Scripts.Mapping;

namespace Torc.Commands.SortedSets;

internal sealed class SortedSetType() : CollectionType(RowKind.SortedSet, "zset",
    [DumpType.SortedSet, DumpType.OldSortedSet, DumpType.ZipListSortedSet, DumpType.ListPackSortedSet])
{
    public override MappedKind? MapReduceKind => MappedKind.SortedSet;

    public override ReadOnlySpan<byte> EncodingOf(scoped in RowView row, long wallMs) =>
        FitsListpack(row, wallMs) ? "listpack"u8 : "skiplist"u8;

    public override void WriteValue(ByteWriter to, scoped in RowView row, long wallMs, RespProtocol protocol)
    {
        var elements = new ElementReader(row, wallMs);
        to.MapHeader(elements.Count(), protocol);
        while (elements.MoveNext())
        {
            to.Bulk(elements.Name);
            to.Double(elements.Score, protocol);
        }
    }
}
