using Torc.Commands.Collections;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Notifications;
using Torc.Protocols.Resp;

namespace Torc.Commands.SortedSets;

/// <summary>Sorted sets: members and their scores. Ranges are in <see cref="RangeCommands"/>.</summary>
internal static class ScoreCommands
{
    private static readonly byte IncrementEvent = KeyEvents.Find("zincr");

    public static readonly CollectionFamily Family = new("sorted-set", "sortedset");

    public static IEnumerable<CommandSpec> Specs =>
    [
        Family.Update("zadd", -4, "1.2.0", "key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]", OnAdd, "RW update",
            "Writes members with their scores to a sorted set, and returns how many of them are new.", check: CheckAdd)
            with { ElementArgumentIndex = ^1 },
        Family.Update("zincrby", 4, "1.2.0", "key increment member", OnIncrement, "RW access update",
            "Adds a number to a member's score and returns the result. A missing member starts at 0.",
            check: CheckIncrement)
            with { Event = "zincr", ElementArgumentIndex = ^1 },
        Family.Update("zrem", -3, "1.2.0", "key member [member ...]",
            static (ref WriteContext context) => ElementRemoval.Answer(ref context, RowKind.SortedSet), "RW delete",
            "Removes members from a sorted set. Removing the last member deletes the key.", usesMemory: false)
            with { ElementArgumentIndex = 2 },
        Pop("zpopmin", fromEnd: false, "Pops the member with the lowest score, or up to count such members."),
        Pop("zpopmax", fromEnd: true, "Pops the member with the highest score, or up to count such members."),
        Family.Read("zcard", 2, "1.2.0", "key", OnCount, "Counts a sorted set's members.", isFast: true, keyFlags: "RO"),
        Family.Read("zscore", 3, "1.2.0", "key member", OnScore, "Looks up a member's score.", isFast: true)
            with { ElementArgumentIndex = 2 },
        Family.Read("zmscore", -3, "6.2.0", "key member [member ...]", OnScores,
            "Looks up the scores of several members, with nil for each missing member.", isFast: true)
            with { ElementArgumentIndex = 2 },
        Rank("zrank", isReversed: false, "Reports a member's position, counting from 0 at the lowest score."),
        Rank("zrevrank", isReversed: true, "Reports a member's position, counting from 0 at the highest score."),
        Family.Read("zrandmember", -2, "6.2.0", "key [count [WITHSCORES]]",
            static (in ReadContext context) => RandomElements.Answer(context, RowKind.SortedSet),
            "Picks set members at random. A positive count picks distinct members, and a negative count allows "
                + "repeats.",
            tips: CommandTips.Nondeterministic, check: CheckRandom),
        Family.Read("zscan", -3, "2.8.0", "key cursor [MATCH pattern] [COUNT count] [NOSCORES]",
            static (in ReadContext context) => ElementScan.Answer(context, RowKind.SortedSet),
            "Reads a sorted set in batches, using a cursor.",
            tips: CommandTips.Nondeterministic,
            check: static (request, reply) => ElementScan.Check(request, reply, RowKind.SortedSet)),
    ];

    private static CommandSpec Pop(string name, bool fromEnd, string summary) => Family.Update(
        name, -2, "5.0.0", "key [count]", (ref WriteContext context) => OnPop(ref context, fromEnd), "RW access delete",
        summary, usesMemory: false, check: PoppedCount.Check);

    private static CommandSpec Rank(string name, bool isReversed, string summary)
    {
        CommandSpec spec = Family.Read(
            name, -3, "2.0.0", "key member [WITHSCORE]", (in ReadContext context) => OnRank(context, isReversed),
            summary, isFast: true, check: CheckRank);
        return spec with { ElementArgumentIndex = 2 };
    }

    private static bool CheckAdd(Request request, ByteWriter reply)
    {
        AddOptions options = AddOptions.Parse(request.Arguments);
        ReadOnlySpan<byte> error = options.ErrorIn(request.Arguments);
        if (!error.IsEmpty)
            reply.Error(error);
        bool isValid = error.IsEmpty;
        for (int i = options.ScoresAt; isValid && i < request.Arguments.Count; i += 2)
            isValid = CheckScore(request, i, reply);
        return isValid;
    }

    private static bool CheckScore(Request request, int at, ByteWriter reply)
    {
        if (ArgumentText.TryDouble(request.Arguments[at], out _))
            return true;
        if (HexadecimalDouble.TryParse(request.Arguments[at], out _))
            return Redis8Options.CheckClusterLevel(request, "a hexadecimal score", reply);
        reply.Error(CommandErrors.NotFloat);
        return false;
    }

