using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Collections;

/// <summary>An inclusive range of indexes, as in LRANGE and ZRANGE. Negative indexes count from the end.</summary>
internal readonly record struct IndexRange(int Start, int Count)
{
    /// <param name="arguments">
    /// The command's arguments. Both indexes must already have been validated as integers.
    /// </param>
    /// <param name="at">The position of the start argument, which the stop argument follows.</param>
    /// <param name="length">The number of elements in the collection.</param>
    public static IndexRange Of(CommandBuffer arguments, int at, int length) =>
        Between(ArgumentText.Integer(arguments[at]), ArgumentText.Integer(arguments[at + 1]), length);

    public static IndexRange Between(long first, long last, int length)
    {
        long start = Math.Max(FromStart(first, length), 0), stop = Math.Min(FromStart(last, length), length - 1);
        return start > stop ? default : new IndexRange((int)start, (int)(stop - start + 1));
    }

    private static long FromStart(long index, int length) => index < 0 ? index + length : index;
}
