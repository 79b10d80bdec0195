using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Trees;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Execution;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Sends the chunks of a transaction's large values to the replicas, so that the commit only has to write manifests
/// (lists of chunks). A very large collection is paged: it consists of tree nodes, which are sent like chunks, and a
/// journal of recent changes.
/// </summary>
/// <remarks>
/// A value that the transaction created is split here. For a manifest that RENAME, COPY or MOVE has read, the chunks
/// come from the command's first key. If the transaction runs again, only the chunks that changed are sent.
/// </remarks>
internal sealed class TransactionChunks(PlanContext context)
{
    /// <summary>A chunk to send. If its bytes are empty, it must first be fetched from the source key.</summary>
    private readonly record struct PendingChunk(
        TransactionRow Row, ChunkId Id, ReadOnlyMemory<byte> Bytes, ChunkFlags Flags = ChunkFlags.None, int Level = 0);

    private readonly HashSet<(TransactionRow, ChunkId)> _known = [];
    private readonly Queue<PendingChunk> _waiting = [];
    private readonly Stack<PendingChunk> _nodes = []; // depth first, so that few are waiting
    private readonly Dictionary<int, PendingChunk> _inFlight = [];
    private readonly int _inFlightMax = ChunkCommand.InFlightMaxFor(context.Session, isWriting: true);
    private PendingChunk? _roots; // the tree roots of the paged collection that was added last
    // The request with which the replicas confirm that they have the whole tree. It is repeated until they do.
    private PendingChunk? _staging;
    private long _journalFreshUntilMicros;

    /// <summary>
    /// The number of chunks that remain to be sent. It is <see cref="int.MaxValue"/> while an upper tree node is
    /// queued, because the size of that node's subtree is unknown.
    /// </summary>
    public int Waiting => _nodes.Any(static node => node.Level > 1) ? int.MaxValue : _waiting.Count + _nodes.Count;

    public bool IsInFlight => _inFlight.Count > 0;

    /// <summary>The first error, without its leading '-', or null.</summary>
    public byte[]? Error { get; private set; }

    /// <summary>Queues the chunks that a row needs. Afterward, the row contains only their manifest.</summary>
    public void Add(TransactionRow row, Shard anyShard)
    {
        if (row.Manifest is { } manifest)
        {
            if (manifest.Trees is { } trees)
            {
                AddNodes(row, trees.Nodes, areRoots: true);
                _roots = new PendingChunk(row, default, trees.ToArray(), ChunkFlags.TreeNode | ChunkFlags.Roots);
                ForgetOldJournal(row, manifest, anyShard);
            }
            foreach (ChunkId pending in manifest.AllChunks)
                Add(new PendingChunk(row, pending, default));
            return;
        }
        List<ChunkId> chunkIds = [];
        for (ReadOnlyMemory<byte> rest = row.Content.ToArray(); !rest.IsEmpty; rest = rest[chunkIds[^1].Length..])
        {
            chunkIds.Add(ChunkId.Of(anyShard.Chunks.Splitter.FirstChunk(rest.Span)));
            Add(new PendingChunk(row, chunkIds[^1], rest[..chunkIds[^1].Length]));
        }
        row.StoreInChunks(chunkIds);
    }

    /// <summary>
    /// Asks the replicas to confirm, after the last tree node, that they have all nodes
    /// (<see cref="Replication.Paging.TreeStaging"/>). This takes time, so call it only while the transaction holds no
    /// keys.
    /// </summary>
    public void StageTrees() => _staging = _roots;

    public void Advance()
    {
        while (Error is null && _inFlight.Count < _inFlightMax
            && (_waiting.TryDequeue(out PendingChunk pending) || _nodes.TryPop(out pending)))
            Issue(pending);
        if (Error is null && !IsInFlight && _staging is { } roots)
            Issue(roots);
    }

    public void OnReply(int number, ReadOnlySpan<byte> reply)
    {
        if (!_inFlight.Remove(number, out PendingChunk pending))
            return; // not a chunk request: the transaction also passes on the replies to its unlock requests
        if (ReplyReader.IsError(reply))
            Error ??= ReplyReader.ErrorText(reply).ToArray();
        else if (pending.Bytes.IsEmpty)
            Forward(pending with { Bytes = ReplyReader.BulkOf(reply).ToArray() });
        else if (pending.Flags.HasFlag(ChunkFlags.Roots)
            && !ReplyReader.BulkOf(reply).SequenceEqual(ChunkCommand.StillStaging))
            _staging = null;
        Advance();
    }

    private void Add(PendingChunk pending)
    {
        if (_known.Add((pending.Row, pending.Id)))
            _waiting.Enqueue(pending);
    }

    /// <summary>
    /// Marks the journal's chunks as unsent if they were sent long ago. Replicas delete chunks that no committed
    /// manifest lists after a grace period, and copying a tree can take longer than that.
    /// </summary>
    private void ForgetOldJournal(TransactionRow row, ChunkManifest manifest, Shard anyShard)
    {
        long nowMicros = context.Session.Now.MonotonicMicros;
        if (nowMicros < _journalFreshUntilMicros)
            return;
        _journalFreshUntilMicros = nowMicros + (ChunkSweep.UnusedGraceMs(anyShard.For.Core) / 2 * Instant.MicrosPerMs);
        _known.ExceptWith(manifest.Journal.Select(chunk => (row, chunk)));
    }

    /// <summary>
    /// Queues tree nodes. Only roots and branches are deduplicated, because there are too many leaves to remember.
    /// </summary>
    private void AddNodes(TransactionRow row, IEnumerable<NodeAddress> nodes, bool areRoots = false)
    {
        foreach (NodeAddress node in nodes.Where(node => (node.Level == 0 && !areRoots) || _known.Add((row, node.Id))))
            _nodes.Push(new PendingChunk(row, node.Id, default, ChunkFlags.TreeNode, node.Level));
    }

    private void Forward(PendingChunk pending)
    {
        if (pending.Level > 0)
            AddNodes(pending.Row, NodeCodec.ChildrenOf(pending.Bytes.Span));
        Issue(pending);
    }

    private void Issue(PendingChunk pending)
    {
        int number = pending.Bytes.IsEmpty
            ? ChunkCommand.Issue(
                context, context.Databases.StorageIdOf(context.Call.Keyspace), context.Arguments[1], pending.Id,
                flags: pending.Flags)
            : ChunkCommand.Issue(
                context, pending.Row.StorageKeyspace, pending.Row.Key, pending.Id, pending.Bytes.Span, pending.Flags);
        _inFlight.Add(number, pending);
    }
}
