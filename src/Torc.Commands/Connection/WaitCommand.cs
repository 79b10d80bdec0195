using Torc.Core.Replication;
using Torc.Node;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Connection;

/// <summary>
/// WAIT and WAITAOF. They never block, because each write was acknowledged only after it reached the number of replicas
/// that its consistency level requires.
/// </summary>
internal static class WaitCommand
{
    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "wait", Arity = 3, Kind = CommandKind.Plan, MakePlan = static () => new Plan(), Check = Check,
            Tips = ["request_policy:all_shards", "response_policy:agg_min"], Categories = CategoryNames.ConnectionSlow, Group = "generic", Since = "3.0.0",
            Syntax = "numreplicas timeout",
            Summary = "Returns how many replicas, besides the coordinator, are guaranteed to have all of this "
                + "connection's writes. The number follows from the write level (see TORC.CONSISTENCY). The remaining "
                + "replicas are sent each write immediately, but WAIT does not wait for them.",
        },
        new()
        {
            Name = "waitaof", Arity = 4, Kind = CommandKind.Plan, MakePlan = static () => new WaitAofPlan(), Check = CheckWaitAof,
            Tips = ["request_policy:all_shards", "response_policy:agg_min"], Categories = CategoryNames.ConnectionSlow, Group = "generic", Since = "7.2.0",
            Syntax = "numlocal numreplicas timeout",
            Summary = "Returns how many logs are guaranteed to have all of this connection's writes on disk: the "
                + "coordinator's, and those of the replicas that WAIT counts. Unless this node's durability is always, "
                + "it immediately returns 0 and 0. It assumes that all nodes have the same durability setting.",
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

    /// <summary>
    /// Replies immediately, because a plan starts only after all earlier commands have been answered.
    /// </summary>
    private class Plan : CommandPlan
    {
        public override void Start(PlanContext context)
        {
            Answer(context, Levels.Required(context.Call.WriteLevel, context.Session.View.Map!.ReplicasPerPartition) - 1);
            context.Finish();
        }

        protected virtual void Answer(PlanContext context, int replicas) => context.Reply.Integer(replicas);

        public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply) =>
            throw new InvariantException("WAIT issues no requests, but received a reply");
    }

    private sealed class WaitAofPlan : Plan
    {
        protected override void Answer(PlanContext context, int replicas)
        {
            StorageDescription storage = context.Session.Host.Storage;
            bool isLogged = storage.Mode != "memory";
            if (!isLogged && context.Arguments[1].Is("1"u8))
            {
                context.Reply.Error("ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled."u8);
                return;
            }
            bool isSynced = isLogged && storage.Durability == "always";
            context.Reply.ArrayHeader(2);
            context.Reply.Integer(isSynced ? 1 : 0);
            context.Reply.Integer(isSynced ? replicas : 0);
        }
    }
}
