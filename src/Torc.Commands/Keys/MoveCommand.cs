using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Keys;

/// <summary>MOVE: transfers a key to another database.</summary>
internal static class MoveCommand
{
    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "move", Arity = 3, Kind = CommandKind.Plan, MakePlan = static () => new Plan(), IsTransaction = static _ => true, Check = Check,
            Flags = CommandFlags.Write | CommandFlags.Fast, Keys = KeyPositions.One, KeySpecFlags = ["RW access update"], Categories = CategoryNames.KeyspaceWrite,
            Traits = CommandTraits.MovesValue,
            Databases = DatabaseNeeds.InArguments(2, 2) with { UsesSelected = true },
            EventsOfPlan = static call =>
                [new("move_from", KeyAt: 1), new("move_to", KeyAt: 1, (byte)ArgumentText.Integer(call.Arguments[2]))],
            Since = "1.0.0", Syntax = "key db",
            Summary = "Transfers a key to another database, unless that database already has a key with the same name.",
        },
    ];

    private static bool Check(Request request, ByteWriter reply)
    {
        if (!ArgumentText.TryKeyspace(request.Arguments[2], out byte keyspace, out ReadOnlySpan<byte> error))
            reply.Error(error);
        else if (request.Session is { IsClusterClient: true })
            reply.Error("ERR MOVE is not allowed in cluster mode"u8);
        else if (keyspace == request.Keyspace)
            reply.Error("ERR source and destination objects are the same"u8);
        else
            return true;
        return false;
    }

    private sealed class Plan : ValueMovePlan
    {
        private FetchedValue? _row;
        private bool _isPut;

        protected override int DestinationAt => 1;

        protected override void OnStep(PlanContext context, ReadOnlySpan<byte> reply)
        {
            if (ReplyReader.IsError(reply))
            {
                context.Reply.Write(reply);
            }
            else if (_row is null && (_row = FetchedValue.From(reply)) is not null)
            {
                _row.Put(context, context.Arguments[1], (byte)ArgumentText.Integer(context.Arguments[2]), onlyIfMissing: true);
                return;
            }
            else if (_row is not null && !_isPut && !ReplyReader.IsNull(reply))
            {
                _isPut = true;
                _row.Remove(context, context.Arguments[1]);
                return;
            }
            else
            {
                context.Reply.Integer(_isPut ? 1 : 0);
            }
            context.Finish();
        }
    }
}
