using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Hints;

/// <summary>
/// The delivery side of hinted handoff. Once a target is up, it scans the shard's stored hints
/// (<see cref="HintStore"/>) partition by partition, including those from before a restart, and starts a
/// <see cref="HintDelivery"/> for each.
/// </summary>
/// <remarks>
/// The number of concurrent deliveries and the bytes per tick are limited, so that clients come first. A hint that
/// cannot be delivered stays for the next scan. Hints for a node that is no longer a replica go to the current
/// replicas.
/// </remarks>
internal sealed class HintReplay(ShardForHints shard) : IScanVisitor, IResumable
{
    private const int ScansPerTickMax = 16;
    private const int RowsPerScan = 32;

    /// <summary>
    /// The pause between scans when only unreadable hints, whose targets are unknown, remain to be tried.
    /// </summary>
    private const int UnreadableRetryMs = 30_000;

    /// <summary>
    /// How many more deliveries may run while tombstone collection waits for them. Between data centers they mostly
    /// wait for the network, and the absent nodes may return and interrupt the collection before they have ended.
    /// </summary>
    private const int RedirectFactor = 8;

    private readonly List<HintDelivery> _found = [];
    private readonly Dictionary<ushort, ushort[]> _leftOut = []; // by partition; see Redirect
    private ColdRead? _finished; // the completed disk read for the next scan step
    private ulong _from;
    private ulong _resumeHash;
    private ulong _walkedEpoch; // the cluster map's epoch at the last scan, or 0 to force another scan
    private long _nextWalkMicros;
    private long _bytesLeft;
    private int _partition;
    private int _inFlight, _deliveriesMax;
    private bool _isWalking;
    private bool _stoppedEarly;
    private bool _isParked;
    // The current partition may have a readable hint, so its hints must not be discarded as corrupt.
    private bool _mayHaveIntact;

    private ClusterMap Map => shard.View.Map!;

    /// <summary>Called each tick.</summary>
    public void Run()
    {
        if (_isParked || (!_isWalking && !TryBeginWalk()))
            return;
        _bytesLeft = shard.Options.HintReplayBytesPerTickMax;
        _deliveriesMax =
            shard.Options.HintReplaysMax * (shard.View.SiteRoundTripMs > 0 && IsRedirecting ? RedirectFactor : 1);
        int scansMax = ScansPerTickMax * Map.PartitionLimitMultiplier; // scales with the replicas per node
        for (int scans = 0; scans < scansMax && _isWalking && !_isParked && HasRoom; scans++)
            ScanNext();
    }

    /// <summary>
    /// Sends a partition's hints for these nodes to the other replicas, for as long as the nodes are down. Tombstone
    /// collection does not wait for those nodes, but it does wait for their hints to be delivered.
    /// </summary>
    public void Redirect(ushort partition, ushort[] leftOut)
    {
        if (leftOut is [])
        {
            _leftOut.Remove(partition);
            return;
        }
        _leftOut[partition] = leftOut;
        _walkedEpoch = 0;
    }

    /// <inheritdoc cref="HintOwners.Of"/>
    public (ushort[] Owners, int Required) OwnersOf(ushort partition, ushort target) => HintOwners.Of(
        Map, partition, target,
        Array.FindAll(_leftOut.GetValueOrDefault(partition, []), node => !shard.View.IsUp(node)));

    public void OnEnded(bool delivered)
    {
        _inFlight--;
        if (!delivered)
            _walkedEpoch = 0;
    }

    public void Resume(ColdRead? finished)
    {
        _isParked = false;
        _finished = finished;
    }

    public void Visit(in RecordView record)
    {
        _mayHaveIntact = true;
        if (record.Hash < _from || _stoppedEarly || !HintStore.TryReadName(record.Key, out ushort target, out _, out _)
            || !IsDeliverable(target))
            return;
        if (!HasRoom)
        {
            _stoppedEarly = true;
            _resumeHash = record.Hash;
            return;
        }
        Version version = Version.FromNumber(record.Version);
        if (!RowView.TryDecode(version, record.Row, out RowView row))
            return;
        _bytesLeft -= record.Row.Length;
        _found.Add(new HintDelivery(
            shard, (ushort)_partition, target, record.Key.ToArray(), version, record.Row.ToArray(), row.Digest));
    }

