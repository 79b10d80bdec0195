using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Torc.Base;
using Torc.Commands.Migration;
using Torc.Commands.Restore.Reading;
using Torc.Core.Rows;
using Torc.Protocols.Resp;
using Torc.Services.Migration;

namespace Torc.Cli.Migration.Text;

/// <summary>
/// Converts values to and from their text form in CSV and JSON Lines files. A string or JSON document is written as is,
/// a list or set as a JSON array, and a hash or sorted set as a JSON object.
/// </summary>
internal static class TextValue
{
    /// <summary>The JSON writer refuses much longer strings.</summary>
    internal const int BytesMax = 100 << 20;

    internal static readonly JsonWriterOptions RelaxedJsonOptions =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private static readonly RowKind[] Kinds =
        [RowKind.String, RowKind.Hash, RowKind.List, RowKind.Set, RowKind.SortedSet, RowKind.Json];

    internal static string NameOf(RowKind kind) => kind == RowKind.Json ? "json" : RdbValues.TypeName(kind);

    internal static RowKind KindOf(string name) =>
        Array.Find(Kinds, kind => NameOf(kind).Equals(name, StringComparison.OrdinalIgnoreCase)) is var found
        and not RowKind.None
            ? found
            : throw new InvalidDataException(
                $"type {TextRow.Quote(name)} is not one of {string.Join(", ", Kinds.Select(NameOf))}");

    /// <summary>Returns null for bytes that are not UTF-8, or that have control characters besides spacing.</summary>
    internal static string? TryText(ReadOnlySpan<byte> bytes) =>
        Utf8.IsValid(bytes) && !bytes.ContainsAnyInRange<byte>(0, 8) && !bytes.ContainsAnyInRange<byte>(14, 31)
            ? Encoding.UTF8.GetString(bytes)
            : null;

    /// <summary>Returns null if the value has no text form.</summary>
    internal static string? TryFormat(SavedValue value)
    {
        RowKind kind = value.Head.Kind;
        if (value.Bytes.Length > BytesMax)
            throw new MigrationException($"key {KeyText.Of(value.Key)} is too large for a row. Export an RDB file");
        if (kind is RowKind.String or RowKind.Json)
            return TryText(value.Bytes);
        if (!Kinds.Contains(kind) || value.Head.HasFieldExpiries(value.Bytes))
            return null;
        using var text = new ByteWriter();
        using var json = new Utf8JsonWriter(text, RelaxedJsonOptions);
        if (IsObject(kind))
            json.WriteStartObject();
        else
            json.WriteStartArray();
        for (var elements = new ElementReader(kind, value.Bytes, wallMs: 0); elements.MoveNext();)
        {
            if (!Utf8.IsValid(elements.Name) || !Utf8.IsValid(elements.Value))
                return null;
            WriteElement(json, kind, elements);
        }
        json.Flush();
        return Encoding.UTF8.GetString(text.Written) + (IsObject(kind) ? "}" : "]");
    }

    /// <summary>Converts the text form to the stored form.</summary>
    internal static byte[] Parse(RowKind kind, string text)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(text);
        if (kind == RowKind.String)
            return bytes;
        if (kind == RowKind.Json)
            return RdbValues.TryCompactJson(bytes) ?? throw new InvalidDataException("the value is not valid JSON");
        var elements = new ElementTable(kind, default, wallMs: 0);
        try
        {
            using var json = JsonDocument.Parse(bytes);
            IEnumerable<(string, string)> pairs = IsObject(kind)
                ? json.RootElement.EnumerateObject().Select(static pair => (pair.Name, ScalarOf(pair.Value)))
                : json.RootElement.EnumerateArray().Select(static item => (ScalarOf(item), ""));
            foreach ((string name, string value) in pairs)
                AddElement(ref elements, kind, Encoding.UTF8.GetBytes(name), Encoding.UTF8.GetBytes(value));
            if (elements.Count == 0)
                throw new InvalidDataException($"a {NameOf(kind)} cannot be empty");
            using var packed = new ByteWriter();
            elements.Pack(packed);
            return packed.Written.ToArray();
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            throw new InvalidDataException(
                $"the value of a {NameOf(kind)} must be a JSON {(IsObject(kind) ? "object" : "array")}", error);
        }
        finally
        {
            elements.Dispose();
        }
    }

    /// <summary>A number keeps its digits as they were written.</summary>
    internal static string ScalarOf(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.String => value.GetString()!,
        JsonValueKind.Number or JsonValueKind.True or JsonValueKind.False => value.GetRawText(),
        JsonValueKind.Null => throw new InvalidDataException("an element is null, which only the type json can store. "
            + "Leave it out, or write an empty string"),
        _ => throw new InvalidDataException($"{TextRow.Quote(value.GetRawText())} is not a string or a number. Check "
            + "the row's type: nested values need the type json"),
    };

    private static bool IsObject(RowKind kind) => kind is RowKind.Hash or RowKind.SortedSet;

    private static void WriteElement(Utf8JsonWriter json, RowKind kind, in ElementReader element)
    {
        if (kind == RowKind.Hash)
            json.WriteString(element.Name, element.Value);
        else if (kind != RowKind.SortedSet)
            json.WriteStringValue(element.Name);
        else if (double.IsFinite(element.Score))
            json.WriteNumber(element.Name, element.Score);
        else
            json.WriteString(element.Name, element.Score > 0 ? "inf" : "-inf");
    }

    private static void AddElement(ref ElementTable elements, RowKind kind, byte[] name, byte[] value)
    {
        if (kind != RowKind.List && elements.Find(name) >= 0)
            throw new InvalidDataException($"the {NameOf(kind)} has {KeyText.Of(name)} twice");
        if (kind != RowKind.SortedSet)
            elements.Add(name, value);
        else if (RespDouble.TryParse(value, out double score) && !double.IsNaN(score))
            elements.Add(name, score: score);
        else
            throw new InvalidDataException($"the score {KeyText.Of(value)} is not a number such as 1234.5");
    }
}
