using System.Buffers.Text;
using System.Globalization;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Contracts;

/// <summary>
/// Reads and writes the numeric arguments of internal commands. Torc builds these itself, so a malformed number is a
/// bug.
/// </summary>
internal static class NumberArgument
{
    public static ulong At(CommandBuffer arguments, int index)
    {
        bool isNumber = Utf8Parser.TryParse(arguments[index], out ulong value, out _);
        Check.That(isNumber);
        return value;
    }

    public static void Add(CommandBuffer arguments, ulong value)
    {
        Span<byte> text = stackalloc byte[20]; // the digits of ulong.MaxValue
        bool fits = value.TryFormat(text, out int length, default, CultureInfo.InvariantCulture);
        Check.That(fits);
        arguments.Add(text[..length]);
    }
}
