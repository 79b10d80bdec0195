using Torc.Commands.Collections;
using Torc.Core.Cells;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Sets;

/// <summary>SMOVE.</summary>
internal static class MoveMemberCommand
{
    public static IEnumerable<CommandSpec> Specs =>
    [
        MemberCommands.Family.Plan("smove", 4, "1.0.0", "source destination member", static () => new Plan(), KeyPositions.Two, ["RW access delete", "RW insert"],
            "Removes a member from the source set and adds it to the destination.",
            isWrite: true, isFast: true, grows: false) with { IsTransaction = static _ => true },
    ];

    private sealed class Plan : CommandPlan
    {
        private readonly MovedElement _member = new("srem", "sadd");

        public override void Start(PlanContext context)
        {
            if (context.Arguments[1].SequenceEqual(context.Arguments[2]))
                _member.LookOnly(context, "sismember", context.Arguments[3]);
            else
                _member.Start(context, RowKind.Set, context.Arguments[3]);
        }

        public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
        {
            MoveOutcome outcome = _member.OnReply(context, reply);
            if (outcome is MoveOutcome.Nothing or MoveOutcome.Moved)
                context.Reply.Integer(outcome == MoveOutcome.Moved ? 1 : 0);
            if (outcome != MoveOutcome.Waiting)
                context.Finish();
        }
    }
}
