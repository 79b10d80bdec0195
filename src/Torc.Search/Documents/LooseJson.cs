using System.Text.Json;
using Torc.Base;
using Torc.Search.Json;

namespace Torc.Search.Documents;

/// <summary>Helpers for reading JSON that may be malformed, because an indexed string key can hold any bytes.</summary>
internal static class LooseJson
{
    public const int DepthMax = JsonLimits.ReadDepthMax;

    public static readonly JsonReaderOptions Options = new() { MaxDepth = DepthMax };

    /// <summary>Whether the text is one JSON object or array.</summary>
    public static bool IsDocument(ReadOnlySpan<byte> text)
    {
        // This check rejects most non-JSON strings without the cost of an exception.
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

    /// <summary>
    /// Appends the reader's current string token, unescaped. Returns false if it is not valid Unicode.
    /// </summary>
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
