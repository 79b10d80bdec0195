using Torc.Core.Cells;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Commands.PrefixIndexes;

/// <summary>
/// An in-memory index of a shard's keys that have a given prefix, with a fingerprint of each key to detect changes. One
/// scan over the rows builds it, and it tracks every write from the start of that scan.
/// </summary>
internal sealed class PrefixIndex(Shard shard, byte keyspace, PrefixIndexScope subject)
{
    private readonly PrefixIndexPartition?[] _parts = new PrefixIndexPartition?[(shard.ClusterPartitionCount + shard.ShardCount - 1) / shard.ShardCount];
    private PendingIo? _build;

    public byte Keyspace => keyspace;

    public PrefixIndexScope Subject => subject;

    public long UsedMicros { get; set; }

    /// <summary>The error that explains why the index was abandoned, or null while it is maintained.</summary>
    public string? GivenUp { get; private set; }

    public long Keys => _parts.Sum(static part => (long)(part?.Count ?? 0));

    private IEnumerable<ushort> Partitions => shard.Node.AllPartitions.Where(partition => shard.IsHere(partition));

    /// <summary>The index of one of this shard's partitions, created on first use.</summary>
    public PrefixIndexPartition this[ushort partition] => _parts[partition / shard.ShardCount] ??=
        new PrefixIndexPartition(shard.Node.Actor.Value, subject.HasHistory);

    /// <summary>Starts a background scan if some partition is not ready and no scan is running.</summary>
    public void Build()
    {
        for (int partition = shard.Index;
            partition < shard.ClusterPartitionCount && GivenUp is null && _build is not { IsOver: false };
            partition += shard.ShardCount)
        {
            if (!this[(ushort)partition].IsReady)
                _build = new Walk(shard, this).Start();
        }
    }

    public void GiveUp(string why)
    {
        GivenUp = why;
        Array.Clear(_parts);
    }

    /// <summary>
    /// Indexes the current row of a key that has the prefix, or defers the key if that needs a disk read.
    /// </summary>
    public void Take(ushort partition, ReadOnlySpan<byte> key, scoped in RowView row)
    {
        if (!MayNeedDisk(row))
            Enter(partition, key, row);
        else if (!row.IsLoaded || !PagedReader.TryReadNow(shard, key, row, EnterInto(partition)))
            Defer(partition, key);
    }

    /// <summary>Queues a key whose row cannot be read now, so that the background scan loads it.</summary>
    public void Defer(ushort partition, ReadOnlySpan<byte> key)
    {
        this[partition].Unread.Enqueue(key.ToArray());
        Build();
    }

    private bool MayNeedDisk(scoped in RowView row) =>
        subject.HasNotes && subject.Takes(row.Kind) && (!row.IsLoaded || PagedReader.IsPaged(row));

    /// <summary>
    /// Indexes a row that the scan has found. A scan callback must not reenter the store, so rows that may need the
    /// disk are deferred.
    /// </summary>
    private void TakeScanned(ushort partition, ReadOnlySpan<byte> key, scoped in RowView row)
    {
        if (MayNeedDisk(row))
            Defer(partition, key);
        else
            Enter(partition, key, row);
    }

    private RowVisit EnterInto(ushort partition) =>
        (ReadOnlySpan<byte> key, in RowView row) => Enter(partition, key, row);

    private void Enter(ushort partition, ReadOnlySpan<byte> key, scoped in RowView row)
    {
        if (row.Kind == RowKind.None || row.LacksValue || !subject.Takes(row.Kind))
        {
            this[partition].Set(key, 0, 0, default);
            return;
        }
        ReadOnlySpan<byte> note = subject.NoteOf(row);
        long deadlineMs = row.DeadlineMs == 0 ? long.MaxValue : row.DeadlineMs;
        this[partition].Set(key, subject.MarkOf(key, row, note), deadlineMs, note);
    }

    private sealed class Walk(Shard shard, PrefixIndex roster) : PendingIo(shard)
    {
        private PagedReader Pages => field ??= new PagedReader(Shard);

        protected override IEnumerable<PendingIoWait> Run() => roster.Partitions.SelectMany(Complete).TakeWhile(_ => roster.GivenUp is null);

        private IEnumerable<PendingIoWait> Complete(ushort partition)
        {
            PrefixIndexPartition part = roster[partition];
            while (!part.IsBuilt)
            {
                int resets = part.Resets;
                var walk = new RowWalk(Shard, roster.Keyspace, partition, key => key.StartsWith(roster.Subject.Prefix),
                    (ReadOnlySpan<byte> key, in RowView row) => roster.TakeScanned(partition, key, row));
                while (!walk.IsOver && Shard.Store.Counts(roster.Keyspace, partition).Records > 0)
                    yield return walk.Step(Finished) ?? PendingIoWait.ForOthers;
                part.IsBuilt = part.Resets == resets;
            }
            while (part.Unread.TryPeek(out byte[]? key))
            {
                PagedRead read = Load(partition, key);
                if (read.Error is { } error)
                {
                    part.Failure = (error, Shard.Now.MonotonicMicros);
                    yield break; // the next query starts another attempt
                }
                yield return read.Wait ?? PendingIoWait.ForOthers;
            }
        }

        /// <summary>Indexes the first deferred key, if its row can be read now.</summary>
        private PagedRead Load(ushort partition, byte[] name)
        {
            var key = new RecordKey(roster.Keyspace, partition, name);
            FindOutcome found = Shard.Rows.Read(key, Finished, Shard.Outbox, out RowView row, out ColdRead? cold);
            if (found == FindOutcome.Cold)
                return new PagedRead(new PendingIoWait(cold), null);
            if (found == FindOutcome.Damaged)
                Shard.OnDamagedRecord(partition);
            if (!row.IsLoaded && roster.Subject.Takes(row.Kind))
            {
                Shard.Chunks.Load(key);
                return new PagedRead(PendingIoWait.Later, null);
            }
            PagedRead read = Pages.Read(key, row, roster.EnterInto(partition));
            if (read is { Wait: null, Error: null })
            {
                roster[partition].Unread.Dequeue();
                roster[partition].Failure = null;
            }
            return read;
        }
    }
}
