using Torc.Commands.Collections;
using Torc.Commands.Json.Fragments;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Search.Json;

namespace Torc.Commands.Json;

/// <summary>
/// One JSON command applied to its key's document. If a handler throws a <see cref="JsonRefusalException"/>, the
/// document is unchanged and the error is the whole reply. Values are identified by their index in the parsed tree. A
/// legacy path is a RedisJSON 1.0 path, which does not start with <c>$</c>.
/// </summary>
internal sealed class JsonCall
{
    /// <summary>The cost of parsing one character of a path, charged to the command's work limit.</summary>
    private const int StepsPerPathCharacter = 16;

    private static readonly CollectionFamily Family = new("json", "json", "the values that the path examines");

    private readonly Command _command;
    private readonly int _replyStart;
    private long _streamedBytesMin = long.MaxValue, _sortBytesMax;
    private JsonTextProducer? _producer;

    private JsonCall(Command command, ByteWriter reply, JsonLimits limits, OpenDocument document)
    {
        (_command, Reply, _replyStart) = (command, reply, reply.Length);
        Limits = limits;
        Document = document;
    }

    public CommandBuffer Arguments => _command.Arguments;

    public RespProtocol Protocol => _command.Protocol;

    public ByteWriter Reply { get; }

    public JsonLimits Limits { get; }

    public OpenDocument Document { get; }

    public bool Exists => Document.Exists;

    /// <summary>The parsed document, valid until the next change. Throws if the key does not exist.</summary>
    public JsonTree Tree => Exists
        ? Document.Tree
        : throw new JsonRefusalException("ERR could not perform this operation on a key that doesn't exist");

    /// <summary>Whether this is a dry run, which reports errors as usual but does not store the change.</summary>
    public bool IsDryRun { get; set; }

    public static CommandSpec Read(string name, int arity, string since, string syntax, Action<JsonCall> handler, string summary) =>
        Family.Read(name, arity, since, syntax, (in context) => OnRead(context, handler), summary);

    public static CommandSpec Update(string name, int arity, string since, string syntax, Action<JsonCall> handler, string summary, bool usesMemory = true) =>
        Family.Update(name, arity, since, syntax, (ref context) => OnWrite(ref context, handler), "RW access update", summary, isFast: false, usesMemory);

    public static CommandSpec Plan(
        string name, int arity, string since, string syntax, Func<CommandPlan> plan, KeyPositions keys, bool isWrite,
        ArgumentCheck check, string summary) =>
        Family.Plan(name, arity, since, syntax, plan, keys, [isWrite ? "RW access update" : "RO access"], summary, isWrite, check: check);

    public static JsonRefusalException WrongType(string expected, ReadOnlySpan<byte> found) =>
        new($"WRONGTYPE wrong type of path value - expected {expected} but found {JsonText.NameOfType(found)}");

    /// <summary>Parses the path in an argument. Defaults to the root if the argument is absent.</summary>
    public DocumentPath PathAt(int index)
    {
        DocumentPath path = index < Arguments.Count ? DocumentPath.Parse(Arguments[index]) : DocumentPath.LegacyRoot;
        Limits.SpendSteps(StepsPerPathCharacter * path.Text.Length);
        return path;
    }

    /// <summary>Returns the value if it has the expected type, and throws WRONGTYPE otherwise.</summary>
    public int OfType(int value, JsonType type, string name) =>
        Tree.TypeOf(value) == type ? value : throw WrongType(name, Tree.StoredText(value));

    /// <summary>Parses an optional path, which must be the last argument.</summary>
    public DocumentPath LastPathAt(int index)
    {
        RejectArgumentsAfter(index);
        return PathAt(index);
    }

    public void RejectArgumentsAfter(int index)
    {
        if (Arguments.Count > index + 1)
            throw new JsonRefusalException(CommandErrors.WrongArgumentCount(_command.Spec));
    }

