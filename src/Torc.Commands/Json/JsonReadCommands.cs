using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Search.Json;

namespace Torc.Commands.Json;

/// <summary>
/// Commands that read a JSON document. Values are identified by their index in the parsed tree. As in RedisJSON, the
/// reply for a missing key or value at a legacy path (one that does not start with <c>$</c>) differs from command to
/// command.
/// </summary>
internal static class JsonReadCommands
{
    public static IEnumerable<CommandSpec> Specs =>
    [
        JsonCall.Read("json.get", -2, "1.0.0", "key [INDENT indent] [NEWLINE newline] [SPACE space] [path [path ...]]",
            OnGet, "Returns the values at one or more paths as JSON text."),
        JsonCall.Read("json.type", -2, "1.0.0", "key [path]", OnType, "Returns the type of each value at a path."),
        JsonCall.Read("json.strlen", -2, "1.0.0", "key [path]", OnStringLength,
            "Reports the length, in bytes, of each string at a path."),
        JsonCall.Read("json.objkeys", -2, "1.0.0", "key [path]", OnNames,
            "Lists the member names of each object at a path."),
        JsonCall.Read("json.objlen", -2, "1.0.0", "key [path]", OnMemberCount,
            "Counts the members of each object at a path."),
        JsonCall.Read("json.resp", -2, "1.0.0", "key [path]", OnResp,
            "Returns the values at a path as RESP types instead of JSON text."),
        new()
        {
            Name = "json.debug", Arity = -2, Kind = CommandKind.Session, Categories = CategoryNames.Slow, Group = "json",
            Syntax = "<subcommand> [argument ...]", Summary = "Groups the subcommands that inspect JSON documents.",
            Subcommands =
            [
                JsonCall.Read("json.debug|memory", -3, "1.0.0", "key [path]", OnMemory,
                    "Reports the size, in bytes, of each value at a path on one replica.") with { Keys = new KeyPositions(2, 2, 1) },
                HelpCommand.Make("json.debug", "1.0.0", ["read", "json", "slow"], ["MEMORY <key> [<path>]",
                    "    Show the size, in bytes, of each value at <path>."], "json"),
            ],
        },
    ];

    private static void OnGet(JsonCall call)
    {
        var layout = new JsonLayout(call);
        List<DocumentPath> paths = ReadOptions(call, layout);
        bool isLegacy = paths.TrueForAll(static path => path.IsLegacy);
        if (!call.Exists)
        {
            call.Reply.Null(call.Protocol);
            return;
        }
        if (layout.Format != JsonFormat.String)
        {
            call.Reply.ArrayHeader(paths.Count);
            paths.ForEach(path => call.AnswerEach(path.Find(call.Tree), null, layout.Answer));
            return;
        }
        using var text = new ByteWriter();
        if (paths is [{ IsRoot: true }] && layout.IsCompact)
        {
            if (call.TryStreamText(JsonTree.Root, isInArray: !isLegacy, layout))
                return;
            text.Write(isLegacy ? default : "["u8);
            call.Document.WriteText(text);
            text.Write(isLegacy ? default : "]"u8);
        }
        else if (paths.Count > 1)
        {
            WriteByPaths(call, layout, paths, isLegacy, text);
        }
        else
        {
            List<int> values = isLegacy ? [paths[0].FindFirst(call.Tree)] : paths[0].Find(call.Tree);
            if (values is [int only] && call.TryStreamText(only, isInArray: !isLegacy, layout))
                return;
            if (isLegacy)
                layout.Write(values[0], 0, text);
            else
                layout.Write(values, 0, text);
        }
        call.Reply.Bulk(text.Written);
    }

    private static List<DocumentPath> ReadOptions(JsonCall call, JsonLayout layout)
    {
        CommandBuffer arguments = call.Arguments;
        List<DocumentPath> paths = [];
        for (int index = 2; index < arguments.Count; index++)
        {
            ReadOnlySpan<byte> word = arguments[index];
            if (word.Is("INDENT"u8))
                layout.Indent = ValueAt(++index);
            else if (word.Is("NEWLINE"u8))
                layout.NewLine = ValueAt(++index);
            else if (word.Is("SPACE"u8))
                layout.Space = ValueAt(++index);
            else if (word.Is("FORMAT"u8))
                layout.ParseFormat(ValueAt(++index), "STRING"u8);
            else if (!word.Is("NOESCAPE"u8))
                paths.Add(call.PathAt(index));
        }
        return paths.Count > 0 ? paths : [DocumentPath.LegacyRoot];

        byte[] ValueAt(int index) => index < arguments.Count ? arguments[index].ToArray() : throw new JsonRefusalException(CommandErrors.Syntax.Text());
    }

