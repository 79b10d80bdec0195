using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Connection;

/// <summary>
/// Validates client names. They must be printable and have no spaces, so that programs can parse CLIENT LIST.
/// </summary>
internal static class ClientNames
{
    /// <summary>Limits names, so that clients cannot exhaust memory through a huge CLIENT LIST reply.</summary>
    public const int NameBytesMax = 1024;

    public static bool TrySet(in SessionContext context, ReadOnlySpan<byte> name)
    {
        if (!IsPrintable(name))
        {
            context.Reply.Error("ERR Client names cannot contain spaces, newlines or special characters."u8);
            return false;
        }
        if (name.Length > NameBytesMax)
        {
            context.Reply.LimitError($"ERR Client names are limited to {NameBytesMax} bytes");
            return false;
        }
        context.Session.Name = name.Text();
        return true;
    }

    public static bool IsPrintable(ReadOnlySpan<byte> name) => !name.ContainsAnyExceptInRange((byte)'!', (byte)'~');
}
