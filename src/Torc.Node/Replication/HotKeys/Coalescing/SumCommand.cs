using System.Buffers.Binary;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Replication.HotKeys.Coalescing;

/// <summary>
/// The internal command <c>torc.sum key sums</c>, which applies several increments as one write for
/// <see cref="CoalescedWrites"/>, and returns the key's previous value. The sums are three i64 values: the total of the
/// increments, and their lowest and highest running totals. If adding any of these to the value would overflow, nothing
/// changes.
/// </summary>
internal static class SumCommand
{
    public const string Name = "torc.sum";

    /// <summary>Larger increments are not coalesced, so that no sum overflows.</summary>
    private const long IncrementMax = uint.MaxValue;

    public readonly record struct Sums(long Total, long Lowest, long Highest)
    {
        public Sums With(long increment) =>
            new(Total + increment, Math.Min(Lowest, Total + increment), Math.Max(Highest, Total + increment));
    }

    /// <summary>Whether a request is an increment that can be part of a sum.</summary>
    public static bool TryIncrementOf(Request request, out long increment)
    {
        increment = 1;
        if (request.Spec.IncrementSign == 0)
            return false;
        if (request.Arguments.Count > 2 && !ArgumentText.TryInteger(request.Arguments[2], out increment))
            return false;
        bool isSmall = increment is >= -IncrementMax and <= IncrementMax;
        increment *= request.Spec.IncrementSign;
        return isSmall;
    }

    public static long IncrementOf(Request request) => TryIncrementOf(request, out long increment)
        ? increment
        : throw new InvariantException($"{request.Spec.Name} cannot be part of a sum of increments");

    public static void Write(Request to, ReadOnlySpan<byte> key, Sums totals)
    {
        Span<byte> sums = stackalloc byte[3 * sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(sums, totals.Total);
        BinaryPrimitives.WriteInt64LittleEndian(sums[sizeof(long)..], totals.Lowest);
        BinaryPrimitives.WriteInt64LittleEndian(sums[(2 * sizeof(long))..], totals.Highest);
        to.Arguments.Add(to.Spec.NameBytes);
        to.Arguments.Add(key);
        to.Arguments.Add(sums);
    }
}
