using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Trees;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Streaming;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Streaming;

/// <summary>
/// Stores the chunks or tree nodes of one key at its replicas, a few at a time. Replicas delete tree nodes that no row
/// refers to once nobody writes any, so the first one is stored again regularly until the command ends.
/// </summary>
internal sealed class PartUpload
{
    /// <summary>It is higher than for chunks, because tree nodes are much smaller.</summary>
    private const int NodesInFlightMax = 32;

    private const int RenewalsPerGracePeriod = 3;

    private readonly PlanSteps _steps;
    private readonly byte[] _key;
    private readonly ChunkFlags _flags;
    private readonly int _inFlightMax;
    private (ChunkId Id, byte[] Bytes)? _firstNode;
    private long _sentMicros;
    private int _inFlight;

    public PartUpload(PlanSteps steps, byte[] key, ChunkFlags flags)
    {
        _steps = steps;
        _key = key;
        _flags = flags;
        _inFlightMax = flags == ChunkFlags.TreeNode
            ? NodesInFlightMax
            : ChunkCommand.InFlightMaxFor(Context.Session, isWriting: true);
        steps.Heartbeat += Renew;
    }

    private PlanContext Context => _steps.Context;

    /// <summary>Sends a part, and waits until there is room for the next.</summary>
    public PlanStep Send(ChunkId id, ReadOnlySpan<byte> bytes)
    {
        int bytesMax = Context.Session.Node.Shards[0].RecordBytesMax - (ChunkedRows.RecordOverheadBytes / 2);
        if (bytes.Length + _key.Length > bytesMax)
            return _steps.Fail($"{ErrorKinds.ValueTooLarge}: an element and its key can have {bytesMax} bytes");
        if (_flags == ChunkFlags.TreeNode)
            _firstNode ??= (id, bytes.ToArray());
        _inFlight++;
        _sentMicros = Context.Session.Now.MonotonicMicros;
        _steps.Expect(Issue(id, bytes, _flags), reply => _inFlight -= _steps.Succeeds(reply) ? 1 : 0);
        return PlanStep.Until(() => _inFlight < _inFlightMax);
    }

    /// <summary>Waits until all parts have been stored.</summary>
    public PlanStep Flush() => PlanStep.Until(() => _inFlight == 0);

    /// <summary>Appends a part that has been stored.</summary>
    public PlanStep Fetch(ChunkId id, ByteWriter to) => _steps.Await(Issue(id, default, _flags), reply =>
    {
        if (_steps.Succeeds(reply))
            to.Write(ReplyReader.BulkOf(reply));
    });

    /// <summary>
    /// Waits until the replicas have confirmed that they have all nodes, so that the commit is short.
    /// </summary>
    public IEnumerable<PlanStep> Stage(TreeRoots roots)
    {
        yield return Flush();
        for (bool isStaging = true; isStaging;)
        {
            yield return _steps.Await(Issue(default, roots.ToArray(), _flags | ChunkFlags.Roots), reply => isStaging =
                _steps.Succeeds(reply) && ReplyReader.BulkOf(reply).SequenceEqual(ChunkCommand.StillStaging));
        }
    }

    private int Issue(ChunkId id, ReadOnlySpan<byte> bytes, ChunkFlags flags) =>
        ChunkCommand.Issue(Context, Context.Databases.StorageIdOf(Context.Call.Keyspace), _key, id, bytes, flags);

    private void Renew()
    {
        long graceMicros = ChunkSweep.UnusedGraceMs(Context.Session.Node.Shards[0].For.Core) * Instant.MicrosPerMs;
        if (_firstNode is { } node
            && Context.Session.Now.MonotonicMicros - _sentMicros > graceMicros / RenewalsPerGracePeriod)
            Send(node.Id, node.Bytes);
    }
}
