using Torc.Commands.Collections;
using Torc.Commands.Dumps;
using Torc.Commands.Types;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Scripts.Mapping;

namespace Torc.Commands.Sets;

internal sealed class SetType()
    : CollectionType(RowKind.Set, "set", [DumpType.Set, DumpType.IntegerSet, DumpType.ListPackSet])
{
    public override MappedKind? MapReduceKind => MappedKind.Set;

    public override ReadOnlySpan<byte> EncodingOf(scoped in RowView row, long wallMs) =>
        FitsIntset(row) ? "intset"u8 : FitsListpack(row, wallMs) ? "listpack"u8 : "hashtable"u8;

    private static bool FitsIntset(scoped in RowView row)
    {
        var members = new ElementReader(row, 0);
        if (members.Remaining > IntegerOrder.MembersMax)
            return false;
        while (members.MoveNext())
        {
            if (!ArgumentText.TryInteger(members.Name, out _))
                return false;
        }
        return true;
    }
}
