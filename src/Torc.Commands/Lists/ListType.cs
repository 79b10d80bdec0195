using Torc.Commands.Dumps;
using Torc.Commands.Types;
using Torc.Core.Rows;
using Torc.Scripts.Mapping;

namespace Torc.Commands.Lists;

internal sealed class ListType()
    : CollectionType(RowKind.List, "list", [DumpType.List, DumpType.ZipList, DumpType.ZipLists, DumpType.ListPacks])
{
    private const int ListpackBytesMax = 8192;

    public override MappedKind? MapReduceKind => MappedKind.List;

    public override ReadOnlySpan<byte> EncodingOf(scoped in RowView row, long wallMs) =>
        row.ValueLength <= ListpackBytesMax ? "listpack"u8 : "quicklist"u8;
}