    public long IntegerAt(int index, long otherwise = 0) =>
        index >= Arguments.Count ? otherwise
            : ArgumentText.TryInteger(Arguments[index], out long number) ? number
            : throw new JsonRefusalException(CommandErrors.NotInteger.Text());

    /// <summary>Converts an argument to compact JSON.</summary>
    public byte[] ValueAt(int index, out int depth)
    {
        using var value = new ByteWriter(Arguments[index].Length);
        depth = JsonText.Compact(Arguments[index], value, Document.WriteLimit);
        return value.Written.ToArray();
    }

    /// <summary>Converts the arguments from an index on to compact JSON.</summary>
    public byte[][] ValuesFrom(int first, out int depth)
    {
        byte[][] values = new byte[Arguments.Count - first][];
        long bytes = 0;
        depth = 0;
        for (int index = 0; index < values.Length; index++)
        {
            values[index] = ValueAt(first + index, out int own);
            depth = Math.Max(depth, own);
            bytes += values[index].Length;
            Document.WriteLimit.Check(bytes);
        }
        return values;
    }

    /// <summary>Streams a value's text as the reply. Returns false if it is short or cannot be streamed.</summary>
    public bool TryStreamText(int value, bool isInArray, JsonLayout layout)
    {
        if (_streamedBytesMin == long.MaxValue || Document.RootIfLongerThan(value, _streamedBytesMin) is not { } root)
            return false;
        if ((long)layout.Indent.Length + layout.NewLine.Length + layout.Space.Length > JsonIndenter.OptionBytesMax)
            return false;
        var indenter = new JsonIndenter(layout.Indent, layout.NewLine, layout.Space);
        _producer = new JsonTextProducer(root, isInArray, indenter, _sortBytesMax);
        return true;
    }

    /// <summary>Replies with an array that has one result per value, with null for values of another type.</summary>
    public void AnswerEach(List<int> values, JsonType? type, Action<int> answer)
    {
        Reply.ArrayHeader(values.Count);
        foreach (int value in values)
        {
            if (type is null || Tree.TypeOf(value) == type)
                answer(value);
            else
                Reply.Null(Protocol);
            JsonLimits.CheckReply(Reply.Length - _replyStart);
        }
    }

    /// <summary>
    /// Updates all values of a type that match a path. For a JSONPath, the reply has a result for each match. For a
    /// legacy path, it has only the last result.
    /// </summary>
    /// <param name="path">The command's path argument.</param>
    /// <param name="type">The JSON type that the command applies to.</param>
    /// <param name="missing">Creates the error for a legacy path that matches no value of that type.</param>
    /// <param name="answer">
    /// Writes the result for a value before it is updated, and returns whether to update it.
    /// </param>
    /// <param name="change">Returns the change of each updated value.</param>
    /// <param name="addedDepth">The nesting depth of any inserted JSON.</param>
    public void ChangeEach(
        DocumentPath path, JsonType type, Func<JsonRefusalException> missing, Func<int, bool> answer,
        Func<int, JsonChange> change, int addedDepth = 0)
    {
        List<int> values = path.Find(Tree), changing = [];
        if (path.IsLegacy && !values.Exists(value => Tree.TypeOf(value) == type))
            throw missing();
        if (path.IsLegacy)
            values.Where(value => Tree.TypeOf(value) == type).ToList().ForEach(Answer);
        else
            AnswerEach(values, type, Answer);
        Document.Rewrite(changing, change, addedDepth);

        void Answer(int value)
        {
            if (path.IsLegacy)
                Reply.Truncate(_replyStart);
            if (answer(value))
                changing.Add(value);
        }
    }

