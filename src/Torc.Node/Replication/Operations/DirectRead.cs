// A quorum read in one round trip, from a node that is not a replica. A forwarded read normally takes two, because the
// coordinator asks the other replicas for their digests. Here the client's node asks those witnesses itself, while the
// coordinator answers from its own row and adds that row's digest.
//
// Equal digests prove what they prove in ReadPhase: a quorum of in-sync replicas, all at the same epoch, had the row
// after the read began. In any other case ForwardOperation forwards the read again in the ordinary way, so merging and
// read repair stay with the replicas. Sending the reply instead of the row keeps reads of large collections cheap.

using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Operations;

internal sealed class DirectRead(Shard shard, ClusterMap map, ushort partition, ReplicaSet witnesses)
{
    private ReplicaSet _unanswered = witnesses;
    private ulong? _digest;
    private long _repliedMicros;
    private bool _isUnconfirmable;

    /// <summary>The coordinator's reply, once it has arrived.</summary>
    public byte[]? Reply { get; private set; }

    public bool IsConfirmed => Reply is not null && _unanswered.IsEmpty && !_isUnconfirmable;

    /// <summary>A read fails only after the coordinator's reply, because that may need no confirmation.</summary>
    public bool HasFailed => Reply is not null && _isUnconfirmable;

    private ReadOnlySpan<ushort> Replicas => map.ReplicasOf(partition);

    /// <summary>Asks the witnesses for their digests. Returns null if the coordinator has to do that.</summary>
    public static DirectRead? TryBegin(Shard shard, Request request, ushort coordinator, ulong operation)
    {
        ClusterMap map = shard.View.Map!;
        bool qualifies = request is { Kind: CommandKind.Read, Session: not null, IsLinearizable: false }
            && map.Level >= ClusterLevel.DirectReads
            && !request.Spec.Has(CommandFlags.Internal)
            && !map.IsPending(request.Partition)
            && !map.IsReplica(request.Partition, shard.View.Self);
        ReplicaSet witnesses = qualifies ? ChooseWitnesses(shard, request, coordinator) : ReplicaSet.Empty;
        if (witnesses.IsEmpty)
            return null;
        foreach (int witness in witnesses)
        {
            PeerBuffer to = shard.Outbox.Immediate(map.ReplicasOf(request.Partition)[witness]);
            ReadMessage.Write(to, request.Partition, operation, request.Keyspace, wantsData: false, request.Key);
        }
        return new DirectRead(shard, map, request.Partition, witnesses);
    }

    public void OnCoordinatorReply(ReadOnlySpan<byte> reply, ulong digest)
    {
        Reply = reply.ToArray();
        _repliedMicros = shard.Now.MonotonicMicros;
        Compare(digest);
    }

    public void OnWitnessReply(ushort from, in ReadReply reply)
    {
        _unanswered = _unanswered.Without(Replicas.IndexOf(from));
        _isUnconfirmable |= reply is not { Status: ReadStatus.Answered, Complete: true };
        Compare(reply.Digest);
    }

    public void OnPeerDown(ushort node) => _isUnconfirmable |= _unanswered.Contains(Replicas.IndexOf(node));

    /// <summary>Gives up on a witness that is much slower than the coordinator.</summary>
    public void OnTick()
    {
        if (Reply is null)
            return;
        long waitedMicros = shard.Now.MonotonicMicros - _repliedMicros;
        long patienceMicros = shard.Options.SpeculativeReadMs * Instant.MicrosPerMs;
        foreach (int witness in _unanswered)
        {
            bool isLate = shard.Stalls.IsLate(Replicas[witness], shard.Now);
            _isUnconfirmable |= waitedMicros >= patienceMicros / (isLate ? ReadPhase.EarlySpeculationFactor : 1);
        }
    }

    private void Compare(ulong digest)
    {
        _digest ??= digest;
        _isUnconfirmable |= _digest != digest;
    }

    /// <summary>The replicas that complete the coordinator's quorum, or none if too few are suitable.</summary>
    private static ReplicaSet ChooseWitnesses(Shard shard, Request request, ushort coordinator)
    {
        ClusterMap map = shard.View.Map!;
        ReadOnlySpan<ushort> replicas = map.ReplicasOf(request.Partition);
        QuorumRule rule = LevelRules.Of(map, request.ReadLevel, request.Partition, coordinator);
        int first = replicas.IndexOf(coordinator);
        ReplicaSet chosen = ReplicaSet.Single(first);
        while (!rule.IsMetBy(chosen))
        {
            int best = -1;
            (int Distance, ulong Rank) bestCost = (int.MaxValue, ulong.MaxValue);
            foreach (int replica in rule.Lacking(chosen).Except(chosen))
            {
                ushort node = replicas[replica];
                if (!IsSuitable(shard, node, request.Partition))
                    continue;
                (int Distance, ulong Rank) cost =
                    (shard.View.PeerOf(node)!.Distance, shard.Affinities.RankOf(shard.View, node, shard.Turn));
                if (cost.CompareTo(bestCost) >= 0)
                    continue;
                best = replica;
                bestCost = cost;
            }
            if (best < 0)
                return ReplicaSet.Empty;
            chosen = chosen.With(best);
        }
        return chosen.Without(first);
    }

    /// <summary>A mismatch with another data center would cost far more than the local hop that is saved.</summary>
    private static bool IsSuitable(Shard shard, ushort node, ushort partition)
    {
        ClusterView view = shard.View;
        return view.IsUp(node) && view.IsPeerComplete(node, partition) && view.ReluctanceOf(node) == 0
            && !shard.IsRemote(view.Map!, node) && !shard.Stalls.IsLate(node, shard.Now);
    }
}
