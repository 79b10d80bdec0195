using Torc.Commands.TimeSeries.Samples;

namespace Torc.Commands.TimeSeries.Dumps;

/// <summary>Collects samples in one of RedisTimeSeries's chunk formats.</summary>
internal interface IChunkEncoder
{
    /// <summary>The next sample might not fit.</summary>
    bool IsFull { get; }

    void Append(Sample sample);

    /// <summary>Writes the chunk's module items, and starts an empty chunk.</summary>
    void Flush(ByteWriter to);
}
