using System.Text;
using Torc.Base;
using Torc.Platform.Text;

namespace Torc.Services.Migration;

/// <summary>Shows a key in a message, quoted and shortened.</summary>
internal static class KeyText
{
    private const int BytesMax = 200;

    internal static string Of(byte[] key)
    {
        using var text = new ByteWriter();
        QuotedText.Write(text, key.AsSpan(0, Math.Min(key.Length, BytesMax)));
        return Encoding.UTF8.GetString(text.Written);
    }

    internal static string Of(byte[] key, long database) => $"key {Of(key)} in database {database}";
}
