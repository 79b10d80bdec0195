using Torc.Commands.PrefixIndexes;
using Torc.Commands.TimeSeries.Samples;
using Torc.Core.Rows;
using Torc.Node.Replication.Chunks;

namespace Torc.Commands.TimeSeries;

/// <summary>
/// Finds series by their labels, or by key prefix for SQL, without reading any rows. Its partial result has the key and
/// labels of each series, as blobs.
/// </summary>
internal sealed class SeriesListJob(bool matchesPrefix) : PrefixIndexJob
{
    private const int SeriesPerYield = 20_000;

    private static readonly AllSeries IndexScope = new();

    private List<LabelFilter> _filters = [];

    public override bool Open()
    {
        _filters = matchesPrefix ? [] : new RangeRequest(Arguments).Filters;
        return TryOpenIndex(IndexScope);
    }

    public override IEnumerable<PendingIoWait> Compute(ByteWriter partial)
    {
        int seen = 0;
        foreach (ushort partition in Partitions)
        {
            PrefixIndexPartition? index;
            while ((index = TryGetPartition(partition)) is null)
                yield return WaitForBuild();
            foreach ((byte[] key, PrefixIndexEntry entry) in index.LiveEntries
                .Where(entry => Accepts(entry.Key, entry.Value.Payload))
                .OrderBy(static entry => entry.Value.Fingerprint))
            {
                partial.WriteBlob(key);
                partial.WriteBlob(entry.Payload);
            }
            if ((seen += index.Count) < SeriesPerYield)
                continue;
            seen = 0;
            yield return PendingIoWait.Yield;
        }
    }

    private bool Accepts(byte[] key, byte[] labels)
    {
        foreach (LabelFilter filter in _filters)
        {
            if (!filter.Accepts(labels))
                return false;
        }
        return !matchesPrefix || key.AsSpan().StartsWith(Arguments[SeriesReadPlan.PrefixAt]);
    }

    /// <summary>
    /// Indexes every series with its labels. New samples do not count as changes, so the replicas' digests agree during
    /// ingestion.
    /// </summary>
    private sealed class AllSeries : PrefixIndexScope
    {
        public override byte[] Prefix => [];

        public override bool HasPayloads => true;

        public override bool Includes(RowKind kind) => kind == SeriesAccess.Kind;

        public override ReadOnlySpan<byte> PayloadOf(scoped in RowView row) => SeriesRow.HeadOf(new ElementReader(row, 0)).Labels;
    }
}
