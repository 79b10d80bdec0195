using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Repair;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.TombstoneGc;
using Torc.Storage;

namespace Torc.Node.Replication.Hints;

/// <summary>
/// Delivers one hint, which <see cref="HintReplay"/> has found, as an ordinary replica write with its original version.
/// The recipients are looked up at the time of delivery (<see cref="HintOwners"/>). A hint is a write that is kept for
/// a replica that was down, its target.
/// </summary>
/// <remarks>
/// The hint is deleted only after they confirm that the write is durable. Any failure leaves it in the
/// <see cref="HintStore"/>, because delivering it twice is harmless. It also stays if another write has been merged
/// into it in the meantime.
/// <para>
/// The exception is a write that a recipient's <see cref="GcFence"/> rejects. Its hint would block tombstone collection
/// forever, so it is deleted after a <see cref="RepairRead"/>, which copies the write from a replica that has it.
/// The hint of a write that an <see cref="ExpiredPromiseFence"/> rejects is deleted too.
/// </para>
/// </remarks>
internal sealed class HintDelivery(
    ShardForHints shard, ushort partition, ushort target, byte[] name, Version version, byte[] row, ulong digest)
    : Operation(shard), IResumable, IRequestOwner
{
    private ushort[] _owners = []; // the recipients
    private ReplicaSet _acknowledged;
    private ReplicaSet _fenced;
    private int _required;
    private int _asked;
    private Phase _phase;
    private bool _isDelivered;

    private enum Phase
    {
        Sending,
        Repairing,
        Removing,
        Ended,
    }

    public ushort Partition => partition;

    private ShardForHints Shard { get; } = shard;

    private RowView Delta => RowView.TryDecode(version, row, out RowView delta)
        ? delta
        : throw new InvariantException("a hint that decoded before does not decode");

    public void Begin()
    {
        (_owners, _required) = Shard.HintReplay.OwnersOf(partition, target);
        _asked = _owners.Count(owner => owner == Shard.View.Self || Shard.View.IsUp(owner));
        // A hint is stored under a name that encodes its target, database and key.
        HintStore.TryReadName(name, out _, out byte keyspace, out ReadOnlySpan<byte> key);
        foreach (ushort owner in _owners)
        {
            if (owner != Shard.View.Self && Shard.View.IsUp(owner))
                WriteMessage.Write(Shard.Outbox.Immediate(owner), partition, Id, keyspace, key, version, row);
        }
        if (_owners.Contains(Shard.View.Self))
            ApplyHere(null);
    }

    public override void OnWriteReply(ushort from, in WriteReply reply)
    {
        int owner = Array.IndexOf(_owners, from);
        if (owner < 0 || _phase != Phase.Sending)
            return;
        if (GcFence.HasRejected(Shard.View.Map!, reply))
        {
            OnFenced(owner);
            return;
        }
        // Promised means that a Paxos promise for a newer version made the replica reject the write.
        if (reply.IsPromiseExpired)
            OnPromiseExpired(owner);
        else if (reply.Status is WriteStatus.Refused or WriteStatus.Promised)
            End();
        else
            OnAcknowledged(owner);
    }

    public override void OnPeerDown(ushort node)
    {
        if (_phase != Phase.Removing && _owners.Contains(node))
            End();
    }

    public override void OnTimeout() => End();

    public void Resume(ColdRead? finished)
    {
        if (_phase == Phase.Removing)
            Remove(finished);
        else if (_phase == Phase.Sending)
            ApplyHere(finished);
    }

    public void OnEnded(Request request, ReadOnlySpan<byte> reply)
    {
        if (_phase == Phase.Ended)
            return;
        if (ReplyReader.IsError(reply))
        {
            End();
            return;
        }
        _phase = Phase.Removing;
        Shard.Park(this, null); // the read may still hold a view into the store, which the removal changes
    }

    /// <summary>
    /// Applies the hint locally, because this node has become a recipient. The row precedes the hint's deletion in the
    /// log, so a crash cannot lose both.
    /// </summary>
    private void ApplyHere(ColdRead? finished)
    {
        HintStore.TryReadName(name, out _, out byte keyspace, out ReadOnlySpan<byte> key);
        var recordKey = new RecordKey(keyspace, partition, key);
        RowView delta = Delta;
        Shard.Clock.Observe(version);
        if (Shard.PromiseFence.Rejects(recordKey, delta, finished, out _))
        {
            OnPromiseExpired(Array.IndexOf(_owners, Shard.View.Self));
            return;
        }
        ApplyResult applied = Shard.ApplyReplicated(recordKey, delta, finished);
        // Wait for a disk read or for log space, after which Resume tries again.
        if (applied.Outcome is ApplyOutcome.Cold or ApplyOutcome.Stalled)
            Shard.Park(this, applied.Cold);
        else if (applied.Outcome == ApplyOutcome.Applied)
            OnAcknowledged(Array.IndexOf(_owners, Shard.View.Self));
        else
            End();
    }

    /// <summary>
    /// An update's hint has counted toward no quorum, and the recipient fetches the row from its peers, so the hint is
    /// no longer needed. A tombstone without request IDs may come from a sloppy write.
    /// </summary>
    private void OnPromiseExpired(int owner)
    {
        if (Delta.HasRequestIds)
            OnAcknowledged(owner);
        else
            OnFenced(owner);
    }

    private void OnFenced(int owner)
    {
        _fenced = _fenced.With(owner);
        Decide();
    }

    private void OnAcknowledged(int owner)
    {
        _acknowledged = _acknowledged.With(owner);
        Decide();
    }

    private void Decide()
    {
        if (_acknowledged.Count < _required)
        {
            if (_acknowledged.Count + _fenced.Count < Math.Max(_asked, _required))
                return;
            HintStore.TryReadName(name, out _, out byte keyspace, out ReadOnlySpan<byte> key);
            if (RepairRead.Supports(keyspace))
            {
                _phase = Phase.Repairing;
                Shard.Route(RepairRead.Create(Shard, Shard.Commands, new RecordKey(keyspace, partition, key), this));
                return;
            }
        }
        _phase = Phase.Removing;
        Remove(null);
    }

    private void Remove(ColdRead? finished)
    {
        var key = new RecordKey(KeyspaceSettings.HintsId, partition, name);
        FindOutcome found = Shard.Store.Find(key, finished, out RecordView stored, out ColdRead? cold);
        if (found == FindOutcome.Cold)
        {
            Shard.Park(this, cold);
            return;
        }
        bool isSame = found == FindOutcome.Found
            && RowView.TryDecode(Version.FromNumber(stored.Version), stored.Row, out RowView current) && current.Digest == digest;
        if (isSame && Shard.Store.Forget(key) == PutOutcome.Done)
        {
            Shard.Hints.OnDelivered(target, partition, name, row);
            _isDelivered = true;
        }
        End();
    }

    private void End()
    {
        _phase = Phase.Ended;
        Unregister();
        Shard.HintReplay.OnEnded(_isDelivered);
    }
}
