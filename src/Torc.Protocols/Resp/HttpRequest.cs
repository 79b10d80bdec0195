using System.Text;

namespace Torc.Protocols.Resp;

/// <summary>
/// Recognizes an HTTP request by its first or second line. A malicious web page can make a browser send one to a port
/// on the user's machine, with commands in its body, so the connection is closed before the body is read.
/// </summary>
internal static class HttpRequest
{
    private static readonly byte[][] Methods =
    [
        [.. "GET"u8], [.. "HEAD"u8], [.. "PUT"u8], [.. "DELETE"u8], [.. "OPTIONS"u8],
        [.. "PATCH"u8], [.. "TRACE"u8], [.. "CONNECT"u8], [.. "PRI"u8],
    ];

    /// <summary>
    /// Whether a command name is <c>POST</c> or <c>Host:</c>, which are never valid commands. Redis applies the same
    /// check to every command.
    /// </summary>
    internal static bool IsCrossProtocolAttack(ReadOnlySpan<byte> name) => name.Length switch
    {
        4 => Ascii.EqualsIgnoreCase(name, "POST"u8),
        5 => Ascii.EqualsIgnoreCase(name, "HOST:"u8),
        _ => false,
    };

    /// <summary>
    /// Whether an inline command is an HTTP request line: method, target, <c>HTTP/…</c>. This cannot match a valid
    /// command, because no HTTP method is also a command with two arguments.
    /// </summary>
    internal static bool IsRequestLine(CommandBuffer command)
    {
        if (command.Count != 3 || !command[2].StartsWith("HTTP/"u8))
            return false;
        foreach (byte[] method in Methods)
        {
            if (Ascii.EqualsIgnoreCase(command[0], method))
                return true;
        }
        return false;
    }
}