    private static void OnAdd(ref WriteContext context)
    {
        if (!context.TryOpenElements(RowKind.SortedSet, out ElementTable members))
            return;
        CommandBuffer arguments = context.Arguments;
        AddOptions options = AddOptions.Parse(arguments);
        if (options.Increments)
            context.Event = IncrementEvent;
        int added = 0, changed = 0;
        double? score = null;
        for (int i = options.ScoresAt; i < arguments.Count; i += 2)
        {
            Check.That(ArgumentText.TryAnyDouble(arguments[i], out double given));
            int index = members.Find(arguments[i + 1]);
            if (!options.AllowsWrite(exists: index >= 0))
                continue;
            double old = index < 0 ? 0 : members.Score(index), wanted = options.Increments && index >= 0 ? old + given : given;
            if (double.IsNaN(wanted))
            {
                members.Dispose();
                context.Reply.Error("ERR resulting score is not a number (NaN)"u8);
                return;
            }
            if (index >= 0 && !options.Replaces(old, wanted))
                continue;
            score = wanted;
            if (index < 0)
            {
                members.Add(arguments[i + 1], score: wanted);
                added++;
            }
            else if (old != wanted)
            {
                members.SetScore(index, wanted);
                changed++;
            }
        }
        context.StoreIf(added + changed > 0, RowKind.SortedSet, ref members);
        if (!options.Increments)
            context.Reply.Integer(options.CountsChanged ? added + changed : added);
        else if (score is { } result)
            context.Reply.Double(result, context.Request.Protocol);
        else
            context.Reply.Null(context.Request.Protocol);
    }

    private static bool CheckIncrement(Request request, ByteWriter reply) => CheckScore(request, 2, reply);

    private static void OnIncrement(ref WriteContext context)
    {
        if (!context.TryOpenElements(RowKind.SortedSet, out ElementTable members))
            return;
        Check.That(ArgumentText.TryAnyDouble(context.Arguments[2], out double score));
        int index = members.Find(context.Arguments[3]);
        if (index >= 0)
            score += members.Score(index);
        bool isNumber = !double.IsNaN(score);
        if (isNumber && index < 0)
            members.Add(context.Arguments[3], score: score);
        else if (isNumber)
            members.SetScore(index, score);
        context.StoreIf(isNumber, RowKind.SortedSet, ref members);
        if (isNumber)
            context.Reply.Double(score, context.Request.Protocol);
        else
            context.Reply.Error("ERR resulting score is not a number (NaN)"u8);
    }

    private static void OnPop(ref WriteContext context, bool fromEnd)
    {
        context.CountsHitOrMiss = true;
        if (!context.TryOpenElements(RowKind.SortedSet, out ElementTable members))
            return;
        bool isSingle = context.Arguments.Count == 2, isNested = !isSingle && context.Request.Protocol == RespProtocol.Resp3;
        int all = members.Count, count = PoppedCount.Of(context.Arguments, all);
        context.Reply.ArrayHeader(isNested ? count : count * 2);
        for (int i = 0; i < count; i++)
        {
            int index = members.SlotOfRank(fromEnd ? all - 1 - i : i);
            if (isNested)
                context.Reply.ArrayHeader(2);
            context.Reply.Bulk(members.Name(index));
            context.Reply.Double(members.Score(index), context.Request.Protocol);
            members.Remove(index);
        }
        context.StoreIf(count > 0, RowKind.SortedSet, ref members);
    }

    private static void OnCount(in ReadContext context)
    {
        if (context.TryElements(RowKind.SortedSet, out ElementReader members))
            context.Reply.Integer(members.Remaining);
    }

    private static void OnScore(in ReadContext context)
    {
        if (!context.TryElements(RowKind.SortedSet, out ElementReader members))
            return;
        if (members.TryGetScore(context.Arguments[2], out double score))
            context.Reply.Double(score, context.Request.Protocol);
        else
            context.Reply.Null(context.Request.Protocol);
    }

    private static void OnScores(in ReadContext context)
    {
        if (!context.TryOpenElements(RowKind.SortedSet, out ElementTable members))
            return;
        context.Reply.ArrayHeader(context.Arguments.Count - 2);
        for (int i = 2; i < context.Arguments.Count; i++)
        {
            int index = members.Find(context.Arguments[i]);
            if (index >= 0)
                context.Reply.Double(members.Score(index), context.Request.Protocol);
            else
                context.Reply.Null(context.Request.Protocol);
        }
        members.Dispose();
    }

    private static bool CheckRank(Request request, ByteWriter reply)
    {
        CommandBuffer arguments = request.Arguments;
        if (arguments.Count == 3 || (arguments.Count == 4 && arguments[3].Is("WITHSCORE"u8)))
            return true;
        reply.Error(arguments.Count == 4 ? CommandErrors.Syntax : System.Text.Encoding.ASCII.GetBytes(CommandErrors.WrongArgumentCount(request.Spec)));
        return false;
    }

    private static void OnRank(in ReadContext context, bool isReversed)
    {
        if (!context.TryElements(RowKind.SortedSet, out ElementReader members))
            return;
        int count = members.Remaining;
        bool withScore = context.Arguments.Count == 4;
        if (!members.MoveTo(context.Arguments[2]))
        {
            if (withScore)
                context.Reply.NullArray(context.Request.Protocol);
            else
                context.Reply.Null(context.Request.Protocol);
            return;
        }
        if (withScore)
            context.Reply.ArrayHeader(2);
        context.Reply.Integer(isReversed ? members.Remaining : count - members.Remaining - 1);
        if (withScore)
            context.Reply.Double(members.Score, context.Request.Protocol);
    }

    private static bool CheckRandom(Request request, ByteWriter reply)
    {
        if (request.Arguments.Count <= 3 || (request.Arguments.Count == 4 && request.Arguments[3].Is("WITHSCORES"u8)))
            return RandomElements.CheckCount(request, reply);
        reply.Error(CommandErrors.Syntax);
        return false;
    }
}
