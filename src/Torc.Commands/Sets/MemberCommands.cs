using System.Buffers;
using Torc.Commands.Collections;
using Torc.Commands.Streaming;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Sets;

/// <summary>Commands on a single set.</summary>
internal static class MemberCommands
{
    public static readonly CollectionFamily Family = new("set", "set");

    public static IEnumerable<CommandSpec> Specs =>
    [
        Family.Update("sadd", -3, "1.0.0", "key member [member ...]", OnAdd, "RW insert",
            "Adds members to a set and returns how many of them are new.")
            with { ElementArgumentIndex = 2 },
        Family.Update("srem", -3, "1.0.0", "key member [member ...]",
            static (ref WriteContext context) => ElementRemoval.Answer(ref context, RowKind.Set), "RW delete",
            "Removes members from a set. Removing the last member deletes the key.", usesMemory: false)
            with { ElementArgumentIndex = 2 },
        Family.Update("spop", -2, "1.0.0", "key [count]", OnPop, "RW access delete",
            "Pops one random member, or up to count members, from a set.",
            usesMemory: false, tips: CommandTips.Nondeterministic, check: PoppedCount.Check),
        Family.Read("scard", 2, "1.0.0", "key", OnCount, "Counts a set's members.", isFast: true, keyFlags: "RO"),
        Family.Read("sismember", 3, "1.0.0", "key member", OnIsMember,
            "Returns 1 if the set contains the member, and 0 otherwise.", isFast: true, keyFlags: "RO")
            with { ElementArgumentIndex = 2 },
        Family.Read("smismember", -3, "6.2.0", "key member [member ...]", OnAreMembers,
            "Like SISMEMBER, but checks several members at once.", isFast: true)
            with { ElementArgumentIndex = 2 },
        Family.Read("smembers", 2, "1.0.0", "key", OnMembers,
            "Lists every member of a set.", tips: CommandTips.AnyOrder),
        Family.Read("srandmember", -2, "1.0.0", "key [count]", static (in ReadContext context) => RandomElements.Answer(context, RowKind.Set),
            "Picks set members at random. A positive count picks distinct members, and a negative count allows "
                + "repeats.",
            tips: CommandTips.Nondeterministic, check: CheckRandom),
        Family.Read("sscan", -3, "2.8.0", "key cursor [MATCH pattern] [COUNT count]",
            static (in ReadContext context) => ElementScan.Answer(context, RowKind.Set),
            "Reads a set in batches, using a cursor.",
            tips: CommandTips.Nondeterministic,
            check: static (request, reply) => ElementScan.Check(request, reply, RowKind.Set)),
    ];

    private static void OnAdd(ref WriteContext context)
    {
        if (!context.TryOpenElements(RowKind.Set, out ElementTable members))
            return;
        int before = members.Count;
        for (int i = 2; i < context.Arguments.Count; i++)
        {
            if (members.Find(context.Arguments[i]) < 0)
                members.Add(context.Arguments[i]);
        }
        int added = members.Count - before;
        context.StoreIf(added > 0, RowKind.Set, ref members);
        context.Reply.Integer(added);
    }

    private static void OnPop(ref WriteContext context)
    {
        context.CountsHitOrMiss = true;
        if (!context.TryOpenElements(RowKind.Set, out ElementTable members))
            return;
        bool isSingle = context.Arguments.Count == 2;
        int count = PoppedCount.Of(context.Arguments, members.Count);
        members.CheckRoomFor(count);
        SeededRandom random = RandomElements.CreateRandom(context.Request, context.Now, members.IsPaged);
        int[] chosen = RandomElements.Choose(random, members.Count, count);
        if (!isSingle)
            context.Reply.SetHeader(count, context.Request.Protocol);
        else if (count == 0)
            context.Reply.Null(context.Request.Protocol);
        int start = context.Reply.Length;
        foreach (int rank in chosen.AsSpan(0, count))
        {
            int index = members.SlotOfRank(rank);
            context.Reply.Bulk(members.Name(index));
            members.Remove(index);
        }
        if (members.Count == 0)
            IntegerOrder.Sort(context.Reply, start, count);
        ArrayPool<int>.Shared.Return(chosen);
        context.StoreIf(count > 0, RowKind.Set, ref members);
    }

    private static void OnCount(in ReadContext context)
    {
        if (context.TryElements(RowKind.Set, out ElementReader members))
            context.Reply.Integer(members.Remaining);
    }

    private static void OnIsMember(in ReadContext context)
    {
        if (context.TryElements(RowKind.Set, out ElementReader members))
            context.Reply.Integer(members.MoveTo(context.Arguments[2]) ? 1 : 0);
    }

    private static void OnAreMembers(in ReadContext context)
    {
        if (!context.TryOpenElements(RowKind.Set, out ElementTable members))
            return;
        context.Reply.ArrayHeader(context.Arguments.Count - 2);
        for (int i = 2; i < context.Arguments.Count; i++)
            context.Reply.Integer(members.Find(context.Arguments[i]) >= 0 ? 1 : 0);
        members.Dispose();
    }

    private static void OnMembers(in ReadContext context)
    {
        if (!context.TryElements(RowKind.Set, out ElementReader members) || context.TryStreamAll(ElementShape.Set))
            return;
        context.Reply.SetHeader(members.Remaining, context.Request.Protocol);
        int start = context.Reply.Length, count = members.Remaining;
        while (members.MoveNext())
            context.Reply.Bulk(members.Name);
        IntegerOrder.Sort(context.Reply, start, count);
    }

    private static bool CheckRandom(Request request, ByteWriter reply)
    {
        if (request.Arguments.Count <= 3)
            return RandomElements.CheckCount(request, reply);
        reply.Error(CommandErrors.Syntax);
        return false;
    }
}