    private static void OnRead(in ReadContext context, Action<JsonCall> handler)
    {
        if (!CheckType(context.Row, context.IsLive, context.Reply))
            return;
        var limits = new JsonLimits();
        using var document = new OpenDocument(context.Row, context.IsLive, limits);
        var call = new JsonCall(Command.Of(context.Request), context.Reply, limits, document);
        if (context.Row.Large is LargeRow)
        {
            call._streamedBytesMin = context.StreamedBytesMin;
            call._sortBytesMax = context.Options.Paging.CommandBytesMin;
            // A cursor's handle repeats the arguments, and cannot name a subcommand such as JSON.DEBUG MEMORY.
            if (context.Request.KeyIndex == 1 && context.Arguments.ArgumentBytes < call._streamedBytesMin)
                document.LimitTurn(call._streamedBytesMin);
        }
        try
        {
            if (call.RunRead(handler) is { } producer)
                context.Stream(producer.RangeIn((LargeRow)context.Row.Large!), producer);
        }
        catch (LongReadException)
        {
            context.Reply.Truncate(call._replyStart);
            call.Defer(context, handler);
        }
    }

    private static void OnWrite(ref WriteContext context, Action<JsonCall> handler)
    {
        if (!CheckType(context.Row, context.IsLive, context.Reply))
            return;
        var limits = new JsonLimits();
        using var document = new OpenDocument(context.Row, context.IsLive, limits)
        {
            Shape = context.Options.Commands.JsonFragments,
            WriteLimit = OpenDocument.WriteLimitOf(context),
        };
        var call = new JsonCall(Command.Of(context.Request), context.Reply, limits, document);
        try
        {
            handler(call);
            document.CheckSize(context);
            if (document.IsChanged && !call.IsDryRun)
                document.Store(ref context);
        }
        catch (JsonRefusalException refusal)
        {
            call.Refuse(refusal);
        }
    }

    private static bool CheckType(in RowView row, bool isLive, ByteWriter reply)
    {
        if (!isLive || row.Kind.VisibleKind() == RowKind.Json)
            return true;
        reply.Error(CommandErrors.WrongType);
        return false;
    }

    /// <summary>Returns the producer of the reply if it has to be streamed, and otherwise writes the reply.</summary>
    private JsonTextProducer? RunRead(Action<JsonCall> handler)
    {
        try
        {
            handler(this);
            return _producer;
        }
        catch (JsonRefusalException refusal)
        {
            Refuse(refusal);
            return null;
        }
    }

    /// <summary>Answers with a cursor, which repeats the read on a snapshot and on another thread.</summary>
    private void Defer(in ReadContext context, Action<JsonCall> handler)
    {
        var row = (LargeRow)context.Row.Large!;
        int count = row.Count, partBytes = context.Options.ReplyPieceBytes;
        var range = ContentRange.OfRanks(row, 0, count);
        Command command = _command with { Arguments = new CommandBuffer() };
        command.Arguments.CopyFrom(Arguments);
        long streamedBytesMin = _streamedBytesMin, sortBytesMax = _sortBytesMax;
        context.Stream(range, new DeferredProducer(snapshot =>
        {
            var limits = new JsonLimits();
            var fragments = new FragmentList(new StoredFragments(snapshot, count, range.End));
            using var document = new OpenDocument(fragments, limits);
            var call = new JsonCall(command, ByteWriter.Small(), limits, document)
            {
                _streamedBytesMin = streamedBytesMin,
                _sortBytesMax = sortBytesMax,
            };
            return call.RunRead(handler) ?? (ReplyProducer)new BufferedProducer(call.Reply, partBytes);
        }));
    }

    private void Refuse(JsonRefusalException refusal)
    {
        Reply.Truncate(_replyStart);
        Reply.Error(refusal.Message, refusal.IsLimit);
    }

    /// <summary>The parts of a request that a call needs, because a deferred read outlives its request.</summary>
    private readonly record struct Command(CommandSpec Spec, CommandBuffer Arguments, RespProtocol Protocol)
    {
        public static Command Of(Request request) => new(request.Spec, request.Arguments, request.Protocol);
    }
}
