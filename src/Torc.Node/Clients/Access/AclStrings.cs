using System.Buffers;
using System.Text;

namespace Torc.Node.Clients.Access;

/// <summary>
/// Converts ACL user names, rules and patterns, which may contain any bytes as in Redis, to and from strings with one
/// character per byte.
/// </summary>
internal static class AclStrings
{
    private static readonly SearchValues<char> Spaces = SearchValues.Create(" \t\n\v\f\r\0");

    public static string Of(ReadOnlySpan<byte> bytes) => Encoding.Latin1.GetString(bytes);

    public static byte[] Bytes(string name) => Encoding.Latin1.GetBytes(name);

    /// <summary>
    /// Converts Unicode text, such as a name from a certificate or an HTTP header, by way of its UTF-8 bytes.
    /// </summary>
    public static string OfText(string text) => Of(Encoding.UTF8.GetBytes(text));

    /// <summary>Whether the name contains whitespace or NUL, and so cannot be written to an ACL file.</summary>
    public static bool HasSpace(ReadOnlySpan<char> name) => name.ContainsAny(Spaces);
}
