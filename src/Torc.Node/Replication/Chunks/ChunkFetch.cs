using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.ActiveActive;
using Torc.Node.Replication.Paging;

namespace Torc.Node.Replication.Chunks;

/// <summary>
/// Fetches the chunks of an incoming row that this replica lacks, within the <see cref="Repair.RepairBudget"/>.
/// <see cref="ChunkedRows"/> starts it, and the row's write waits until it ends.
/// </summary>
/// <remarks>
/// A key normally has one fetch at a time, and peers' other messages about the key wait for it too. The exception is an
/// active-active database, which each data center (site) must be able to write on its own. Local writes there do not
/// wait for a fetch from another data center. If they need chunks, they start a second fetch that asks only local
/// replicas.
/// </remarks>
/// <param name="owner">Tracks the chunks that this node stores for the row's key.</param>
/// <param name="chunks">The row's chunks.</param>
/// <param name="trees">The page trees of a paged collection, if they have to be checked for missing nodes.</param>
/// <param name="current">The trees of the row that is being replaced, if they are complete.</param>
internal sealed class ChunkFetch(ChunkOwner owner, ChunkId[] chunks, TreeRoots? trees, TreeRoots? current)
    : PendingIo(owner.Shard)
{
    private const int ChunksPerBatch = 8;

    /// <summary>How long rows are refused after a chunk could not be fetched.</summary>
    private const int RefusalMs = 200;

    /// <summary>
    /// The number of failed fetches of a key's trees after which the missing node is reported to the other replicas. A
    /// report can take one of them out of sync, so a catch-up first gets time to copy the row from an intact replica.
    /// </summary>
    private const int FailuresPerReport = 8;

    /// <summary>
    /// The limit on the total size of the writes that wait for this fetch. Further writes are refused, and the replica
    /// fetches the data that they added later.
    /// </summary>
    private const int WaitingBytesMax = 16 << 20;

    private readonly long _longAfterMicros = owner.Shard.Deadline(ChunkSweep.IntervalMs);
    private long _waitingBytes;
    private bool _hasAll;

    /// <summary>Whether chunks are still missing, so that work waiting for the row need not retry yet.</summary>
    public bool IsTransferring => !IsOver && !_hasAll;

    /// <summary>Whether the fetch has run for longer than the time between two sweeps.</summary>
    public bool IsLong => Shard.Now.MonotonicMicros > _longAfterMicros;

    /// <summary>The key is in an active-active database, and this fetch has had to ask another data center.</summary>
    public bool IsRemote { get; private set; }

    /// <summary>Whether this fetch runs alongside a remote fetch, and asks only replicas in this data center.</summary>
    public bool IsLocalOnly { get; init; }

    private bool IsActiveActive => ActiveActiveRules.AppliesTo(Shard.View.Map!, owner.Key.Keyspace);

    /// <summary>Whether a peer's messages about the key wait for this fetch.</summary>
    public bool DelaysMessagesFrom(ushort sender) => !IsRemote || IsInOtherSite(sender);

    public override bool MayWaitFor(ushort peer) => IsRemote || !IsInOtherSite(peer);

    public override IEnumerable<ushort> SourcesFor(ChunkOwner key)
    {
        ILookup<bool, ushort> byIsRemote = ChunkCall.OtherLiveReplicasOf(key).ToLookup(IsInOtherSite);
        foreach (ushort peer in byIsRemote[false])
            yield return peer;
        if (IsLocalOnly || !byIsRemote.Contains(true))
            yield break;
        IsRemote = true;
        // A local peer may have received the chunks while this fetch was waiting for a data center that is cut off.
        foreach (ushort peer in byIsRemote[true].Concat(byIsRemote[false]))
            yield return peer;
    }

    /// <summary>Counts a write that waits for this fetch. Returns false if too many bytes are waiting already.</summary>
    public bool TryAddWaiter(int bytes)
    {
        bool hasRoom = _waitingBytes < WaitingBytesMax;
        _waitingBytes += bytes;
        return hasRoom;
    }

    protected override IEnumerable<PendingIoWait> Run()
    {
        foreach (ChunkId[] missing in chunks.Distinct().Where(chunk => !owner.Chunks.ContainsKey(chunk)).Chunk(ChunksPerBatch))
        {
            while (!Shard.RepairBudget.HasRoom)
                yield return PendingIoWait.NextTickOrLogWrite;
            Shard.RepairBudget.Take(missing.Sum(static chunk => chunk.Length));
            foreach (PendingIoWait wait in new ChunkSearch(this, owner, missing).Run(storesLocally: true))
                yield return wait;
            if (missing.All(owner.Chunks.ContainsKey))
                continue;
            Refuse(missing.First(chunk => !owner.Chunks.ContainsKey(chunk)), null);
            yield break;
        }
        // Keep-alives stop the peers from deleting these trees during the transfer.
        var fetch = new TreeFetch(this, owner, sendsKeepAlives: true);
        // Skip the subtrees that the current row has, or that were staged (fetched ahead of the write).
        foreach (PendingIoWait wait in trees is null ? [] : fetch.Run(trees, current, owner.Trees.Staged))
            yield return wait;
        if (fetch.Missing is { } node)
        {
            foreach (PendingIoWait wait in ReportIfLost(node))
                yield return wait;
            Refuse(null, trees);
            // Keep the tree nodes that did arrive, so that the next attempt need not fetch them again. That stops
            // the collection of the key's garbage, which a full disk cannot afford.
            owner.Trees.PartialFetchUntilMicros =
                Shard.Store.IsDiskFull ? 0 : Shard.Deadline(ChunkSweep.UnusedGraceMs(Shard));
            // The scrub, a background scan, eventually deletes the tree nodes that no row refers to.
            Shard.Paging.Scrub.Request(owner.Key.Partition);
            yield break;
        }
        if (trees is not null)
        {
            owner.Trees.AddLease(trees, ChunkSweep.UnusedGraceMs(Shard)); // not deleted before the row is written
            owner.Trees.FailedFetches = 0;
            owner.Trees.PartialFetchUntilMicros = 0;
        }
        Array.ForEach([.. chunks.Where(owner.Chunks.ContainsKey)], owner.Retain);
        _hasAll = true;
        owner.OnChunksLoaded();
        // End only when the waiting writes resume, so that no later message overtakes them.
        yield return PendingIoWait.NextTickOrLogWrite;
    }

    private IEnumerable<PendingIoWait> ReportIfLost(ChunkId node) =>
        !IsLocalOnly && Shard.Chunks.SpaceError is null && ++owner.Trees.FailedFetches % FailuresPerReport == 0
            ? ChunkCall.AskEveryPeer(this, owner.Trees, node, ChunkFlags.Lost)
            : [];

    private bool IsInOtherSite(ushort peer) => IsActiveActive && Shard.IsRemote(Shard.View.Map!, peer);

    /// <summary>
    /// Briefly refuses the key's incoming chunked rows, so that each does not repeat the failed fetch.
    /// </summary>
    private void Refuse(ChunkId? missingChunk, TreeRoots? incompleteTrees)
    {
        if (!IsLocalOnly)
            owner.Refusal = new FetchRefusal(Shard.Deadline(RefusalMs), !IsActiveActive, missingChunk, incompleteTrees);
    }
}
