using Torc.Commands.PrefixIndexes;
using Torc.Commands.TimeSeries.Samples;
using Torc.Core.Cells;
using Torc.Node.Replication.Chunks;

namespace Torc.Commands.TimeSeries;

/// <summary>
/// Finds series by their labels, or by key prefix for SQL, without reading any rows. Its partial result has the key and
/// labels of each series, as blobs.
/// </summary>
internal sealed class SeriesListJob(bool isOfPrefix) : PrefixIndexJob
{
    private const int SeriesInStep = 20_000;

    private static readonly AllSeries Subject = new();

    private List<LabelFilter> _filters = [];

    public override bool Open()
    {
        _filters = isOfPrefix ? [] : new RangeRequest(Arguments).Filters;
        return TryUse(Subject);
    }

    public override IEnumerable<PendingIoWait> Compute(ByteWriter partial)
    {
        int seen = 0;
        foreach (ushort partition in Partitions)
        {
            PrefixIndexPartition? part;
            while ((part = TryLookAt(partition)) is null)
                yield return ForBuild();
            foreach ((byte[] key, PrefixIndexEntry entry) in part.Present
                .Where(entry => Accepts(entry.Key, entry.Value.Note))
                .OrderBy(static entry => entry.Value.Mark))
            {
                partial.WriteBlob(key);
                partial.WriteBlob(entry.Note);
            }
            if ((seen += part.Count) < SeriesInStep)
                continue;
            seen = 0;
            yield return PendingIoWait.ForOthers;
        }
    }

    private bool Accepts(byte[] key, byte[] labels)
    {
        foreach (LabelFilter filter in _filters)
        {
            if (!filter.Accepts(labels))
                return false;
        }
        return !isOfPrefix || key.AsSpan().StartsWith(Arguments[SeriesReadPlan.PrefixAt]);
    }

    /// <summary>
    /// Indexes every series with its labels. New samples do not count as changes, so the replicas' digests agree during
    /// ingestion.
    /// </summary>
    private sealed class AllSeries : PrefixIndexScope
    {
        public override byte[] Prefix => [];

        public override bool HasNotes => true;

        public override bool Takes(RowKind kind) => kind == SeriesAccess.Kind;

        public override ReadOnlySpan<byte> NoteOf(scoped in RowView row) => SeriesRow.HeadOf(new ElementReader(row, 0)).Labels;
    }
}
