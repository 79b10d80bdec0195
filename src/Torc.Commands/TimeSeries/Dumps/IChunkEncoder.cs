using Torc.Commands.TimeSeries.Samples;

namespace Torc.Commands.TimeSeries.Dumps;

/// <summary>Collects samples in one of RedisTimeSeries's chunk formats.</summary>
internal interface IChunkEncoder
{
    /// <summary>Whether the chunk might have no room for another sample.</summary>
    bool IsFull { get; }

    void Append(Sample sample);

    /// <summary>Writes the chunk as RDB module data, and starts an empty chunk.</summary>
    void Flush(ByteWriter to);
}