    private bool IsRedirecting => _leftOut.Values.Any(nodes => !nodes.All(shard.View.IsUp));

    private bool HasRoom => _inFlight + _found.Count < _deliveriesMax && _bytesLeft > 0 && !shard.Operations.IsFull;

    private bool TryBeginWalk()
    {
        if (_inFlight > 0 || shard.Now.MonotonicMicros < _nextWalkMicros || !HasDeliverable())
            return false;
        _isWalking = true;
        _walkedEpoch = Map.Epoch;
        _partition = 0;
        _from = 0;
        return true;
    }

    private bool HasDeliverable()
    {
        foreach (ushort target in shard.Hints.WaitingBytes.Keys)
        {
            // A new cluster map may redirect the hints of a target that is still down to other replicas.
            if (shard.View.IsUp(target) || Map.Epoch != _walkedEpoch)
                return true;
        }
        return shard.Hints.HasUnreadable && shard.Deadline(-UnreadableRetryMs) >= _nextWalkMicros;
    }

    private void ScanNext()
    {
        while (_partition < Map.PartitionCount && !MayHaveDeliverable((ushort)_partition))
        {
            _partition++;
            _from = 0;
        }
        if (_partition >= Map.PartitionCount)
        {
            _isWalking = false;
            _nextWalkMicros = shard.Deadline(shard.Options.HintRetryMs);
            return;
        }
        long bytesLeft = _bytesLeft;
        _stoppedEarly = false;
        _mayHaveIntact &= _from != 0;
        ScanOutcome outcome = shard.Store.Scan(
            KeyspaceSettings.HintsId, (ushort)_partition, _from, RowsPerScan, _finished, this, out ulong end, out ColdRead? cold);
        _mayHaveIntact |= outcome == ScanOutcome.Damaged && _finished is { HasIoError: true };
        _finished = null;
        if (outcome == ScanOutcome.Cold)
        {
            _found.Clear();
            _bytesLeft = bytesLeft;
            _isParked = true;
            shard.Park(this, cold);
            return;
        }
        _from = _stoppedEarly ? _resumeHash : end;
        if (!_stoppedEarly && end == 0)
            EndPartition();
        _inFlight += _found.Count;
        foreach (HintDelivery delivery in _found)
        {
            shard.Operations.Add(delivery, shard.Deadline(shard.Options.OperationTimeoutMs));
            delivery.Begin();
        }
        _found.Clear();
    }

    private bool MayHaveDeliverable(ushort partition) =>
        shard.Store.Counts(KeyspaceSettings.HintsId, partition).Records > 0
        && (shard.Hints.HasUnreadable || shard.Hints.TargetsIn(partition) is not { Count: > 0 } targets
            || targets.Any(IsDeliverable));

    private void EndPartition()
    {
        if (_mayHaveIntact)
            shard.Hints.ResetFailedScans((ushort)_partition);
        else
            shard.Hints.OnAllCorrupt((ushort)_partition);
        _partition++;
    }

    private bool IsDeliverable(ushort target)
    {
        bool isReplica = Map.IsReplica(_partition, target) && Map.NodeOf(target)!.State != NodeState.Gone
            && !_leftOut.GetValueOrDefault((ushort)_partition, []).Contains(target);
        if (isReplica && Map.MoveTargetsOf(_partition).IsEmpty)
            return shard.View.IsUp(target);
        (ushort[] owners, int required) = OwnersOf((ushort)_partition, target);
        int up = 0;
        foreach (ushort owner in owners)
            up += shard.View.IsUp(owner) ? 1 : 0;
        if (up >= required)
            return true;
        if (!isReplica)
            _walkedEpoch = 0; // retry in the next scan
        return false;
    }
}
