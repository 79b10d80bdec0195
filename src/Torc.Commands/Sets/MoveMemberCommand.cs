using Torc.Commands.Collections;
using Torc.Core.Rows;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Sets;

/// <summary>SMOVE.</summary>
internal static class MoveMemberCommand
{
    public static IEnumerable<CommandSpec> Specs =>
    [
        MemberCommands.Family.Plan(
            "smove", 4, "1.0.0", "source destination member", plan: null, KeyPositions.Two,
            ["RW access delete", "RW insert"], "Removes a member from the source set and adds it to the destination.",
            isWrite: true, isFast: true, usesMemory: false) with
        {
            IsTransaction = static _ => true,
            OnTransaction = OnMove,
        },
    ];

    private static void OnMove(in TransactionContext context)
    {
        ReadOnlySpan<byte> member = context.Arguments[3];
        if (context.Arguments[ElementMove.Source].SequenceEqual(context.Arguments[ElementMove.Destination]))
        {
            context.Reply.Write(context.Run("sismember", ElementMove.Source, member));
            return;
        }
        if (!ElementMove.CheckDestination(context, RowKind.Set, "scard"))
            return;
        long expiryMs = context.ExpiryMsOf(ElementMove.Source);
        ReadOnlySpan<byte> removed = context.Run("srem", ElementMove.Source, member);
        if (ReplyReader.IsError(removed) || ElementMove.IsZero(removed))
            context.Reply.Write(removed);
        else if (ElementMove.AddOrPutBack(context, member, "sadd", putBack: "sadd", expiryMs) is { } error)
            context.Reply.Write(error);
        else
            context.Reply.Integer(1);
    }
}
