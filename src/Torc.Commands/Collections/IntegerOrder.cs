using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Collections;

/// <summary>
/// Lists a small set of integers in ascending order, as Redis's intset encoding does. Sorting the reply instead of the
/// stored set keeps SADD cheap, and also covers sets that were stored in another order.
/// </summary>
internal static class IntegerOrder
{
    public const int MembersMax = 512;

    /// <summary>Sorts the bulk strings that end a reply, if they are few and all of them are integers.</summary>
    public static void Sort(ByteWriter reply, int start, int count)
    {
        if (count is < 2 or > MembersMax)
            return;
        Span<long> numbers = stackalloc long[count];
        var members = new ReplyReader(reply.Written[start..]);
        foreach (ref long number in numbers)
        {
            if (!ArgumentText.TryInteger(members.Bulk(), out number))
                return;
        }
        numbers.Sort();
        reply.Truncate(start);
        foreach (long number in numbers)
            reply.BulkInteger(number);
    }
}
