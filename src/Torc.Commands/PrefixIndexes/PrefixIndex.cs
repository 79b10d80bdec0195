using Torc.Core.Rows;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Commands.PrefixIndexes;

/// <summary>
/// An in-memory index of a shard's keys that have a given prefix, with a fingerprint of each key to detect changes. One
/// scan over the rows builds it, and it tracks every write from the start of that scan.
/// </summary>
internal sealed class PrefixIndex(Shard shard, byte keyspace, PrefixIndexScope scope)
{
    private readonly PrefixIndexPartition?[] _partitions = new PrefixIndexPartition?[(shard.ClusterPartitionCount + shard.ShardCount - 1) / shard.ShardCount];
    private PendingIo? _build;

    public byte Keyspace => keyspace;

    public PrefixIndexScope Scope => scope;

    public long LastUsedMicros { get; set; }

    /// <summary>The error that explains why the index was abandoned, or null while it is maintained.</summary>
    public string? AbandonReason { get; private set; }

    public long Keys => _partitions.Sum(static partitionIndex => (long)(partitionIndex?.Count ?? 0));

    private IEnumerable<ushort> Partitions => shard.Node.AllPartitions.Where(partition => shard.OwnsPartition(partition));

    /// <summary>The index of one of this shard's partitions, created on first use.</summary>
    public PrefixIndexPartition this[ushort partition] => _partitions[partition / shard.ShardCount] ??=
        new PrefixIndexPartition(shard.Node.Actor.Value, scope.HasHistory);

    /// <summary>Starts a background scan if some partition is not ready and no scan is running.</summary>
    public void Build()
    {
        for (int partition = shard.Index;
            partition < shard.ClusterPartitionCount && AbandonReason is null && _build is not { IsOver: false };
            partition += shard.ShardCount)
        {
            if (!this[(ushort)partition].IsReady)
                _build = new BuildScan(shard, this).Start();
        }
    }

    public void Abandon(string reason)
    {
        AbandonReason = reason;
        Array.Clear(_partitions);
    }

    /// <summary>
    /// Indexes the current row of a key that has the prefix, or defers the key if that needs a disk read.
    /// </summary>
    public void Update(ushort partition, ReadOnlySpan<byte> key, scoped in RowView row)
    {
        if (!MayNeedDisk(row))
            SetEntry(partition, key, row);
        else if (!row.IsLoaded || !PagedReader.TryReadNow(shard, key, row, VisitorFor(partition)))
            Defer(partition, key);
    }

    /// <summary>Queues a key whose row cannot be read now, so that the background scan loads it.</summary>
    public void Defer(ushort partition, ReadOnlySpan<byte> key)
    {
        this[partition].DeferredKeys.Enqueue(key.ToArray());
        Build();
    }

    private bool MayNeedDisk(scoped in RowView row) =>
        scope.HasPayloads && scope.Includes(row.Kind) && (!row.IsLoaded || PagedReader.IsPaged(row));

    /// <summary>
    /// Indexes a row that the scan has found. A scan callback must not reenter the store, so rows that may need the
    /// disk are deferred.
    /// </summary>
    private void OnScanned(ushort partition, ReadOnlySpan<byte> key, scoped in RowView row)
    {
        if (MayNeedDisk(row))
            Defer(partition, key);
        else
            SetEntry(partition, key, row);
    }

    private RowVisit VisitorFor(ushort partition) =>
        (ReadOnlySpan<byte> key, in RowView row) => SetEntry(partition, key, row);

    private void SetEntry(ushort partition, ReadOnlySpan<byte> key, scoped in RowView row)
    {
        if (row.Kind == RowKind.None || row.LacksValue || !scope.Includes(row.Kind))
        {
            this[partition].Set(key, 0, 0, default);
            return;
        }
        ReadOnlySpan<byte> payload = scope.PayloadOf(row);
        long expiryMs = row.ExpiryMs == 0 ? long.MaxValue : row.ExpiryMs;
        this[partition].Set(key, scope.FingerprintOf(key, row, payload), expiryMs, payload);
    }

    private sealed class BuildScan(Shard shard, PrefixIndex index) : PendingIo(shard.For.Chunks)
    {
        private PagedReader Pages => field ??= new PagedReader(shard);

        protected override IEnumerable<PendingIoWait> Run() => index.Partitions.SelectMany(BuildPartition).TakeWhile(_ => index.AbandonReason is null);

        private IEnumerable<PendingIoWait> BuildPartition(ushort partition)
        {
            PrefixIndexPartition partitionIndex = index[partition];
            while (!partitionIndex.IsBuilt)
            {
                int resets = partitionIndex.ResetCount;
                var walk = new RowWalk(shard, index.Keyspace, partition, key => key.StartsWith(index.Scope.Prefix),
                    (ReadOnlySpan<byte> key, in RowView row) => index.OnScanned(partition, key, row));
                while (!walk.IsFinished && shard.Store.Counts(index.Keyspace, partition).Records > 0)
                {
                    yield return walk.Step(CompletedRead) ?? PendingIoWait.Yield;
                    walk.RepeatIfDamaged();
                }
                partitionIndex.IsBuilt = partitionIndex.ResetCount == resets;
            }
            while (partitionIndex.DeferredKeys.TryPeek(out byte[]? key))
            {
                PagedRead read = Load(partition, key);
                if (read.Error is { } error)
                {
                    partitionIndex.Failure = (error, shard.Now.MonotonicMicros);
                    yield break; // the next query starts another attempt
                }
                yield return read.Wait ?? PendingIoWait.Yield;
            }
        }

        /// <summary>Indexes the first deferred key, if its row can be read now.</summary>
        private PagedRead Load(ushort partition, byte[] name)
        {
            var key = new RecordKey(index.Keyspace, partition, name);
            FindOutcome found = shard.Rows.Read(key, CompletedRead, shard.Outbox, out RowView row, out ColdRead? cold);
            if (found == FindOutcome.Cold)
                return new PagedRead(new PendingIoWait(cold), null);
            if (found == FindOutcome.Damaged)
            {
                shard.OnDamagedRecord(partition);
                if (shard.IsInSync(partition)) // the only replica
                    return new PagedRead(null, PageFaults.DamagedError(PagedReader.Describe(name)));
            }
            if (!row.IsLoaded && index.Scope.Includes(row.Kind))
            {
                shard.Chunks.Load(key);
                return new PagedRead(PendingIoWait.NextTickOrLogWrite, null);
            }
            PagedRead read = Pages.Read(key, row, index.VisitorFor(partition));
            if (read is { Wait: null, Error: null })
            {
                index[partition].DeferredKeys.Dequeue();
                index[partition].Failure = null;
            }
            return read;
        }
    }
}
