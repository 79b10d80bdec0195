using System.Numerics;

namespace Torc.Commands.TimeSeries.Samples;

/// <summary>
/// A compressed run of a series' samples, in time order. Numbers are varints, and signed numbers are zigzag-encoded.
/// <code>
///  block            count | first time | last time - first time | decimals u8: 0 to 9, or 255 for XOR | samples
///  decimal sample   2 × zigzag(delta of value × 10^decimals), plus 1 if a step follows | step
///  XOR sample       u8: 9 × trailing zero bytes + significant bytes, plus 128 if a step follows
///                   | the significant bytes of (value XOR previous value) | step
///  step             ms since the previous sample. If omitted, it repeats the previous step, which starts at 0
/// </code>
/// Devices usually report decimal numbers, whose floating-point bits look random, so Gorilla's XOR encoding (Pelkonen
/// et al. 2015) saves little on them. Scaled to integers, they have small deltas. A block uses the decimal encoding
/// only if all its values round-trip bit for bit.
/// </summary>
internal readonly ref struct SampleBlock
{
    /// <summary>Appends fill a block up to this many samples.</summary>
    public const int SamplesUsual = 128;

    /// <summary>Out-of-order samples may grow a block up to this size before it is split.</summary>
    public const int SamplesMax = 192;

    private const byte InBits = 255, HasStep = 128;
    private const int Lengths = sizeof(double) + 1;
    private const double WholeMax = 1L << 52;

    private readonly ReadOnlySpan<byte> _rest;

    public SampleBlock(ReadOnlySpan<byte> element)
    {
        var from = new ByteReader(element);
        Count = (int)Math.Min(Varint.Read(ref from), int.MaxValue);
        First = (long)Varint.Read(ref from);
        Last = First + (long)Varint.Read(ref from);
        _rest = from.TakeRest();
    }

    public int Count { get; }

    public long First { get; }

    public long Last { get; }

    private static ReadOnlySpan<double> Powers => [1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9];

    /// <param name="samples">At least one sample, sorted by time.</param>
    public static void Write(ReadOnlySpan<Sample> samples, ByteWriter to)
    {
        byte decimals = DecimalsOf(samples);
        Varint.Write(to, (ulong)samples.Length);
        Varint.Write(to, (ulong)samples[0].Time);
        Varint.Write(to, (ulong)(samples[^1].Time - samples[0].Time));
        to.WriteByte(decimals);
        long time = samples[0].Time, step = 0, before = 0;
        foreach (Sample sample in samples)
        {
            bool hasStep = sample.Time - time != step;
            long number = decimals == InBits ? BitConverter.DoubleToInt64Bits(sample.Value) : WholeOf(sample.Value, decimals), change = number - before;
            if (decimals == InBits)
                WriteBits((ulong)(number ^ before), hasStep, to);
            else
                Varint.Write(to, (ulong)((change << 1) ^ (change >> 63)) << 1 | (hasStep ? 1UL : 0UL));
            (step, time, before) = (sample.Time - time, sample.Time, number);
            if (hasStep)
                Varint.Write(to, (ulong)step);
        }
    }

    /// <summary>Decodes the samples and appends them to a list. Returns false if the block is malformed.</summary>
    public bool TryRead(List<Sample> to)
    {
        var from = new ByteReader(_rest);
        byte decimals = from.ReadByte();
        if (Count is < 1 or > SamplesMax || (decimals != InBits && decimals >= Powers.Length))
            return false;
        long time = First, step = 0, number = 0;
        for (int read = 0; read < Count; read++)
        {
            ulong mark = decimals == InBits ? from.ReadByte() : Varint.Read(ref from);
            number = decimals == InBits ? number ^ ReadBits((int)mark & ~HasStep, ref from) : number + ((long)(mark >> 2) ^ -(long)(mark >> 1 & 1));
            if ((mark & (decimals == InBits ? HasStep : 1UL)) != 0)
                step = (long)Varint.Read(ref from);
            time += step;
            if (time < 0 || (step == 0) != (read == 0))
                return false;
            to.Add(new Sample(time, decimals == InBits ? BitConverter.Int64BitsToDouble(number) : number / Powers[decimals]));
        }
        return from.Complete && time == Last;
    }

    private static long WholeOf(double value, int decimals) => (long)Math.Round(value * Powers[decimals]);

    private static byte DecimalsOf(ReadOnlySpan<Sample> samples)
    {
        int decimals = 0;
        for (int place = 0; place < samples.Length && decimals < Powers.Length;)
        {
            double value = samples[place].Value;
            bool comesBack = Math.Abs(value * Powers[decimals]) < WholeMax
                && BitConverter.DoubleToInt64Bits(WholeOf(value, decimals) / Powers[decimals])
                == BitConverter.DoubleToInt64Bits(value);
            (place, decimals) = comesBack ? (place + 1, decimals) : (0, decimals + 1);
        }
        return decimals < Powers.Length ? (byte)decimals : InBits;
    }

    private static void WriteBits(ulong differing, bool hasStep, ByteWriter to)
    {
        int zeros = differing == 0 ? 0 : BitOperations.TrailingZeroCount(differing) / 8,
            length = sizeof(ulong) - zeros - (BitOperations.LeadingZeroCount(differing) / 8);
        to.WriteByte((byte)((hasStep ? HasStep : 0) + (zeros * Lengths) + length));
        for (int place = zeros; place < zeros + length; place++)
            to.WriteByte((byte)(differing >> (8 * place)));
    }

    private static long ReadBits(int mark, ref ByteReader from)
    {
        long differing = 0;
        for (int place = mark / Lengths, left = mark % Lengths; left > 0; left--)
            differing |= (long)from.ReadByte() << (8 * place++);
        return differing;
    }
}
