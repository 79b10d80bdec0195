using Torc.Commands.Streaming;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.SortedSets;

/// <summary>Commands that read, count or remove a range of a sorted set.</summary>
internal static class RangeCommands
{
    private const string Limit = " [LIMIT offset count]", Scores = " [WITHSCORES]";

    public static IEnumerable<CommandSpec> Specs =>
    [
        Range("zrange", "1.2.0", "key start stop [BYSCORE | BYLEX] [REV]" + Limit + Scores, RangeBy.Index, isReversed: false,
            "Reads part of a sorted set, selected by rank, by score or lexicographically."),
        Range("zrevrange", "1.2.0", "key start stop" + Scores, RangeBy.Index, isReversed: true,
            "Reads part of a sorted set by rank, starting from the highest score."),
        Range("zrangebyscore", "1.0.5", "key min max" + Scores + Limit, RangeBy.Score, isReversed: false,
            "Lists the members whose scores are between min and max, lowest first."),
        Range("zrevrangebyscore", "2.2.0", "key max min" + Scores + Limit, RangeBy.Score, isReversed: true,
            "Lists the members whose scores are between max and min, highest first."),
        Range("zrangebylex", "2.8.9", "key min max" + Limit, RangeBy.Name, isReversed: false,
            "Lists the members that sort between min and max. All members must have the same score."),
        Range("zrevrangebylex", "2.8.9", "key max min" + Limit, RangeBy.Name, isReversed: true,
            "Like ZRANGEBYLEX, but in descending order."),
        Count("zcount", "2.0.0", RangeBy.Score, "Counts the members whose scores are between min and max."),
        Count("zlexcount", "2.8.9", RangeBy.Name,
            "Counts the members that sort between min and max. All members must have the same score."),
        Remove("zremrangebyrank", "2.0.0", "key start stop", RangeBy.Index,
            "Removes the members whose ranks are between start and stop."),
        Remove("zremrangebyscore", "1.2.0", "key min max", RangeBy.Score,
            "Removes the members whose scores are between min and max."),
        Remove("zremrangebylex", "2.8.9", "key min max", RangeBy.Name,
            "Removes the members that sort between min and max. All members must have the same score."),
    ];

    /// <summary>Writes members as ZRANGE does. With scores, a RESP3 client gets nested member-score pairs.</summary>
    public static void Answer(ByteWriter reply, ElementReader members, int count, bool withScores, RespProtocol protocol)
    {
        bool isNested = withScores && protocol == RespProtocol.Resp3;
        reply.ArrayHeader(withScores && !isNested ? count * 2 : count);
        while (count-- > 0 && members.MoveNext())
            AnswerMember(reply, members.Name, members.Score, withScores, isNested, protocol);
    }

    private static void AnswerMember(ByteWriter reply, ReadOnlySpan<byte> name, double score, bool withScores, bool isNested, RespProtocol protocol)
    {
        if (isNested)
            reply.ArrayHeader(2);
        reply.Bulk(name);
        if (withScores)
            reply.Double(score, protocol);
    }

    private static CommandSpec Range(string name, string since, string syntax, RangeBy by, bool isReversed, string summary)
    {
        bool isZRange = name == "zrange";
        return ScoreCommands.Family.Read(
            name, -4, since, syntax, (in ReadContext context) => OnRange(context, by, isReversed, isZRange), summary,
            check: (request, reply) => CheckRange(request, 2, by, isReversed, isZRange, reply));
    }

    private static CommandSpec Count(string name, string since, RangeBy by, string summary) => ScoreCommands.Family.Read(
        name, 4, since, "key min max", (in ReadContext context) => OnCount(context, by), summary, isFast: true,
        check: (request, reply) => CheckRange(request, 2, by, false, false, reply));

