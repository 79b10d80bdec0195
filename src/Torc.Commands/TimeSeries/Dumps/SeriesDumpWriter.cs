using Torc.Commands.Dumps;
using Torc.Commands.TimeSeries.Samples;
using Torc.Core.Rows;

namespace Torc.Commands.TimeSeries.Dumps;

/// <summary>Writes a stored series in <see cref="SeriesEncoding"/>.</summary>
internal static class SeriesDumpWriter
{
    /// <summary>The range of CHUNK_SIZE in Redis. A series from an old version may have any size.</summary>
    private const int ChunkBytesMin = 48, ChunkBytesMax = 1 << 20;

    /// <summary>Prefers the older version, which RedisTimeSeries 1.8 can load.</summary>
    public static int VersionFor(SeriesSettings settings) => settings is { IgnoreMaxTimeDiffMs: 0, IgnoreMaxValueDiff: 0 }
        ? SeriesEncoding.WithoutResetFlag
        : SeriesEncoding.WithIgnore;

    /// <summary>Returns false, and writes nothing, if the chunks would be longer than the limit.</summary>
    public static bool TryWrite(ByteWriter to, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int bytesMax)
    {
        using var row = new SeriesRow(new ElementReader(RowKind.Series, value, 0));
        SeriesSettings settings = row.Head.Settings;
        int chunkBytes = Math.Clamp(settings.ChunkBytes, ChunkBytesMin, ChunkBytesMax) / sizeof(ulong) * sizeof(ulong);
        if (settings.IsUncompressed && row.CountFrom(0, out _) > bytesMax / PlainChunk.SampleBytes)
            return false;
        using var chunks = new ByteWriter();
        IChunkEncoder encoder = settings.IsUncompressed ? new PlainChunk(chunkBytes) : new GorillaChunk(chunkBytes);
        if (!TryWriteChunks(chunks, value, encoder, bytesMax, out int count))
            return false;
        WriteHeader(to, key, value, row, chunkBytes);
        to.WriteNumberItems(count);
        to.Write(chunks.Written);
        return true;
    }

    private static void WriteHeader(
        ByteWriter to, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, scoped in SeriesRow row, int chunkBytes)
    {
        SeriesSettings settings = row.Head.Settings;
        var links = SeriesLinks.Of(key, row.Head.Links);
        int options = settings.IsUncompressed ? SeriesEncoding.UncompressedOption : SeriesEncoding.CompressedOption;
        Sample newest = row.Newest ?? default;
        to.WriteTextItem(key);
        to.WriteNumberItems(settings.RetentionMs, chunkBytes, options, newest.Time);
        to.WriteDoubleItems(newest.Value);
        to.WriteNumberItems(row.CountFrom(0, out _), Array.LastIndexOf(SeriesEncoding.Policies, settings.Policy));
        to.WriteNumberItems(links.Source is null ? 0 : 1);
        if (links.Source is not null)
            to.WriteTextItem(links.Source);
        if (VersionFor(settings) >= SeriesEncoding.WithIgnore)
        {
            to.WriteNumberItems(settings.IgnoreMaxTimeDiffMs);
            to.WriteDoubleItems(settings.IgnoreMaxValueDiff);
        }
        WriteLabels(to, Labels.ToList(row.Head.Labels));
        to.WriteNumberItems(links.Rules.Count);
        foreach (RollUpRule rule in links.Rules)
        {
            (Aggregator kind, long bucketMs, long alignment) = rule.Aggregation;
            to.WriteTextItem(rule.Target);
            to.WriteNumberItems(bucketMs, alignment, Array.IndexOf(SeriesEncoding.Aggregators, kind));
            new OpenBucket(row, value, rule.Aggregation).Write(to);
        }
    }

    private static void WriteLabels(ByteWriter to, List<(byte[] Name, byte[] Value)> labels)
    {
        to.WriteNumberItems(labels.Count);
        foreach ((byte[] name, byte[] value) in labels)
        {
            to.WriteTextItem(name);
            to.WriteTextItem(value);
        }
    }

    /// <summary>A series without samples gets one empty chunk, because Redis appends to the last chunk.</summary>
    private static bool TryWriteChunks(
        ByteWriter to, ReadOnlySpan<byte> value, IChunkEncoder chunk, int bytesMax, out int count)
    {
        count = 1;
        for (var samples = new SampleScan(value); samples.MoveNext(); chunk.Append(samples.Current))
        {
            if (!chunk.IsFull)
                continue;
            chunk.Flush(to);
            count++;
            if (to.Length > bytesMax)
                return false;
        }
        chunk.Flush(to);
        return to.Length <= bytesMax;
    }
}
