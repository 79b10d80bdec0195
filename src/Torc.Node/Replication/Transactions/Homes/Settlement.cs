using Torc.Core.Replication;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Transactions.Commits;

namespace Torc.Node.Replication.Transactions.Homes;

/// <summary>
/// Determines the outcome of an envelope (a message of forwarded transactions) when its home, the shard that should run
/// them, has not answered. It alternates between trying to cancel the <see cref="RequestRecord"/> and asking the
/// record's replicas (<see cref="RecordQuery"/>), until either succeeds.
/// </summary>
/// <remarks>
/// If the home stopped in the middle of its commit, that commit still has the record locked. The attempt to cancel then
/// makes the replicas finish or abort the commit, so that a later attempt or query succeeds.
/// The replicas are queried by message, because this shard can run an ordinary read only on its own partitions, and the
/// record may be in another shard's partition.
/// </remarks>
/// <param name="shard">The shard that sent the envelope.</param>
/// <param name="record">
/// The replicated row that stores the envelope's results or its cancellation, whichever commits first.
/// </param>
/// <param name="onEnded">
/// Receives the results, which are empty if nothing has run, or null if the outcome is unknown.
/// </param>
internal sealed class Settlement(ShardForHomes shard, RequestRecord record, Action<byte[]?> onEnded)
{
    private readonly long _deadlineMicros = shard.Deadline(2 * shard.Options.OperationTimeoutMs);
    private Phase _phase;
    private int _attempts;

    private enum Phase
    {
        /// <summary>The next attempt begins on the next tick.</summary>
        Pausing,
        Canceling,
        Ended,
    }

    public void Begin()
    {
        _phase = Phase.Canceling;
        BatchKey cancel = record.Cancel(shard.Clock.Stamp(shard.Now, record.Id), shard.Now.WallMs);
        shard.Commits.Commit(new BatchProposal([cancel], ConsistencyLevel.Quorum, OnCancelEnded)
        {
            Attempt = _attempts++,
        });
    }

    public void OnTick()
    {
        if (_phase != Phase.Ended && shard.Now.MonotonicMicros > _deadlineMicros)
            End(null);
        else if (_phase == Phase.Pausing)
            Begin();
    }

    /// <summary>Handles a replica's reply to a query.</summary>
    public void OnRecord(EnvelopeReply reply)
    {
        if (_phase != Phase.Ended && reply.Outcome == EnvelopeOutcome.Committed)
            End(reply.Results.ToArray());
    }

    private void OnCancelEnded(BatchResult result)
    {
        if (_phase != Phase.Canceling)
            return;
        if (result.Outcome == BatchOutcome.Committed)
            End([]);
        else
            QueryReplicas();
    }

    private void QueryReplicas()
    {
        _phase = Phase.Pausing;
        foreach (ushort node in shard.View.Map!.MembersOf(record.Partition))
        {
            if (!shard.View.IsUp(node))
                continue;
            PeerBuffer to = shard.Outbox.Immediate(node);
            ByteWriter body = to.Begin(PeerMessageKind.RecordQuery, record.Partition);
            new EnvelopeHeader(record, (ushort)shard.Index, SettingsDigest: 0).Write(body);
            to.End();
        }
    }

    private void End(byte[]? results)
    {
        _phase = Phase.Ended;
        onEnded(results);
    }
}
