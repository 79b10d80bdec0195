using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Torc.Base;
using Torc.Protocols.Resp;

namespace Torc.Platform.Text;

/// <summary>
/// Formats replies for standard output in redis-cli's readable format, in its raw format, or as JSON. Each reply ends
/// with a newline.
/// </summary>
internal static class ReplyText
{
    private static readonly JsonWriterOptions JsonOptions = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, MaxDepth = 128 };

    /// <param name="to">Receives the text.</param>
    /// <param name="reply">The server's reply.</param>
    /// <param name="style">Readable, raw or JSON.</param>
    /// <param name="isMultilineText">
    /// Whether the reply is multiline text such as that of INFO, which is printed without escaping.
    /// </param>
    internal static void Write(ByteWriter to, RespValue reply, ReplyStyle style, bool isMultilineText)
    {
        switch (style)
        {
            case ReplyStyle.Json:
                using (var json = new Utf8JsonWriter(to, JsonOptions))
                    WriteJson(json, reply);
                to.WriteByte((byte)'\n');
                break;
            case ReplyStyle.Readable when !(isMultilineText && reply.Kind is RespKind.Bulk or RespKind.Verbatim):
                WriteReadable(to, reply, indent: 0);
                break;
            default:
                WriteRaw(to, reply);
                to.WriteByte((byte)'\n');
                break;
        }
    }

    private static void WriteReadable(ByteWriter to, RespValue reply, int indent)
    {
        switch (reply.Kind)
        {
            case RespKind.Array or RespKind.Map or RespKind.Set or RespKind.Push:
                WriteReadableItems(to, reply, indent);
                return;
            case RespKind.Bulk:
                QuotedText.Write(to, reply.Bytes.Span);
                break;
            case RespKind.Null:
                to.Write("(nil)"u8);
                break;
            case RespKind.Integer:
                WriteText(to, $"(integer) {reply.Integer}");
                break;
            case RespKind.Double:
                WriteLabelled(to, "(double) "u8, reply);
                break;
            case RespKind.Error or RespKind.BulkError:
                WriteLabelled(to, "(error) "u8, reply);
                break;
            default:
                WriteRaw(to, reply);
                break;
        }
        to.WriteByte((byte)'\n');
    }

    /// <summary>
    /// Writes the items as numbered lines. Nested items are numbered and indented after their parent's number.
    /// </summary>
    private static void WriteReadableItems(ByteWriter to, RespValue reply, int indent)
    {
        (char mark, string empty) = reply.Kind switch
        {
            RespKind.Map => ('#', "(empty hash)"),
            RespKind.Set => ('~', "(empty set)"),
            RespKind.Push => (')', "(empty push)"),
            _ => (')', "(empty array)"),
        };
        if (reply.Items.Count == 0)
        {
            WriteText(to, $"{empty}\n");
            return;
        }
        int step = reply.Kind == RespKind.Map ? 2 : 1;
        int digits = (reply.Items.Count / step).ToString(CultureInfo.InvariantCulture).Length;
        int inner = indent + digits + 2;
        for (int index = 0; index < reply.Items.Count; index += step)
        {
            string number = (index / step + 1).ToString(CultureInfo.InvariantCulture).PadLeft(digits);
            WriteText(to, $"{(index == 0 ? "" : new string(' ', indent))}{number}{mark} ");
            WriteReadable(to, reply.Items[index], inner);
            if (step == 1)
                continue;
            to.Truncate(to.Length - 1); // removes the newline after the key
            to.Write(" => "u8);
            if (reply.Items[index + 1].Items.Count > 0)
                WriteText(to, "\n" + new string(' ', inner)); // a nested collection starts on a new line
            WriteReadable(to, reply.Items[index + 1], inner);
        }
    }

    private static void WriteLabelled(ByteWriter to, ReadOnlySpan<byte> label, RespValue reply)
    {
        to.Write(label);
        QuotedText.WriteUnquoted(to, reply.Bytes.Span);
    }

    /// <summary>Writes strings unchanged, one item per line, with a space between a map's key and value.</summary>
    private static void WriteRaw(ByteWriter to, RespValue reply)
    {
        switch (reply.Kind)
        {
            case RespKind.Null:
                break;
            case RespKind.Integer:
                WriteText(to, $"{reply.Integer}");
                break;
            case RespKind.Boolean:
                to.Write(reply.Integer != 0 ? "(true)"u8 : "(false)"u8);
                break;
            case RespKind.Array or RespKind.Map or RespKind.Set or RespKind.Push:
                for (int index = 0; index < reply.Items.Count; index++)
                {
                    if (index > 0)
                        to.WriteByte(reply.Kind == RespKind.Map && index % 2 == 1 ? (byte)' ' : (byte)'\n');
                    WriteRaw(to, reply.Items[index]);
                }
                break;
            default:
                to.Write(reply.Bytes.Span);
                break;
        }
    }

    private static void WriteJson(Utf8JsonWriter to, RespValue reply)
    {
        switch (reply.Kind)
        {
            case RespKind.Null:
                to.WriteNullValue();
                break;
            case RespKind.Integer:
                to.WriteNumberValue(reply.Integer);
                break;
            case RespKind.Boolean:
                to.WriteBooleanValue(reply.Integer != 0);
                break;
            case RespKind.Double when double.IsFinite(reply.Double):
                to.WriteNumberValue(reply.Double);
                break;
            case RespKind.BigNumber:
                to.WriteRawValue(BigInteger.Parse(reply.Text, CultureInfo.InvariantCulture).ToString(CultureInfo.InvariantCulture));
                break;
            case RespKind.Error or RespKind.BulkError:
                to.WriteStartObject();
                to.WriteString("error"u8, JsonText(reply));
                to.WriteEndObject();
                break;
            case RespKind.Map:
                to.WriteStartObject();
                for (int index = 0; index + 1 < reply.Items.Count; index += 2)
                {
                    to.WritePropertyName(JsonText(reply.Items[index]));
                    WriteJson(to, reply.Items[index + 1]);
                }
                to.WriteEndObject();
                break;
            case RespKind.Array or RespKind.Set or RespKind.Push:
                to.WriteStartArray();
                foreach (RespValue item in reply.Items)
                    WriteJson(to, item);
                to.WriteEndArray();
                break;
            default:
                to.WriteStringValue(JsonText(reply));
                break;
        }
    }

    /// <summary>
    /// Converts a reply to a JSON string. JSON cannot hold invalid UTF-8, so such a value is quoted and escaped as in
    /// the readable format: <c>"\xff"</c>.
    /// </summary>
    private static string JsonText(RespValue reply)
    {
        ReadOnlySpan<byte> bytes = reply.Bytes.Span;
        if (reply.Kind is not (RespKind.Bulk or RespKind.SimpleString or RespKind.Verbatim or RespKind.Error
            or RespKind.BulkError) || !System.Text.Unicode.Utf8.IsValid(bytes))
        {
            using var quoted = new ByteWriter();
            if (reply.Kind == RespKind.Bulk)
                QuotedText.Write(quoted, bytes);
            else
                WriteRaw(quoted, reply);
            return Encoding.UTF8.GetString(quoted.Written);
        }
        return Encoding.UTF8.GetString(bytes);
    }

    private static void WriteText(ByteWriter to, string text) => to.Write(Encoding.UTF8.GetBytes(text));
}
