using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Torc.Base;
using Torc.Cli.Migration.Text;
using Torc.Protocols.Resp;

namespace Torc.Cli.Feeds;

/// <summary>
/// Writes a change feed entry as a line of JSON. An entry describes a changed collection element with a field such as
/// <c>new:NAME</c>, and the fields with the same prefix are grouped under one JSON property. If any part of the entry
/// is not UTF-8, then its key, its element names and its values are all in Base64.
/// </summary>
internal static class EntryJson
{
    internal static void WriteLine(ByteWriter to, int stream, RespValue entry)
    {
        IReadOnlyList<RespValue> parts = entry.Items[1].Items;
        bool isBinary = parts.Any(static part => !Utf8.IsValid(part.Bytes.Span));
        using (var json = new Utf8JsonWriter(to, TextValue.RelaxedJsonOptions))
        {
            json.WriteStartObject();
            json.WriteNumber("stream", stream);
            json.WriteString("id", entry.Items[0].Text);
            if (isBinary)
                json.WriteBoolean("base64", true);
            foreach (IGrouping<string, RespValue[]> fields in parts.Chunk(2).GroupBy(static field => KindOf(field[0])))
            {
                if (fields.Key.EndsWith(':'))
                    WriteElements(json, fields, isBinary);
                else
                    WriteField(json, fields.Key, fields.Key, fields.First()[1], isBinary);
            }
            json.WriteEndObject();
        }
        to.WriteByte((byte)'\n');
    }

    /// <summary>A field's name up to and including its first colon.</summary>
    private static string KindOf(RespValue name) => name.Bytes.Span.IndexOf((byte)':') is >= 0 and int colon
        ? Encoding.UTF8.GetString(name.Bytes.Span[..(colon + 1)])
        : name.Text;

    private static void WriteElements(Utf8JsonWriter json, IGrouping<string, RespValue[]> fields, bool isBinary)
    {
        string kind = fields.Key[..^1];
        if (kind == "del")
        {
            json.WriteStartArray(kind);
            foreach (RespValue[] field in fields)
                json.WriteStringValue(ElementOf(field));
            json.WriteEndArray();
            return;
        }
        json.WriteStartObject(kind == "expires" ? "field_expires" : kind);
        foreach (RespValue[] field in fields)
            WriteField(json, kind, ElementOf(field), field[1], isBinary);
        json.WriteEndObject();

        string ElementOf(RespValue[] field) => TextOf(field[0].Bytes.Span[fields.Key.Length..], isBinary);
    }

    private static void WriteField(Utf8JsonWriter json, string kind, string name, RespValue value, bool isBinary)
    {
        if (kind is "time" or "expires" or "combined")
            json.WriteNumber(name, long.Parse(value.Bytes.Span, CultureInfo.InvariantCulture));
        else if (kind is "reset" or "truncated")
            json.WriteBoolean(name, true);
        else
            json.WriteString(name, TextOf(value.Bytes.Span, isBinary && !IsAlwaysText(kind)));
    }

    private static bool IsAlwaysText(string kind) =>
        kind is "event" or "txn" or "version" or "type" or "command" or "trim";

    private static string TextOf(ReadOnlySpan<byte> bytes, bool isBinary) =>
        isBinary ? Convert.ToBase64String(bytes) : Encoding.UTF8.GetString(bytes);
}