    /// <summary>Writes a JSON object that maps each path to its result.</summary>
    private static void WriteByPaths(JsonCall call, JsonLayout layout, List<DocumentPath> paths, bool isLegacy, ByteWriter text)
    {
        text.WriteByte((byte)'{');
        foreach (DocumentPath path in paths.DistinctBy(static path => path.Original))
        {
            List<int> values = path.Find(call.Tree);
            layout.Begin(text.Length == 1, [.. JsonText.Quote(path.Original), (byte)':'], 1, text);
            if (isLegacy)
                layout.Write(values is [int first, ..] ? first : throw DocumentPath.Missing(path.Original), 1, text);
            else
                layout.Write(values, 1, text);
        }
        layout.End((byte)'}', 0, text);
    }

    private static void OnType(JsonCall call)
    {
        DocumentPath path = call.LastPathAt(2);
        List<int> values = call.Exists ? path.Find(call.Tree) : [];
        if (call.Protocol == RespProtocol.Resp3)
            call.Reply.ArrayHeader(1);
        if (!call.Exists || (path.IsLegacy && values.Count == 0))
            call.Reply.Null(call.Protocol);
        else if (path.IsLegacy)
            Answer(values[0]);
        else
            call.AnswerEach(values, null, Answer);

        void Answer(int value) => call.Reply.Bulk(JsonText.NameOfType(call.Tree.StoredText(value)));
    }

    private static void OnStringLength(JsonCall call)
    {
        DocumentPath path = call.LastPathAt(2);
        if (!path.IsLegacy)
            call.AnswerEach(path.Find(call.Tree), JsonType.String, Answer);
        else if (!call.Exists)
            call.Reply.Null(call.Protocol);
        else
            Answer(call.OfType(path.FindFirst(call.Tree), JsonType.String, "string"));

        void Answer(int value) => call.Reply.Integer(call.Tree.StringLength(value));
    }

    private static void OnNames(JsonCall call)
    {
        DocumentPath path = call.LastPathAt(2);
        if (!path.IsLegacy)
            call.AnswerEach(path.Find(call.Tree), JsonType.Object, Answer);
        else if (!call.Exists || path.Find(call.Tree) is not [int first, ..])
            call.Reply.Null(call.Protocol);
        else
            Answer(call.Tree.TypeOf(first) == JsonType.Object ? first : throw DocumentPath.Missing(path.Text, "not an object"));

        void Answer(int value) => call.AnswerEach(call.Tree.ListChildren(value), null, member => call.Reply.Bulk(JsonText.Unquote(call.Tree.Name(member))));
    }

    private static void OnMemberCount(JsonCall call)
    {
        DocumentPath path = call.LastPathAt(2);
        if (!path.IsLegacy)
            call.AnswerEach(call.Exists ? path.Find(call.Tree) : throw DocumentPath.Missing(path.Text, "not an object"), JsonType.Object, Answer);
        else if (!call.Exists || path.Find(call.Tree) is not [int first, ..])
            call.Reply.Null(call.Protocol);
        else
            Answer(call.OfType(first, JsonType.Object, "object"));

        void Answer(int value) => call.Reply.Integer(call.Tree.CountChildren(value));
    }

    private static void OnResp(JsonCall call)
    {
        DocumentPath path = call.LastPathAt(2);
        var layout = new JsonLayout(call);
        if (!call.Exists)
            call.Reply.Null(call.Protocol);
        else if (path.IsLegacy)
            layout.Expand(path.FindFirst(call.Tree), isJsonResp: true);
        else
            call.AnswerEach(path.Find(call.Tree), null, value => layout.Expand(value, isJsonResp: true));
    }

    private static void OnMemory(JsonCall call)
    {
        DocumentPath path = call.LastPathAt(3);
        if (path.IsLegacy)
            call.Reply.Integer(call.Exists ? call.Document.StoredBytesOf(path.FindFirst(call.Tree)) : 0);
        else
            call.AnswerEach(call.Exists ? path.Find(call.Tree) : [], null, Answer);

        void Answer(int value) => call.Reply.Integer(call.Document.StoredBytesOf(value));
    }
}
