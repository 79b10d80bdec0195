using Torc.Core.Cells.Chunks;
using Torc.Core.Cells.Trees;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Sends the chunks of a transaction's large values to the replicas, so that the commit only has to write chunk
/// manifests. A paged collection consists of tree nodes, which are sent like chunks, and a journal of recent changes.
/// </summary>
/// <remarks>
/// A value that the transaction created is split here. For a manifest that RENAME, COPY or MOVE has read, the chunks
/// come from the command's first key. If the transaction runs again, only the chunks that changed are sent.
/// </remarks>
internal sealed class TransactionChunks(PlanContext context)
{
    /// <summary>A chunk to send. If its bytes are empty, it must first be fetched from the source key.</summary>
    private readonly record struct Part(
        TransactionRow Row, ChunkId Id, ReadOnlyMemory<byte> Bytes, ChunkFlags Flags = ChunkFlags.None, int Level = 0);

    private readonly HashSet<(TransactionRow, ChunkId)> _known = [];
    private readonly Queue<Part> _waiting = [];
    private readonly Stack<Part> _nodes = []; // depth first, so that few are waiting
    private readonly Dictionary<int, Part> _asked = [];
    private readonly int _inFlightMax = ChunkCommand.InFlightMaxFor(context.Session, stores: true);
    private Part? _roots; // the tree roots of the paged collection that was added last
    private Part? _staging;
    private long _journalFreshUntilMicros;

    /// <summary>
    /// The number of chunks that remain to be sent, or <see cref="int.MaxValue"/> if a pending branch node may have any
    /// number below it.
    /// </summary>
    public int Waiting => _nodes.Any(static node => node.Level > 1) ? int.MaxValue : _waiting.Count + _nodes.Count;

    public bool IsInFlight => _asked.Count > 0;

    /// <summary>The first error, without its leading '-', or null.</summary>
    public byte[]? Error { get; private set; }

    /// <summary>Queues the chunks that a row needs. Afterward, the row contains only their manifest.</summary>
    public void Add(TransactionRow row, Shard limits)
    {
        if (row.Manifest is { } moved)
        {
            if (moved.Trees is { } trees)
            {
                AddNodes(row, trees.Nodes, areRoots: true);
                _roots = new Part(row, default, trees.ToArray(), ChunkFlags.Node | ChunkFlags.Roots);
                ForgetOldJournal(row, moved, limits);
            }
            foreach (ChunkId part in moved.All)
                Add(new Part(row, part, default));
            return;
        }
        List<ChunkId> parts = [];
        for (ReadOnlyMemory<byte> rest = row.Content.ToArray(); !rest.IsEmpty; rest = rest[parts[^1].Length..])
        {
            parts.Add(ChunkId.Of(limits.Chunks.Splitter.First(rest.Span)));
            Add(new Part(row, parts[^1], rest[..parts[^1].Length]));
        }
        row.StoreIn(parts);
    }

    /// <summary>
    /// Asks the replicas to confirm, after the last tree node, that they have all nodes
    /// (<see cref="Replication.Paging.TreeStaging"/>). This takes time, so call it only while the transaction holds no
    /// keys.
    /// </summary>
    public void StageTrees() => _staging = _roots;

    public void Advance()
    {
        while (Error is null && _asked.Count < _inFlightMax
            && (_waiting.TryDequeue(out Part part) || _nodes.TryPop(out part)))
            Ask(part);
        if (Error is null && !IsInFlight && _staging is { } roots)
            Ask(roots);
    }

    public void OnReply(int number, ReadOnlySpan<byte> reply)
    {
        if (!_asked.Remove(number, out Part part))
            return; // the reply to the release of a key
        if (ReplyReader.IsError(reply))
            Error ??= ReplyReader.ErrorText(reply).ToArray();
        else if (part.Bytes.IsEmpty)
            Forward(part with { Bytes = ReplyReader.BulkOf(reply).ToArray() });
        else if (part.Flags.HasFlag(ChunkFlags.Roots)
            && !ReplyReader.BulkOf(reply).SequenceEqual(ChunkCommand.StillStaging))
            _staging = null;
        Advance();
    }

    private void Add(Part part)
    {
        if (_known.Add((part.Row, part.Id)))
            _waiting.Enqueue(part);
    }

    /// <summary>
    /// Makes the journal's chunks be sent again if they were sent long ago, because copying a tree can take longer than
    /// replicas keep unreferenced chunks.
    /// </summary>
    private void ForgetOldJournal(TransactionRow row, ChunkManifest moved, Shard limits)
    {
        long nowMicros = context.Session.Now.MonotonicMicros;
        if (nowMicros < _journalFreshUntilMicros)
            return;
        _journalFreshUntilMicros = nowMicros + (ChunkSweep.UnusedMs(limits) / 2 * Instant.MicrosPerMs);
        _known.ExceptWith(moved.Journal.Select(chunk => (row, chunk)));
    }

    /// <summary>
    /// Queues tree nodes. Only roots and branches are deduplicated, because there are too many leaves to remember.
    /// </summary>
    private void AddNodes(TransactionRow row, IEnumerable<NodeAddress> nodes, bool areRoots = false)
    {
        foreach (NodeAddress node in nodes.Where(node => (node.Level == 0 && !areRoots) || _known.Add((row, node.Id))))
            _nodes.Push(new Part(row, node.Id, default, ChunkFlags.Node, node.Level));
    }

    private void Forward(Part part)
    {
        if (part.Level > 0)
            AddNodes(part.Row, NodeCodec.ChildrenOf(part.Bytes.Span));
        Ask(part);
    }

    private void Ask(Part part)
    {
        int number = part.Bytes.IsEmpty
            ? ChunkCommand.Issue(context, context.Databases.PlaceOf(context.Call.Keyspace), context.Arguments[1], part.Id, flags: part.Flags)
            : ChunkCommand.Issue(context, part.Row.Place, part.Row.Key, part.Id, part.Bytes.Span, part.Flags);
        _asked.Add(number, part);
    }
}
