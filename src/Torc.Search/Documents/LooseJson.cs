using System.Text.Json;
using Torc.Base;
using Torc.Search.Json;

namespace Torc.Search.Documents;

/// <summary>JSON that may be malformed: a plain string can hold anything.</summary>
internal static class LooseJson
{
    public const int DepthMax = JsonLimits.ReadDepthMax;

    public static readonly JsonReaderOptions Options = new() { MaxDepth = DepthMax };

    /// <summary>Whether the text is one JSON object or array.</summary>
    public static bool IsDocument(ReadOnlySpan<byte> text)
    {
        // Most strings that are no JSON are told without the cost of an exception.
        if (text.Trim(" \t\r\n"u8) is not ([(byte)'{', .., (byte)'}'] or [(byte)'[', .., (byte)']']))
            return false;
        try
        {
            var reader = new Utf8JsonReader(text, Options);
            return reader.Read() && reader.TrySkip() && !reader.Read();
        }
        catch (JsonException)
        {
            return false;
        }
    }

    /// <summary>Appends the string that the reader stands on, without its escapes; false when they spell no text.</summary>
    public static bool TryWriteString(ref Utf8JsonReader reader, ByteWriter to)
    {
        if (!reader.ValueIsEscaped)
        {
            to.Write(reader.ValueSpan);
            return true;
        }
        try
        {
            to.Advance(reader.CopyString(to.GetSpan(reader.ValueSpan.Length)));
            return true;
        }
        catch (InvalidOperationException)
        {
            return false;
        }
    }
}
