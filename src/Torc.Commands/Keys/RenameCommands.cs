using Torc.Core.Rows;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Keys;

/// <summary>
/// RENAME and RENAMENX: read the source at quorum, write the destination with the same TTL, and then delete the source
/// if it is unchanged. A source that has changed is moved again, so that no write to it is lost.
/// </summary>
internal static class RenameCommands
{
    /// <summary>The rename gives up with a TIMEOUT error if the source changes during this many attempts.</summary>
    public const int AttemptsMax = 8;

    private const string AtomicityNote =
        " Both keys change in one transaction. At a local consistency level, Torc instead writes the destination, with "
            + "the TTL, and then deletes the source, so both keys exist briefly but the value is never missing. If the "
            + "source is written in between, it is moved again. After a TIMEOUT, both keys may exist.";

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "rename", Arity = 3, Kind = CommandKind.Plan, MakePlan = static () => new Plan(), IsTransaction = static _ => true,
            EventsOfPlan = EventsOf, Traits = CommandTraits.MovesValue,
            Flags = CommandFlags.Write, Keys = new KeyPositions(1, 2, 1), Categories = CategoryNames.KeyspaceWriteSlow,
            KeySpecFlags = ["RW access delete", "OW update"],
            Since = "1.0.0", Syntax = "key newkey",
            Summary = "Gives a key a new name, replacing any key that has that name." + AtomicityNote,
        },
        new()
        {
            Name = "renamenx", Arity = 3, Kind = CommandKind.Plan, MakePlan = static () => new Plan(), IsTransaction = static _ => true,
            EventsOfPlan = EventsOf, Traits = CommandTraits.MovesValue,
            Flags = CommandFlags.Write | CommandFlags.Fast, Keys = new KeyPositions(1, 2, 1), Categories = CategoryNames.KeyspaceWrite,
            KeySpecFlags = ["RW access delete", "OW insert"],
            Since = "1.0.0", Syntax = "key newkey",
            Summary = "Gives a key a new name, unless that name is already in use." + AtomicityNote,
        },
    ];

    private enum Step
    {
        ReadSource,
        WriteDestination,
        DeleteSource,
        ReadDestination,
        DeleteDestination,
    }

    private sealed class Plan : ValueMovePlan
    {
        private FetchedValue? _row, _written;
        private Step _step = Step.ReadSource;
        private int _attempts;

        protected override int DestinationAt => 2;

        protected override void OnStep(PlanContext context, ReadOnlySpan<byte> reply)
        {
            if (ReplyReader.IsError(reply))
            {
                Fail(context, reply);
                return;
            }
            switch (_step)
            {
                case Step.ReadSource:
                    OnSource(context, reply);
                    break;
                case Step.WriteDestination when ReplyReader.IsNull(reply):
                    Finish(context, 0);
                    break;
                case Step.WriteDestination:
                    _step = Step.DeleteSource;
                    _row!.Remove(context, context.Arguments[1]);
                    break;
                // In a transaction, no other client can have changed the source.
                case Step.DeleteSource when context.IsNested || ReplyReader.IntegerOf(reply) == 1:
                    Finish(context, 1);
                    break;
                case Step.DeleteSource:
                    TryAgain(context);
                    break;
                case Step.ReadDestination when FetchedValue.From(reply) is { } written && written.HasSameValue(_written!):
                    _step = Step.DeleteDestination;
                    written.Remove(context, context.Arguments[2]);
                    break;
                default:
                    context.Reply.Error(CommandErrors.NoSuchKey);
                    context.Finish();
                    break;
            }
        }

        private static bool OnlyIfMissing(PlanContext context) => context.Call.Spec.Name == "renamenx";

        private void OnSource(PlanContext context, ReadOnlySpan<byte> reply)
        {
            _row = FetchedValue.From(reply);
            if (_row is null && _attempts == 0)
            {
                context.Reply.Error(CommandErrors.NoSuchKey);
                context.Finish();
            }
            else if (_row is null && _written!.Kind != RowKind.String)
            {
                // Other clients have popped the source's last elements since it was copied. Delete the destination, so
                // that those elements are not delivered twice.
                _step = Step.ReadDestination;
                FetchedValue.Fetch(context, context.Arguments[2]);
            }
            else if (_row is null)
            {
                // The source was deleted or expired after it was copied, so treat the rename as having happened first.
                Finish(context, 1);
            }
            else if (context.Arguments[1].SequenceEqual(context.Arguments[2]))
            {
                Finish(context, OnlyIfMissing(context) ? 0 : 1);
            }
            else
            {
                _step = Step.WriteDestination;
                _written = _row;
                _row.Put(context, context.Arguments[2], context.Call.Keyspace, OnlyIfMissing(context) && _attempts == 0);
            }
        }

        private void TryAgain(PlanContext context)
        {
            if (++_attempts == AttemptsMax)
            {
                context.Reply.Error($"TIMEOUT {context.Call.Spec.Name}: the destination was written, but the source "
                    + $"still exists because it changed {AttemptsMax} times during the command");
                context.Finish();
                return;
            }
            _step = Step.ReadSource;
            FetchedValue.Fetch(context, context.Arguments[1]);
        }

        private void Fail(PlanContext context, ReadOnlySpan<byte> reply)
        {
            bool written = _step == Step.DeleteSource || _attempts > 0;
            if (written)
                context.Reply.Error($"TIMEOUT {context.Call.Spec.Name}: the destination was written, but the source "
                    + $"may still exist: {ReplyReader.ErrorText(reply).Text()}");
            else
                context.Reply.Write(reply);
            context.Finish();
        }

        private static void Finish(PlanContext context, int moved)
        {
            if (OnlyIfMissing(context))
                context.Reply.Integer(moved);
            else
                context.Reply.Ok();
            context.Finish();
        }
    }

    private static PlanEvent[] EventsOf(Request call) => call.Arguments[1].SequenceEqual(call.Arguments[2])
        ? []
        : [new("rename_from", KeyAt: 1), new("rename_to", KeyAt: 2)];
}
