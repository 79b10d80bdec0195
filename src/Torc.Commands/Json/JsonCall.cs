using Torc.Commands.Collections;
using Torc.Core.Rows;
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
internal sealed class JsonCall : IDisposable
{
    /// <summary>The cost of parsing one character of a path, charged to the command's work limit.</summary>
    private const int StepsPerPathCharacter = 16;

    private static readonly CollectionFamily Family = new("json", "json", "the size of the document");

    private readonly Request _request;
    private readonly int _replyStart;
    private readonly ByteWriter _document;
    private JsonTree? _tree;
    private bool _isChanged;

    private JsonCall(Request request, ReadOnlySpan<byte> document, ByteWriter reply)
    {
        (_request, Reply, _replyStart) = (request, reply, reply.Length);
        _document = new ByteWriter(document.Length);
        _document.Write(document);
    }

    public CommandBuffer Arguments => _request.Arguments;

    public RespProtocol Protocol => _request.Protocol;

    public ByteWriter Reply { get; }

    public JsonLimits Limits { get; } = new();

    /// <summary>The document's text, including any changes so far. Empty if the key does not exist.</summary>
    public ReadOnlySpan<byte> Document => _document.Written;

    public bool Exists => _document.Length > 0;

    /// <summary>The parsed document, valid until the next change. Throws if the key does not exist.</summary>
    public JsonTree Tree => _tree ??= Exists
        ? new JsonTree(Document, Limits)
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
    public int OfType(int value, JsonType type, string name) => Tree.TypeOf(value) == type ? value : throw WrongType(name, Tree.Text(value));

    /// <summary>Parses an optional path, which must be the last argument.</summary>
    public DocumentPath LastPathAt(int index)
    {
        RejectArgumentsAfter(index);
        return PathAt(index);
    }

    public void RejectArgumentsAfter(int index)
    {
        if (Arguments.Count > index + 1)
            throw new JsonRefusalException(CommandErrors.WrongArgumentCount(_request.Spec));
    }

    public long IntegerAt(int index, long otherwise = 0) =>
        index >= Arguments.Count ? otherwise
            : ArgumentText.TryInteger(Arguments[index], out long number) ? number
            : throw new JsonRefusalException(CommandErrors.NotInteger.Text());

    /// <summary>Converts a range of arguments to compact JSON, separated by commas.</summary>
    public byte[] ValuesAt(int first, int last, out int depth)
    {
        using var values = new ByteWriter();
        depth = 0;
        for (int index = first; index <= last; index++)
        {
            values.Write(index > first ? ","u8 : default);
            depth = Math.Max(depth, JsonText.Compact(Arguments[index], values));
            if (values.Length > JsonLimits.DocumentBytesMax)
                throw JsonLimits.TooLong(JsonLimits.DocumentBytesMax);
        }
        return values.Written.ToArray();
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
    /// <param name="change">Writes the replacement for each updated value.</param>
    /// <param name="addedDepth">The nesting depth of any inserted JSON.</param>
    public void ChangeEach(DocumentPath path, JsonType type, Func<JsonRefusalException> missing, Func<int, bool> answer, ValueChange change, int addedDepth = 0)
    {
        List<int> values = path.Find(Tree), changing = [];
        if (path.IsLegacy && !values.Exists(value => Tree.TypeOf(value) == type))
            throw missing();
        if (path.IsLegacy)
            values.Where(value => Tree.TypeOf(value) == type).ToList().ForEach(Answer);
        else
            AnswerEach(values, type, Answer);
        Rewrite(changing, change, addedDepth);

        void Answer(int value)
        {
            if (path.IsLegacy)
                Reply.Truncate(_replyStart);
            if (answer(value))
                changing.Add(value);
        }
    }

    /// <inheritdoc cref="JsonRewrite.Run"/>
    public int Rewrite(List<int> chosen, ValueChange? change, int addedDepth = 0)
    {
        if (chosen.Count == 0)
            return 0;
        using var rewritten = new ByteWriter(_document.Length);
        int changed = JsonRewrite.Run(Tree, chosen, change, addedDepth, rewritten);
        Replace(rewritten.Written);
        return changed;
    }

    /// <summary>Replaces the document with compact JSON text. Empty text deletes the key.</summary>
    public void Replace(ReadOnlySpan<byte> document)
    {
        _tree?.Dispose();
        (_tree, _isChanged) = (null, true);
        _document.Clear();
        _document.Write(document);
    }

    public void Dispose()
    {
        _tree?.Dispose();
        _document.Dispose();
    }

    private static void OnRead(in ReadContext context, Action<JsonCall> handler)
    {
        using JsonCall? call = Open(context.Request, context.Row, context.IsLive, context.Reply);
        call?.TryRun(handler, int.MaxValue);
    }

    private static void OnWrite(ref WriteContext context, Action<JsonCall> handler)
    {
        using JsonCall? call = Open(context.Request, context.Row, context.IsLive, context.Reply);
        if (call is null || !call.TryRun(handler, BytesMaxOf(context)) || !call._isChanged || call.IsDryRun)
            return;
        if (call.Exists)
            context.UpdateValue(RowKind.Json).Write(call.Document);
        else
            context.Delete();
    }

    /// <summary>
    /// The maximum document size. A document must fit in one log record, along with its key and the request IDs that
    /// its row remembers.
    /// </summary>
    private static int BytesMaxOf(in WriteContext context) => Math.Min(JsonLimits.DocumentBytesMax, context.ValueBytesMax / 2);

    private static JsonCall? Open(Request request, in RowView row, bool isLive, ByteWriter reply)
    {
        if (!isLive || row.Kind == RowKind.Json)
            return new JsonCall(request, isLive ? row.Value : default, reply);
        reply.Error(CommandErrors.WrongType);
        return null;
    }

    private bool TryRun(Action<JsonCall> handler, int bytesMax)
    {
        try
        {
            int before = _document.Length;
            handler(this);
            return _document.Length <= Math.Max(bytesMax, before) ? true : throw JsonLimits.TooLong(bytesMax);
        }
        catch (JsonRefusalException refusal)
        {
            Reply.Truncate(_replyStart);
            Reply.Error(refusal.Message, refusal.IsLimit);
            return false;
        }
    }
}
