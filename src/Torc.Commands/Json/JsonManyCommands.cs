using System.Text;
using Torc.Commands.Strings;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Search.Json;

namespace Torc.Commands.Json;

/// <summary>JSON.MGET and JSON.MSET: one request for each key.</summary>
internal static class JsonManyCommands
{
    /// <summary>
    /// The internal command that applies JSON.MSET to one key: <c>torc.jsonset key TRY|SET path value [path value
    /// ...]</c>. TRY is a dry run.
    /// </summary>
    public const string SetOne = "torc.jsonset";

    public static IEnumerable<CommandSpec> Specs =>
    [
        JsonCall.Plan(
            "json.mget", -3, "1.0.0", "key [key ...] path", static () => new JsonMgetPlan(), new KeyPositions(1, -2, 1), isWrite: false, CheckPath,
            "Reads the same path from several documents. At QUORUM and above, it never sees part of a "
                + "transaction.") with { Traits = CommandTraits.AtomicAtQuorum },
        JsonCall.Plan(
            "json.mset", -4, "2.6.0", "key path value [key path value ...]", static () => new JsonMsetPlan(), new KeyPositions(1, -1, 3), isWrite: true, CheckTriples,
            "Writes values to several documents in one transaction. At a local consistency level, another client's "
                + "write may be interleaved.") with { IsTransaction = static _ => true },
        JsonCall.Update(SetOne, -5, "2.6.0", "", OnSetOne, "Sets values in one document.") with
        {
            Event = "json.mset",
            Flags = CommandFlags.Internal | CommandFlags.Write | CommandFlags.DenyOutOfMemory
        },
    ];

    private static bool CheckPath(Request request, ByteWriter reply)
    {
        try
        {
            DocumentPath.Parse(request.Arguments[request.Arguments.Count - 1]);
            return true;
        }
        catch (JsonRefusalException refusal)
        {
            reply.Error(refusal.Message, refusal.IsLimit);
            return false;
        }
    }

    public static bool CheckTriples(Request request, ByteWriter reply)
    {
        if (request.Arguments.Count % 3 != 1)
            reply.Error(CommandErrors.WrongArgumentCount(request.Spec));
        return request.Arguments.Count % 3 == 1;
    }

    private static void OnSetOne(JsonCall call)
    {
        call.IsDryRun = call.Arguments[2].Is("TRY"u8);
        for (int index = 3; index < call.Arguments.Count; index += 2)
        {
            if (index > 3)
                call.Limits.SpendSteps(call.Document.StepsPerPath);
            JsonWriteCommands.Set(call, index);
        }
        call.Reply.Ok();
    }

    private sealed class JsonMgetPlan : MultiStringCommands.ManyGets
    {
        protected override int CountKeys(CommandBuffer arguments) => arguments.Count - 2;

        protected override void Issue(PlanContext context, int part)
        {
            ReadOnlySpan<byte> path = context.Arguments[context.Arguments.Count - 1];
            Request request = context.NewRequest("json.get");
            request.Arguments.Add(context.Arguments[part + 1]);
            // Add a leading dot, so that JSON.GET does not mistake a member name such as INDENT for an option.
            request.Arguments.Add(char.IsAsciiLetter((char)path[0]) ? [(byte)'.', .. path] : path);
            context.Issue(request);
        }

        protected override bool IsExpectedError(ReadOnlySpan<byte> reply) => base.IsExpectedError(reply) || reply.StartsWith("-ERR Path '"u8);
    }

    /// <summary>
    /// Runs JSON.MSET. With several keys, it does a dry run first, and writes only if no key reports an error.
    /// </summary>
    private sealed class JsonMsetPlan : PartsPlan
    {
        private List<int[]> _triplesByKey = [];
        private byte[]? _refusal;
        private bool _isDryRun;

        public override void Start(PlanContext context)
        {
            CommandBuffer arguments = context.Arguments;
            _triplesByKey = [.. Enumerable.Range(0, arguments.Count / 3).Select(static triple => 1 + (3 * triple))
                .GroupBy(key => Encoding.Latin1.GetString(arguments[key]), static (_, triples) => triples.ToArray(), StringComparer.Ordinal)];
            _isDryRun = _triplesByKey.Count > 1;
            Begin(context, _triplesByKey.Count);
        }

        protected override void Issue(PlanContext context, int part)
        {
            Request request = context.NewRequest(SetOne);
            request.Arguments.Add(context.Arguments[_triplesByKey[part][0]]);
            request.Arguments.Add(_isDryRun ? "TRY"u8 : "SET"u8);
            foreach (int key in _triplesByKey[part])
            {
                request.Arguments.Add(context.Arguments[key + 1]);
                request.Arguments.Add(context.Arguments[key + 2]);
            }
            context.Issue(request);
        }

        protected override bool IsExpectedError(ReadOnlySpan<byte> reply) => _isDryRun;

        protected override void OnPart(PlanContext context, int part, ReadOnlySpan<byte> reply) =>
            _refusal ??= ReplyReader.IsError(reply) ? reply.ToArray() : null;

        protected override void OnAllDone(PlanContext context)
        {
            if (_isDryRun && _refusal is null)
            {
                _isDryRun = false;
                Begin(context, _triplesByKey.Count);
                return;
            }
            context.Reply.Write(_refusal ?? "+OK\r\n"u8);
            context.Finish();
        }
    }
}
