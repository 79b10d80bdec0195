using System.Buffers;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Torc.Base;

namespace Torc.Search.Json;

public enum JsonType
{
    Null,
    Boolean,
    Number,
    String,
    Array,
    Object,
}

/// <summary>
/// The compact, canonical JSON text that Torc stores and RedisJSON returns. It has no white space, no duplicate member
/// names, one form for each number, and only mandatory escapes. Equal strings therefore have equal bytes, and any value
/// in a document can be copied into a reply unchanged.
/// </summary>
public static class JsonText
{
    private static readonly SearchValues<byte> Escaped = SearchValues.Create(
        [.. Enumerable.Range(0, ' ').Select(static control => (byte)control), (byte)'"', (byte)'\\']);

    public static JsonType TypeOf(ReadOnlySpan<byte> value) => value[0] switch
    {
        (byte)'{' or JsonReference.ObjectMark => JsonType.Object,
        (byte)'[' or JsonReference.ArrayMark => JsonType.Array,
        (byte)'"' or JsonReference.StringMark => JsonType.String,
        (byte)'t' or (byte)'f' => JsonType.Boolean,
        (byte)'n' => JsonType.Null,
        _ => JsonType.Number,
    };

    /// <summary>Returns the type name that JSON.TYPE reports.</summary>
    public static string NameOfType(ReadOnlySpan<byte> value) => TypeOf(value) switch
    {
        JsonType.Object => "object",
        JsonType.Array => "array",
        JsonType.String => "string",
        JsonType.Boolean => "boolean",
        JsonType.Null => "null",
        _ => value.ContainsAny(".e"u8) ? "number" : "integer",
    };

    /// <summary>Appends the compact form of a client's JSON text, and returns its nesting depth.</summary>
    /// <exception cref="JsonRefusalException">The input is not valid JSON, or exceeds a limit.</exception>
    public static int Compact(ReadOnlySpan<byte> input, ByteWriter to, WriteLimit? limit = null)
    {
        if (!Utf8.IsValid(input))
            throw new JsonRefusalException("ERR invalid JSON: the text is not UTF-8");
        int start = to.Length, depth;
        bool mayRepeatNames;
        try
        {
            (depth, mayRepeatNames) = CopyTokens(input, to, limit ?? WriteLimit.OfText);
        }
        catch (JsonException error)
        {
            throw new JsonRefusalException(
                $"ERR invalid JSON at line {error.LineNumber + 1} column {error.BytePositionInLine + 1}: "
                + $"expected a value like 1, \"text\", [1,2] or {{\"name\":true}}");
        }
        if (mayRepeatNames)
        {
            using var tree = new JsonTree(to.Written[start..], new JsonLimits());
            to.Truncate(start);
            WriteWithoutRepeats(tree, JsonTree.Root, to);
        }
        return depth;
    }

    /// <summary>Appends a string with its quotes.</summary>
    public static void Quote(ReadOnlySpan<byte> text, ByteWriter to)
    {
        to.WriteByte((byte)'"');
        Escape(text, to);
        to.WriteByte((byte)'"');
    }

    /// <summary>Appends a string, or any part of it, without quotes.</summary>
    public static void Escape(ReadOnlySpan<byte> text, ByteWriter to)
    {
        for (int at; (at = text.IndexOfAny(Escaped)) >= 0; text = text[(at + 1)..])
        {
            to.Write(text[..at]);
            int letter = "\"\\\b\f\n\r\t"u8.IndexOf(text[at]);
            if (letter >= 0)
                to.Write([(byte)'\\', "\"\\bfnrt"u8[letter]]);
            else
                to.Write([.. "\\u00"u8, "01"u8[text[at] >> 4], "0123456789abcdef"u8[text[at] & 15]]);
        }
        to.Write(text);
    }

    public static byte[] Quote(string text)
    {
        using var quoted = new ByteWriter();
        Quote(Encoding.UTF8.GetBytes(text), quoted);
        return quoted.Written.ToArray();
    }

    /// <summary>Returns the contents of a compact JSON string, without quotes or escapes.</summary>
    public static ReadOnlySpan<byte> Unquote(ReadOnlySpan<byte> quoted)
    {
        if (!quoted.Contains((byte)'\\'))
            return quoted[1..^1];
        var reader = new Utf8JsonReader(quoted);
        reader.Read();
        var text = new byte[quoted.Length];
        return text.AsSpan(0, reader.CopyString(text));
    }

