using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Keys;

/// <summary>COPY: reads the source at quorum and writes the destination, in the same database or another.</summary>
internal static class CopyCommand
{
    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "copy", Arity = -3, Kind = CommandKind.Plan, MakePlan = static () => new Plan(), IsTransaction = static _ => true, Check = CheckOptions,
            EventsOfPlan = EventsOf, Traits = CommandTraits.MovesValue,
            Databases = DatabaseNeeds.Selected with
            {
                IsNumberAt = static (arguments, from, at) => at > 3 && arguments[from + at - 1].Is("DB"u8),
            },
            Flags = CommandFlags.Write | CommandFlags.DenyOutOfMemory, Keys = new KeyPositions(1, 2, 1), Categories = CategoryNames.KeyspaceWriteSlow,
            KeySpecFlags = ["RO access", "OW update"],
            Since = "6.2.0", Syntax = "source destination [DB destination-db] [REPLACE]",
            Complexity = "O(N) in the size of the value",
            Summary = "Duplicates a key, including its TTL, under another name or in another database.",
        },
    ];

    private struct Options
    {
        public byte Keyspace;
        public bool Replace;
    }

    private static bool CheckOptions(Request request, ByteWriter reply)
    {
        ReadOnlySpan<byte> error = TryParse(request, out Options options);
        if (error.IsEmpty && options.Keyspace == request.Keyspace && request.Arguments[1].SequenceEqual(request.Arguments[2]))
            error = "ERR source and destination objects are the same"u8;
        if (!error.IsEmpty)
            reply.Error(error);
        return error.IsEmpty;
    }

    /// <summary>Parses the options. Returns an error message, or an empty span on success.</summary>
    private static ReadOnlySpan<byte> TryParse(Request request, out Options options)
    {
        options = new Options { Keyspace = request.Keyspace };
        CommandBuffer arguments = request.Arguments;
        for (int i = 3; i < arguments.Count; i++)
        {
            if (arguments[i].Is("REPLACE"u8))
            {
                options.Replace = true;
                continue;
            }
            if (!arguments[i].Is("DB"u8) || i + 1 == arguments.Count)
                return CommandErrors.Syntax;
            if (!ArgumentText.TryKeyspace(arguments[++i], out byte keyspace, out ReadOnlySpan<byte> error))
                return error;
            if (keyspace != 0 && request.Session is { IsClusterClient: true })
                return "ERR Copying to another database is not allowed in cluster mode"u8;
            options.Keyspace = keyspace;
        }
        return default;
    }

    private sealed class Plan : ValueMovePlan
    {
        private FetchedValue? _row;
        private bool _isWriting;

        protected override int DestinationAt => 2;

        protected override void OnStep(PlanContext context, ReadOnlySpan<byte> reply)
        {
            if (ReplyReader.IsError(reply))
                context.Reply.Write(reply);
            else if (_isWriting)
                context.Reply.Integer(ReplyReader.IsNull(reply) ? 0 : 1);
            else if ((_row = FetchedValue.From(reply)) is not null)
                Write(context);
            else
                context.Reply.Integer(0);
            if (context.Outstanding == 0)
                context.Finish();
        }

        private void Write(PlanContext context)
        {
            _isWriting = true;
            TryParse(context.Call, out Options options);
            _row!.Put(context, context.Arguments[2], options.Keyspace, onlyIfMissing: !options.Replace);
        }
    }

    private static PlanEvent[] EventsOf(Request call)
    {
        int option = PlanEvents.LastOption(call.Arguments, "DB"u8, from: 3);
        return [new("copy_to", KeyAt: 2, option < 0 ? null : (byte)ArgumentText.Integer(call.Arguments[option + 1]))];
    }
}
