using System.Buffers.Binary;
using Torc.Commands.Dumps;
using Torc.Commands.TimeSeries.Samples;

namespace Torc.Commands.TimeSeries.Dumps;

/// <summary>
/// An uncompressed chunk of RedisTimeSeries:
/// <code>
///  first time | sample count | size of the data | data: time u64 and value f64 of each sample, then unused bytes
/// </code>
/// </summary>
internal sealed class PlainChunk(int chunkBytes) : IChunkEncoder
{
    public const int SampleBytes = sizeof(long) + sizeof(double);

    private readonly byte[] _data = new byte[chunkBytes];
    private int _count;

    public bool IsFull => _count == _data.Length / SampleBytes;

    public static bool TryRead(ref DumpReader dump, SeriesBuilder series)
    {
        dump.SkipItems(1);
        long count = dump.ReadBoundedItem();
        dump.SkipItems(1);
        var data = new ByteReader(dump.ReadTextItem());
        bool isValid = count <= data.Remaining / SampleBytes;
        for (; isValid && count > 0; count--)
            isValid = series.TryAppend(new Sample(data.ReadInt64(), BitConverter.Int64BitsToDouble(data.ReadInt64())));
        return isValid;
    }

    public void Append(Sample sample)
    {
        Span<byte> bytes = _data.AsSpan(_count++ * SampleBytes);
        BinaryPrimitives.WriteInt64LittleEndian(bytes, sample.Time);
        BinaryPrimitives.WriteDoubleLittleEndian(bytes[sizeof(long)..], sample.Value);
    }

    public void Flush(ByteWriter to)
    {
        to.WriteNumberItems(BinaryPrimitives.ReadInt64LittleEndian(_data), _count, _data.Length);
        to.WriteTextItem(_data);
        Array.Clear(_data);
        _count = 0;
    }
}