    /// <summary>Appends a comma, unless an array or an object has just been opened.</summary>
    public static void WriteCommaIfNeeded(ByteWriter to)
    {
        if (to.Written[^1] is not ((byte)'[' or (byte)'{'))
            to.WriteByte((byte)',');
    }

    private static (int Depth, bool MayRepeatNames) CopyTokens(
        ReadOnlySpan<byte> input, ByteWriter to, WriteLimit limit)
    {
        var reader = new Utf8JsonReader(input, new JsonReaderOptions { MaxDepth = JsonLimits.DepthMax + 1 });
        Span<int> firstNames = stackalloc int[JsonLimits.DepthMax];
        List<ulong> names = []; // Hashes of the member names in all objects that are still open.
        (int start, int depth, bool mayRepeat, bool isAfterName) = (to.Length, 0, false, false);
        while (reader.Read())
        {
            JsonTokenType token = reader.TokenType;
            if (reader.CurrentDepth > 0 && !isAfterName && token is not (JsonTokenType.EndArray or JsonTokenType.EndObject))
                WriteCommaIfNeeded(to);
            int tokenAt = to.Length;
            CopyToken(ref reader, to);
            isAfterName = token == JsonTokenType.PropertyName;
            if (isAfterName)
            {
                names.Add(StableHash.Hash64(to.Written[tokenAt..]));
                to.WriteByte((byte)':');
            }
            else if (token is JsonTokenType.StartArray or JsonTokenType.StartObject)
            {
                depth = reader.CurrentDepth < JsonLimits.DepthMax ? Math.Max(depth, reader.CurrentDepth + 1) : throw JsonLimits.TooDeep;
                firstNames[reader.CurrentDepth] = names.Count;
            }
            else if (token == JsonTokenType.EndObject)
            {
                mayRepeat |= HasRepeats(CollectionsMarshal.AsSpan(names)[firstNames[reader.CurrentDepth]..]);
                CollectionsMarshal.SetCount(names, firstNames[reader.CurrentDepth]);
            }
            limit.Check(to.Length - start);
        }
        return (depth, mayRepeat);
    }

    private static void CopyToken(ref Utf8JsonReader reader, ByteWriter to)
    {
        ReadOnlySpan<byte> token = reader.ValueSpan;
        if (reader.TokenType == JsonTokenType.Number)
        {
            JsonNumber.Compact(token, to);
        }
        else if (reader.TokenType is not (JsonTokenType.String or JsonTokenType.PropertyName))
        {
            to.Write(token);
        }
        else if (!reader.ValueIsEscaped)
        {
            Quote(token, to);
        }
        else
        {
            using var text = new ByteWriter(token.Length);
            try
            {
                text.Advance(reader.CopyString(text.GetSpan(token.Length)));
            }
            catch (InvalidOperationException)
            {
                throw new JsonRefusalException(
                    $"ERR invalid JSON at byte {reader.TokenStartIndex + 1}: "
                        + "the string contains an unpaired surrogate");
            }
            Quote(text.Written, to);
        }
    }

    private static bool HasRepeats(Span<ulong> hashes)
    {
        hashes.Sort();
        for (int i = 1; i < hashes.Length; i++)
        {
            if (hashes[i] == hashes[i - 1])
                return true;
        }
        return false;
    }

    /// <summary>
    /// Writes a value without duplicate member names. A duplicated name keeps its first position and its last value.
    /// </summary>
    private static void WriteWithoutRepeats(JsonTree tree, int value, ByteWriter to)
    {
        ReadOnlySpan<byte> text = tree.Text(value);
        if (tree.SubtreeEnd(value) == value + 1)
        {
            to.Write(text);
            return;
        }
        OrderedDictionary<string, int>? members = tree.TypeOf(value) == JsonType.Object ? tree.MembersByName(value) : null;
        to.WriteByte(text[0]);
        foreach (int child in members?.Values ?? (IEnumerable<int>)tree.ListChildren(value))
        {
            WriteCommaIfNeeded(to);
            to.Write(tree.NameWithColon(child));
            WriteWithoutRepeats(tree, child, to);
        }
        to.WriteByte(text[^1]);
    }
}
