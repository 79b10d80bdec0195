using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Connection;

/// <summary>
/// WAIT and WAITAOF, which <see cref="WaitPlan"/> runs. One replica of each key stands for Redis's master, so WAIT
/// counts the others.
/// </summary>
internal static class WaitCommand
{
    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "wait", Arity = 3, Kind = CommandKind.Plan, Check = Check,
            MakePlan = static () => new WaitPlan(needsSync: false), Traits = CommandTraits.LongPoll,
            Tips = ["request_policy:all_shards", "response_policy:agg_min"], Categories = CategoryNames.ConnectionSlow, Group = "generic", Since = "3.0.0",
            Syntax = "numreplicas timeout",
            Summary = "Waits until a number of replicas, besides the first, have all of this connection's writes, and "
                + "returns how many do. With three replicas, the result is at most 2.",
        },
        new()
        {
            Name = "waitaof", Arity = 4, Kind = CommandKind.Plan, Check = CheckWaitAof,
            MakePlan = static () => new WaitPlan(needsSync: true), Traits = CommandTraits.LongPoll,
            Tips = ["request_policy:all_shards", "response_policy:agg_min"], Categories = CategoryNames.ConnectionSlow, Group = "generic", Since = "7.2.0",
            Syntax = "numlocal numreplicas timeout",
            Summary = "Like WAIT, but the replicas must have synced the writes to disk. The first of them counts as "
                + "local. If this node's durability is always, it assumes the same for the other nodes.",
        },
    ];

    private static bool Check(Request request, ByteWriter reply)
    {
        if (ArgumentText.TryInteger(request.Arguments[1], out _))
            return CheckTimeout(request.Arguments[2], reply);
        reply.Error(CommandErrors.NotInteger);
        return false;
    }

    private static bool CheckWaitAof(Request request, ByteWriter reply)
    {
        if (!ArgumentText.AreIntegers(request, 1, 2, reply))
            return false;
        if (ArgumentText.Integer(request.Arguments[1]) is not (0 or 1))
            reply.Error("ERR value is out of range, value must between 0 and 1"u8);
        else if (ArgumentText.Integer(request.Arguments[2]) < 0)
            reply.Error(CommandErrors.NotPositive);
        else
            return CheckTimeout(request.Arguments[3], reply);
        return false;
    }

    private static bool CheckTimeout(ReadOnlySpan<byte> argument, ByteWriter reply)
    {
        if (!ArgumentText.TryInteger(argument, out long timeout))
            reply.Error("ERR timeout is not an integer or out of range"u8);
        else if (timeout < 0)
            reply.Error("ERR timeout is negative"u8);
        else
            return true;
        return false;
    }
}
