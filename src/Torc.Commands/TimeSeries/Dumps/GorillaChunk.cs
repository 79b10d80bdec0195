using System.Numerics;
using Torc.Commands.Dumps;
using Torc.Commands.TimeSeries.Samples;

namespace Torc.Commands.TimeSeries.Dumps;

/// <summary>
/// A compressed chunk of RedisTimeSeries, which is a variant of Gorilla (Pelkonen et al. 2015). A step is the time
/// between two samples, and a window is the bits between the leading and the trailing zeros of an XOR:
/// <code>
///  chunk   size of the data | sample count | bits used | first value | first time | the encoder's state | data
///  state   last time | last step | last value | leading zeros | trailing zeros
///  data    a time and a value for each sample after the first
///  time    n 1-bits, and a 0-bit unless n is 6 | the change of the step, signed, in StepWidths[n] bits
///  value   0: unchanged   1 0: the XOR with the last value, in the last window
///          1 1 | leading zeros, 5 bits | width - 1, 6 bits | the XOR, in this new window
/// </code>
/// Redis continues the last chunk from the encoder's state, so that state has to be exact.
/// </summary>
internal sealed class GorillaChunk(int chunkBytes) : IChunkEncoder
{
    private const int PrefixBitsMax = 6, LeadingBits = 5, WidthBits = 6, StateItems = 5;
    private const int SampleBitsMin = 2, SampleBitsMax = PrefixBitsMax + 64 + 2 + LeadingBits + WidthBits + 64;

    /// <summary>A chunk starts with this many leading and trailing zeros, which is an empty window.</summary>
    private const int InitialZeros = 32;

    private readonly BitStream _bits = new(new byte[chunkBytes]);
    private Sample _first, _last;
    private long _count, _step;
    private int _leading = InitialZeros, _trailing = InitialZeros;

    public bool IsFull => _bits.BitsLeft < SampleBitsMax;

    private static ReadOnlySpan<byte> StepWidths => [0, 5, 8, 11, 15, 32, 64];

    /// <summary>
    /// The maximum number of samples to accept from the rest of a dump. A sample can take only two bits, and LZF can
    /// compress that by another factor of 88, so without a limit a small payload could block a shard for seconds. The
    /// limit is what the payload could hold without LZF, plus what its decompression budget could hold as plain
    /// samples. It is at most one sample per byte of that budget, because a stored sample takes at least a byte.
    /// </summary>
    public static long SamplesMaxOf(in DumpReader dump) => Math.Min(
        dump.ExpandedBytesMax,
        (dump.Remaining * 8L / SampleBitsMin) + (dump.ExpandedBytesMax / PlainChunk.SampleBytes));

    public static bool TryRead(ref DumpReader dump, SeriesBuilder series, ref long samplesLeft)
    {
        dump.SkipItems(1);
        long count = dump.ReadBoundedItem(), usedBits = dump.ReadBoundedItem();
        if (count > samplesLeft)
        {
            dump.FailAsTooLong();
            return false;
        }
        samplesLeft -= count;
        ulong value = dump.ReadNumberItem();
        long time = dump.ReadBoundedItem(), step = 0;
        dump.SkipItems(StateItems);
        var bits = new BitStream(dump.ReadTextItem());
        int width = 0, trailing = InitialZeros;
        for (long read = 0; read < count; read++)
        {
            if (read > 0)
            {
                step += ReadStepChange(bits);
                time += step;
                value ^= ReadValueChange(bits, ref width, ref trailing);
            }
            var sample = new Sample(time, BitConverter.UInt64BitsToDouble(value));
            if (bits.BitsLeft < 0 || bits.Position > usedBits || trailing < 0 || !series.TryAppend(sample))
                return false;
        }
        return true;
    }

    public void Append(Sample sample)
    {
        if (_count++ == 0)
        {
            _first = sample;
        }
        else
        {
            WriteStepChange(sample.Time - _last.Time - _step);
            WriteValueChange((ulong)(BitsOf(sample) ^ BitsOf(_last)));
            _step = sample.Time - _last.Time;
        }
        _last = sample;
    }

    public void Flush(ByteWriter to)
    {
        to.WriteNumberItems(_bits.Bytes.Length, _count, _bits.Position, BitsOf(_first), _first.Time);
        to.WriteNumberItems(_last.Time, _step, BitsOf(_last), _leading, _trailing);
        to.WriteTextItem(_bits.Bytes);
        _bits.Clear();
        _count = 0;
        _step = 0;
        _leading = InitialZeros;
        _trailing = InitialZeros;
    }

    private static long BitsOf(Sample sample) => BitConverter.DoubleToInt64Bits(sample.Value);

    private static long SignExtend(long field, int width) => width == 0 ? 0 : field << (64 - width) >> (64 - width);

    private static long ReadStepChange(BitStream bits)
    {
        int prefix = 0;
        while (prefix < PrefixBitsMax && bits.Read(1) == 1)
            prefix++;
        return SignExtend((long)bits.Read(StepWidths[prefix]), StepWidths[prefix]);
    }

    private static ulong ReadValueChange(BitStream bits, ref int width, ref int trailing)
    {
        if (bits.Read(1) == 0)
            return 0;
        if (bits.Read(1) == 1)
        {
            int leading = (int)bits.Read(LeadingBits);
            width = (int)bits.Read(WidthBits) + 1;
            trailing = 64 - leading - width;
        }
        return bits.Read(width) << trailing;
    }

    private void WriteStepChange(long change)
    {
        int prefix = 0;
        while (SignExtend(change, StepWidths[prefix]) != change)
            prefix++;
        _bits.Write((1UL << prefix) - 1, Math.Min(prefix + 1, PrefixBitsMax));
        _bits.Write((ulong)change, StepWidths[prefix]);
    }

    private void WriteValueChange(ulong change)
    {
        _bits.Write(change == 0 ? 0UL : 1UL, 1);
        if (change == 0)
            return;
        int leading = Math.Min(BitOperations.LeadingZeroCount(change), (1 << LeadingBits) - 1);
        int trailing = BitOperations.TrailingZeroCount(change);
        int wastedBits = leading - _leading + trailing - _trailing;
        bool keepsWindow = leading >= _leading && trailing >= _trailing && wastedBits < LeadingBits + WidthBits;
        _bits.Write(keepsWindow ? 0UL : 1UL, 1);
        if (!keepsWindow)
        {
            _leading = leading;
            _trailing = trailing;
            _bits.Write((ulong)leading, LeadingBits);
            _bits.Write((ulong)(64 - leading - trailing - 1), WidthBits);
        }
        _bits.Write(change >> _trailing, 64 - _leading - _trailing);
    }
}
