using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Strings;

/// <summary>MGET and MSET: one request per key, whatever slots they are in.</summary>
internal static class MultiStringCommands
{
    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "mget", Arity = -2, Kind = CommandKind.Plan, MakePlan = static () => new ManyGets(),
            Flags = CommandFlags.ReadOnly | CommandFlags.Fast, Keys = KeyPositions.All, Categories = CategoryNames.StringRead,
            Tips = CommandTips.EachKey, Traits = CommandTraits.AtomicAtQuorum,
            Group = "string", Since = "1.0.0", Syntax = "key [key ...]", Complexity = "O(N) for N keys",
            Summary = "Reads several strings. At QUORUM and above, it never sees part of a transaction. At lower "
                + "consistency levels, each key is read separately.",
        },
        new()
        {
            Name = "mset", Arity = -3, Kind = CommandKind.Plan, MakePlan = static () => new ManySets(), Check = CheckPairs,
            Flags = CommandFlags.Write | CommandFlags.DenyOutOfMemory, Keys = new KeyPositions(1, -1, 2), Categories = CategoryNames.StringWriteSlow,
            Tips = CommandTips.EachKeySucceeds, Traits = CommandTraits.AtomicAtQuorum | CommandTraits.IgnoresValues,
            Group = "string", Since = "1.0.1", Syntax = "key value [key value ...]", Complexity = "O(N) for N keys",
            Summary = "Writes several strings. At QUORUM and above, all keys are set or none. At lower "
                + "consistency levels, each key is written separately.",
        },
    ];

    private static bool CheckPairs(Request request, ByteWriter reply)
    {
        if (request.Arguments.Count % 2 == 1)
            return true;
        reply.Error(CommandErrors.WrongArgumentCount(request.Spec));
        return false;
    }

    internal class ManyGets : KeysPlan
    {
        private PartReplies _values = null!;

        public override void Start(PlanContext context)
        {
            _values = new PartReplies(CountKeys(context.Arguments));
            base.Start(context);
        }

        protected override int CountKeys(CommandBuffer arguments) => arguments.Count - 1;

        protected override void Issue(PlanContext context, int part)
        {
            Request request = context.NewRequest("get");
            request.Arguments.Add(context.Arguments[part + 1]);
            context.Issue(request);
        }

        /// <summary>MGET returns nil instead of an error for a key of another type.</summary>
        protected override bool IsExpectedError(ReadOnlySpan<byte> reply) => reply.StartsWith("-WRONGTYPE"u8);

        protected override void OnPart(PlanContext context, int part, ReadOnlySpan<byte> reply)
        {
            _values.Set(part, reply);
            int bytesMax = context.Session.Node.CommandReplyBytesMax;
            if (_values.Bytes <= bytesMax)
                return;
            _values.Release();
            context.Reply.LimitError(
                $"ERR the reply is over the limit of {bytesMax} bytes: ask for fewer keys at a time");
            context.Finish();
        }

        protected override void OnAllDone(PlanContext context)
        {
            context.Reply.ArrayHeader(CompletedParts);
            // Reserve the space at once, because growing in steps would allocate twice as much.
            context.Reply.GetSpan(_values.Bytes);
            for (int part = 0; part < CompletedParts; part++)
            {
                if (ReplyReader.IsError(_values[part]))
                    context.Reply.Null(context.Call.Protocol);
                else
                    context.Reply.Write(_values[part]);
            }
            _values.Release();
            context.Finish();
        }
    }

    private sealed class ManySets : KeysPlan
    {
        protected override int CountKeys(CommandBuffer arguments) => arguments.Count / 2;

        protected override void Issue(PlanContext context, int part)
        {
            Request request = context.NewRequest("set");
            request.Arguments.Add(context.Arguments[1 + 2 * part]);
            request.Arguments.Add(context.Arguments[2 + 2 * part]);
            context.Issue(request);
        }

        protected override void OnPart(PlanContext context, int part, ReadOnlySpan<byte> reply)
        {
        }

        protected override void OnAllDone(PlanContext context)
        {
            context.Reply.Ok();
            context.Finish();
        }
    }
}
