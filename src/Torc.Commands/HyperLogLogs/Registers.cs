using System.Numerics;

namespace Torc.Commands.HyperLogLogs;

/// <summary>
/// The registers of a HyperLogLog, one byte each. An element's hash selects a register, which records the longest run
/// of zero bits that it has seen. The cardinality is estimated from all registers.
/// </summary>
/// <remarks>
/// The hash is Austin Appleby's MurmurHash64A with Redis's seed. The estimator is from Otmar Ertl, "New cardinality
/// estimation algorithms for HyperLogLog sketches" (arXiv:1702.01284).
/// </remarks>
internal static class Registers
{
    public const int Count = 1 << IndexBits;

    private const int IndexBits = 14;

    /// <summary>
    /// The largest register value: the longest possible run of zero bits, plus the terminating 1 bit.
    /// </summary>
    private const int RunMax = 64 - IndexBits + 1;

    private const ulong Seed = 0xADC83B19;

    /// <summary>The bias correction constant alpha for a large number of registers, 1 / (2 ln 2).</summary>
    private const double Bias = 0.721347520444481703680;

    /// <summary>Adds an element. Returns false if no register changed.</summary>
    public static bool Add(Span<byte> registers, ReadOnlySpan<byte> element)
    {
        ulong hash = MurmurHash.Hash64(element, Seed);
        ref byte register = ref registers[(int)(hash % Count)];
        int run = BitOperations.TrailingZeroCount(hash >> IndexBits | 1UL << (RunMax - 1)) + 1;
        if (run <= register)
            return false;
        register = (byte)run;
        return true;
    }

    /// <summary>Estimates the number of distinct elements.</summary>
    public static long Estimate(ReadOnlySpan<byte> registers)
    {
        Span<int> counts = stackalloc int[byte.MaxValue + 1];
        counts.Clear();
        foreach (byte register in registers)
            counts[register]++;
        double sum = Count * Tau((Count - counts[RunMax]) / (double)Count);
        for (int run = RunMax - 1; run > 0; run--)
            sum = (sum + counts[run]) * 0.5;
        sum += Count * Sigma(counts[0] / (double)Count);
        return (long)Math.Round(Bias * Count * Count / sum, MidpointRounding.AwayFromZero);
    }

    /// <summary>Ertl's sigma function, which corrects for registers that are still zero.</summary>
    private static double Sigma(double fraction)
    {
        if (fraction == 1)
            return double.PositiveInfinity;
        double sum = fraction, before, weight = 1;
        do
        {
            fraction *= fraction;
            before = sum;
            sum += fraction * weight;
            weight += weight;
        }
        while (sum != before);
        return sum;
    }

    /// <summary>Ertl's tau function, which corrects for saturated registers.</summary>
    private static double Tau(double fraction)
    {
        if (fraction is 0 or 1)
            return 0;
        double sum = 1 - fraction, before, weight = 1;
        do
        {
            fraction = Math.Sqrt(fraction);
            before = sum;
            weight *= 0.5;
            sum -= Math.Pow(1 - fraction, 2) * weight;
        }
        while (sum != before);
        return sum / 3;
    }
}
