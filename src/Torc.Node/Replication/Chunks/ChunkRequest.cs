using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Shards;
using Torc.Protocols.Resp;
using Torc.Storage;

namespace Torc.Node.Replication.Chunks;

/// <summary>
/// Runs a <see cref="ChunkCommand"/> for <see cref="RequestDispatcher"/>: gets or stores a chunk of a large value, or a
/// tree node if the value is paged (stored as trees that load on demand). It neither reads the key's row nor waits
/// behind the key's other requests, because chunks are immutable and are stored before the row that refers to them. The
/// <c>owner</c> parameter tracks the key's stored chunks and running tasks.
/// </summary>
internal sealed class ChunkRequest(ChunkOwner owner, Request request) : PendingIo(owner.Shard)
{
    private readonly ChunkId _chunk = ChunkCommand.ChunkIdOf(request);
    private readonly IChunkStore _store = ChunkCommand.Has(request, ChunkFlags.TreeNode) ? owner.Trees : owner;

    public static void Begin(ShardForChunks shard, Request request)
    {
        ChunkOwner owner = shard.Chunks.OwnerOf(
            new RecordKey(ChunkCommand.KeyspaceOf(request), request.Partition, request.KeyHash, request.Key));
        owner.RunNow(new ChunkRequest(owner, request));
    }

    protected override IEnumerable<PendingIoWait> Run()
    {
        bool isGet = ChunkCommand.BytesOf(request).IsEmpty;
        if (_store.HoldsTreeNodes && !isGet)
        {
            // Delay the garbage collection of the key's tree nodes, because the row of a new node has yet to arrive.
            long until = Shard.Deadline(ChunkSweep.UnusedGraceMs(Shard));
            owner.Trees.InUseUntilMicros = Math.Max(owner.Trees.InUseUntilMicros, until);
        }
        return ChunkCommand.Has(request, ChunkFlags.Roots) ? Stage() : isGet ? Get() : Put();
    }

    private IEnumerable<PendingIoWait> Get()
    {
        _store.OnRead(_chunk);
        bool isAnswered;
        while (!TryAnswerLocally(out isAnswered, out PendingIoWait read))
            yield return read;
        if (isAnswered)
            yield break;
        if (ChunkCommand.Has(request, ChunkFlags.Lost) && !owner.IsRunning<LostNodeCheck>())
            owner.Start(new LostNodeCheck(owner, _chunk));
        var search = new ChunkSearch(this, _store, [_chunk]);
        foreach (PendingIoWait wait in search.ReadRelated(storesLocally: false))
            yield return wait;
        foreach (PendingIoWait wait in ChunkCommand.Has(request, ChunkFlags.AllReplicas)
            ? search.AskOthers(storesLocally: false) : [])
            yield return wait;
        if (search.Found[0] is { } bytes)
            Shard.Replies.Begin(request).Bulk(bytes);
        else
            Shard.Replies.Begin(request).Error(
                "UNAVAILABLE no replica that is up has a chunk of this value, or the value was replaced during the "u8
                + "read; try again"u8);
        Shard.Replies.End(request);
    }

    /// <summary>
    /// Returns false if the chunk has to be read from disk first. It uses pooled memory, because many chunks are long
    /// enough for the large object heap, where garbage stays until a full collection.
    /// </summary>
    private bool TryAnswerLocally(out bool isAnswered, out PendingIoWait wait)
    {
        bool isKnown = _store.TryView(this, _chunk, out ReadOnlySpan<byte> bytes, out wait);
        wait.DiskRead?.UsesPool = true;
        isAnswered = !bytes.IsEmpty;
        if (isAnswered)
        {
            Shard.Replies.Begin(request).Bulk(bytes);
            Shard.Replies.End(request);
            CompletedRead?.Release();
        }
        return isKnown;
    }

    /// <summary>
    /// Stores the chunk, and forwards it if requested. A replica that misses it now fetches it when the row arrives.
    /// </summary>
    private IEnumerable<PendingIoWait> Put()
    {
        while (!_store.TryPut(this, _chunk, ChunkCommand.BytesOf(request), out PendingIoWait wait))
        {
            if (Shard.Chunks.SpaceError is { } shortage)
            {
                Shard.Replies.Error(request, MutationOperation.ErrorOf(shortage, Shard), refused: false);
                yield break;
            }
            yield return wait;
        }
        if (_store.HoldsTreeNodes)
            // Schedule a scan for orphaned tree nodes, in case the row that refers to this one never arrives.
            Shard.Paging.Scrub.Request(owner.Key.Partition);
        ChunkCall[] calls = CallOthers(ChunkFlags.None);
        while (Array.Exists(calls, static call => !call.IsOver))
            yield return PendingIoWait.ForPeers;
        Shard.Replies.Send(request, "+OK\r\n"u8, refused: false);
    }

    /// <summary>
    /// Starts fetching a paged value's trees on the replicas (<see cref="TreeStaging"/>), waits briefly, and replies
    /// whether any replica is still fetching.
    /// </summary>
    private IEnumerable<PendingIoWait> Stage()
    {
        TreeRoots? roots = TreeRoots.Read(ChunkCommand.BytesOf(request));
        TreeStaging? staging = roots is null ? null : TreeStaging.Join(owner, roots);
        long untilMicros = Shard.Deadline(Shard.Options.OperationTimeoutMs / 4);
        ChunkCall[] calls = CallOthers(ChunkFlags.Roots);
        while (Array.Exists(calls, static call => !call.IsOver))
            yield return PendingIoWait.ForPeers;
        while (staging is { IsWorthWaitingFor: true } && Shard.Now.MonotonicMicros < untilMicros)
            yield return PendingIoWait.NextTickOrLogWrite;
        bool isStillStaging = staging is { IsWorthWaitingFor: true }
            || Array.Exists(calls, static call => ChunkCommand.StillStaging.SequenceEqual(call.Bytes));
        Shard.Replies.Begin(request).Bulk(isStillStaging ? ChunkCommand.StillStaging : default);
        Shard.Replies.End(request);
    }

    private ChunkCall[] CallOthers(ChunkFlags flags)
    {
        ushort[] others = ChunkCommand.Has(request, ChunkFlags.AllReplicas) ? ChunkCall.OtherLiveReplicasOf(owner) : [];
        return
        [
            .. others.TakeWhile(_ => !Shard.Operations.IsFull)
                .Select(node => new ChunkCall(this, node, _store, _chunk, ChunkCommand.BytesOf(request), flags)),
        ];
    }
}