    private static CommandSpec Remove(string name, string since, string syntax, RangeBy by, string summary) => ScoreCommands.Family.Update(
        name, 4, since, syntax, (ref WriteContext context) => OnRemove(ref context, by), "RW delete", summary, isFast: false, usesMemory: false,
        check: (request, reply) => CheckRange(request, 2, by, false, false, reply));

    internal static bool CheckRange(Request request, int at, RangeBy by, bool isReversed, bool isZRange, ByteWriter reply)
    {
        ReadOnlySpan<byte> error = MemberRange.TryParse(request.Arguments, at, by, isReversed, isZRange, out _);
        if (!error.IsEmpty)
            reply.Error(error);
        return error.IsEmpty;
    }

    private static void OnRange(in ReadContext context, RangeBy by, bool isReversed, bool isZRange)
    {
        if (!context.TryElements(RowKind.SortedSet, out ElementReader members))
            return;
        MemberRange.TryParse(context.Arguments, 2, by, isReversed, isZRange, out MemberRange range);
        (int first, int count) = range.Locate(members);
        ElementShape shape = range.WithScores ? ElementShape.Pairs : ElementShape.Names;
        if (context.TryStreamRange(shape, first, count, range.IsReversed))
            return;
        RespProtocol protocol = context.Request.Protocol;
        if (!range.IsReversed)
        {
            members.Skip(first);
            Answer(context.Reply, members, count, range.WithScores, protocol);
            return;
        }
        bool isNested = range.WithScores && protocol == RespProtocol.Resp3;
        context.Reply.ArrayHeader(range.WithScores && !isNested ? count * 2 : count);
        if (members.IsPaged)
        {
            // Seek to each member, because an ElementTable would keep a copy of every member that it reads from disk.
            for (int rank = first + count - 1; rank >= first; rank--)
            {
                ElementReader member = members;
                member.Skip(rank);
                member.MoveNext();
                AnswerMember(context.Reply, member.Name, member.Score, range.WithScores, isNested, protocol);
            }
            return;
        }
        context.TryOpenElements(RowKind.SortedSet, out ElementTable all);
        for (int rank = first + count - 1; rank >= first; rank--)
        {
            int index = all.SlotOfRank(rank);
            AnswerMember(context.Reply, all.Name(index), all.Score(index), range.WithScores, isNested, protocol);
        }
        all.Dispose();
    }

    private static void OnCount(in ReadContext context, RangeBy by)
    {
        if (!context.TryElements(RowKind.SortedSet, out ElementReader members))
            return;
        MemberRange.TryParse(context.Arguments, 2, by, isReversed: false, isZRange: false, out MemberRange range);
        context.Reply.Integer(range.Locate(members).Count);
    }

    private static void OnRemove(ref WriteContext context, RangeBy by)
    {
        if (context.TryGetLargeRow(RowKind.SortedSet, out LargeRow? large))
        {
            MemberRange.TryParse(context.Arguments, 2, by, isReversed: false, isZRange: false, out MemberRange removedRange);
            (int start, int removed) = removedRange.Locate(new ElementReader(context.Row, 0));
            context.Reply.Integer(removed);
            if (removed > 0)
                context.Replace(large, start, removed, default, 0);
            return;
        }
        if (!context.TryElements(RowKind.SortedSet, out ReadOnlySpan<byte> packed))
            return;
        var members = new ElementReader(RowKind.SortedSet, packed, 0);
        MemberRange.TryParse(context.Arguments, 2, by, isReversed: false, isZRange: false, out MemberRange range);
        (int first, int count) = range.Locate(members);
        int all = members.Remaining, begin = members.NextOffset;
        context.Reply.Integer(count);
        if (count == 0)
            return;
        if (count == all)
        {
            context.Delete();
            return;
        }
        members.Skip(first);
        int from = members.NextOffset;
        members.Skip(count);
        ByteWriter to = context.UpdateValue(RowKind.SortedSet);
        ElementWriter.WriteHeader(to, all - count);
        to.Write(packed[begin..from]);
        to.Write(packed[members.NextOffset..]);
    }
}
