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
    public const int SamplesTarget = 128;

    /// <summary>Out-of-order samples may grow a block up to this size before it is split.</summary>
    public const int SamplesMax = 192;

    private const byte XorEncoded = 255, HasStep = 128;
    /// <summary>An XOR sample has 0 to 8 significant bytes, which makes 9 possible lengths.</summary>
    private const int LengthCodes = sizeof(double) + 1;
    private const double ScaledMax = 1L << 52;

    private readonly ReadOnlySpan<byte> _rest;

    public SampleBlock(ReadOnlySpan<byte> element)
    {
        var from = new ByteReader(element);
        Count = (int)Math.Min(Varint.Read(ref from), int.MaxValue);
        FirstTime = (long)Varint.Read(ref from);
        LastTime = FirstTime + (long)Varint.Read(ref from);
        _rest = from.TakeRest();
    }

    public int Count { get; }

    public long FirstTime { get; }

    public long LastTime { get; }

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
            long number = decimals == XorEncoded ? BitConverter.DoubleToInt64Bits(sample.Value) : ToScaled(sample.Value, decimals), change = number - before;
            if (decimals == XorEncoded)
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
        if (Count is < 1 or > SamplesMax || (decimals != XorEncoded && decimals >= Powers.Length))
            return false;
        long time = FirstTime, step = 0, number = 0;
        for (int read = 0; read < Count; read++)
        {
            ulong header = decimals == XorEncoded ? from.ReadByte() : Varint.Read(ref from);
            number = decimals == XorEncoded ? number ^ ReadBits((int)header & ~HasStep, ref from) : number + ((long)(header >> 2) ^ -(long)(header >> 1 & 1));
            if ((header & (decimals == XorEncoded ? HasStep : 1UL)) != 0)
                step = (long)Varint.Read(ref from);
            time += step;
            if (time < 0 || (step == 0) != (read == 0))
                return false;
            to.Add(new Sample(time, decimals == XorEncoded ? BitConverter.Int64BitsToDouble(number) : number / Powers[decimals]));
        }
        return from.IsFullyRead && time == LastTime;
    }

    private static long ToScaled(double value, int decimals) => (long)Math.Round(value * Powers[decimals]);

    private static byte DecimalsOf(ReadOnlySpan<Sample> samples)
    {
        int decimals = 0;
        for (int index = 0; index < samples.Length && decimals < Powers.Length;)
        {
            double value = samples[index].Value;
            bool roundTrips = Math.Abs(value * Powers[decimals]) < ScaledMax
                && BitConverter.DoubleToInt64Bits(ToScaled(value, decimals) / Powers[decimals])
                == BitConverter.DoubleToInt64Bits(value);
            (index, decimals) = roundTrips ? (index + 1, decimals) : (0, decimals + 1);
        }
        return decimals < Powers.Length ? (byte)decimals : XorEncoded;
    }

    private static void WriteBits(ulong differing, bool hasStep, ByteWriter to)
    {
        int zeros = differing == 0 ? 0 : BitOperations.TrailingZeroCount(differing) / 8,
            length = sizeof(ulong) - zeros - (BitOperations.LeadingZeroCount(differing) / 8);
        to.WriteByte((byte)((hasStep ? HasStep : 0) + (zeros * LengthCodes) + length));
        for (int index = zeros; index < zeros + length; index++)
            to.WriteByte((byte)(differing >> (8 * index)));
    }

    private static long ReadBits(int header, ref ByteReader from)
    {
        long differing = 0;
        for (int index = header / LengthCodes, left = header % LengthCodes; left > 0; left--)
            differing |= (long)from.ReadByte() << (8 * index++);
        return differing;
    }
}
