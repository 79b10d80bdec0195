using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Search.Json;

namespace Torc.Commands.Json;

/// <summary>The reply format that the FORMAT option selects in RESP3.</summary>
internal enum JsonFormat
{
    /// <summary>JSON text: a single string (STRING), or one string per value (STRINGS).</summary>
    String,

    /// <summary>Numbers, booleans and null in RESP's types, and the rest as text.</summary>
    Expand1,

    /// <summary>All values as native RESP types.</summary>
    Expand,
}

/// <summary>
/// Formats JSON values for a reply: as text with the client's INDENT, NEWLINE and SPACE, or as RESP types.
/// </summary>
internal sealed class JsonLayout(JsonCall call)
{
    private readonly int _replyStart = call.Reply.Length;

    public byte[] Indent { get; set; } = [];

    public byte[] NewLine { get; set; } = [];

    public byte[] Space { get; set; } = [];

    public JsonFormat Format { get; private set; }

    public bool IsCompact => Indent.Length + NewLine.Length + Space.Length == 0;

    private JsonTree Tree => call.Tree;

    /// <summary>Parses the argument of the FORMAT option.</summary>
    /// <param name="word">The format name that the client sent.</param>
    /// <param name="textFormatName">This command's name for the default text format: STRING or STRINGS.</param>
    public void ParseFormat(ReadOnlySpan<byte> word, ReadOnlySpan<byte> textFormatName)
    {
        if (call.Protocol != RespProtocol.Resp3)
            throw new JsonRefusalException("ERR FORMAT argument is not supported on RESP2");
        Format = word.Is(textFormatName) ? JsonFormat.String
            : word.Is("EXPAND1"u8) ? JsonFormat.Expand1
            : word.Is("EXPAND"u8) ? JsonFormat.Expand
            : throw new JsonRefusalException("ERR wrong reply format");
    }

    /// <summary>Appends a value's text, indented for the given nesting depth.</summary>
    public void Write(int value, int depth, ByteWriter to)
    {
        if (IsCompact || !Tree.HasChildren(value))
        {
            Tree.WriteText(value, to);
            JsonLimits.CheckReply(to.Length);
            return;
        }
        ReadOnlySpan<byte> brackets = BracketsOf(Tree.TypeOf(value));
        to.WriteByte(brackets[0]);
        bool isFirst = true;
        foreach (int child in Tree.Children(value))
        {
            Begin(isFirst, Tree.NameWithColon(child), depth + 1, to);
            Write(child, depth + 1, to);
            isFirst = false;
        }
        End(brackets[1], depth, to);
    }

    /// <summary>Appends several values as a JSON array.</summary>
    public void Write(List<int> values, int depth, ByteWriter to)
    {
        to.WriteByte((byte)'[');
        for (int i = 0; i < values.Count; i++)
        {
            Begin(i == 0, default, depth + 1, to);
            Write(values[i], depth + 1, to);
        }
        if (values.Count == 0)
            to.WriteByte((byte)']');
        else
            End((byte)']', depth, to);
    }

    /// <summary>Writes the comma, line break, indentation and member name that precede a value.</summary>
    public void Begin(bool isFirst, ReadOnlySpan<byte> label, int depth, ByteWriter to)
    {
        to.Write(isFirst ? default : ","u8);
        BreakLine(depth, to);
        to.Write(label);
        to.Write(label.IsEmpty ? default : Space);
    }

    public void End(byte bracket, int depth, ByteWriter to)
    {
        BreakLine(depth, to);
        to.WriteByte(bracket);
    }

    /// <summary>Replies with one value in the chosen format.</summary>
    public void Answer(int value)
    {
        JsonType type = Tree.TypeOf(value);
        // The types before String are null, boolean and number.
        if (Format == JsonFormat.Expand || (Format == JsonFormat.Expand1 && type < JsonType.String))
        {
            Expand(value, isJsonResp: false);
            return;
        }
        using var text = new ByteWriter();
        Write(value, 0, text);
        call.Limits.SpendStepsOn(text.Written);
        call.Reply.Bulk(text.Written);
        JsonLimits.CheckReply(call.Reply.Length - _replyStart);
    }

    /// <param name="value">The value to write as RESP types.</param>
    /// <param name="isJsonResp">
    /// Whether to use the format of JSON.RESP, in which arrays and objects are arrays that start with their opening
    /// bracket, and booleans are simple strings.
    /// </param>
    public void Expand(int value, bool isJsonResp)
    {
        (ByteWriter reply, JsonType type) = (call.Reply, Tree.TypeOf(value));
        ReadOnlySpan<byte> text = type < JsonType.Array ? Tree.Text(value) : BracketsOf(type);
        if (type == JsonType.Null)
            reply.Null(call.Protocol);
        else if (type == JsonType.Boolean && isJsonResp)
            reply.SimpleString(text);
        else if (type == JsonType.Boolean)
            reply.Boolean(text[0] == 't', call.Protocol);
        else if (type == JsonType.Number)
            JsonNumber.Of(text).Reply(reply, call.Protocol);
        else if (type == JsonType.String)
            reply.Bulk(JsonText.Unquote(text));
        else if (isJsonResp)
            reply.ArrayHeader(1 + (Tree.CountChildren(value) * (type == JsonType.Object ? 2 : 1)));
        else if (type == JsonType.Object)
            reply.MapHeader(Tree.CountChildren(value), call.Protocol);
        else
            reply.ArrayHeader(Tree.CountChildren(value));
        if (isJsonResp && type >= JsonType.Array)
            reply.SimpleString(text[..1]);
        JsonLimits.CheckReply(reply.Length - _replyStart);
        foreach (int child in Tree.Children(value))
        {
            if (type == JsonType.Object)
                reply.Bulk(JsonText.Unquote(Tree.Name(child)));
            Expand(child, isJsonResp);
        }
    }

    private static ReadOnlySpan<byte> BracketsOf(JsonType type) => type == JsonType.Array ? "[]"u8 : "{}"u8;

    private void BreakLine(int depth, ByteWriter to)
    {
        to.Write(NewLine);
        for (int level = 0; level < depth && Indent.Length > 0 && to.Length <= JsonLimits.ReplyBytesMax; level++)
            to.Write(Indent);
        JsonLimits.CheckReply(to.Length);
    }
}
