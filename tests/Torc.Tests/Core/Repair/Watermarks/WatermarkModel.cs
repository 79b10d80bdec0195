using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Replication;

namespace Torc.Tests.Core.Repair.Watermarks;

/// <summary>
/// A randomized model of tombstone collection in one partition (docs/internals/tombstones.md). It imitates the behavior
/// of the nodes, but decides with the real classes of Torc.Core.Repair. This class chooses the steps and the faults:
/// one replica at a time loses rows or is wiped, nodes restart, and nodes or sites go away and keep writing.
/// </summary>
internal sealed class WatermarkModel
{
    private const int StepsPerNode = 500, SettlingStepsMax = 5_000, TtlMsMax = 200;

    private readonly ModelCluster _cluster;
    private readonly ModelWrites _writes;
    private readonly ModelRepair _repair;
    private readonly ModelAgreements _agreements;
    private readonly SeededRandom _random;
    private ModelNode? _damaged; // the last replica that lost rows

    public WatermarkModel(ulong seed, ClusterMap map, ModelDefect defect)
    {
        _cluster = new ModelCluster(seed, map, defect);
        _writes = new ModelWrites(_cluster);
        _repair = new ModelRepair(_cluster, _writes);
        _agreements = new ModelAgreements(_cluster, _writes);
        _random = _cluster.Random;
    }

    /// <summary>The first thing that went wrong, or null. It begins with the kind of violation and a colon.</summary>
    public string? Violation => _cluster.Checker.Violation;

    private ModelRates Rates => _cluster.Rates;

    public int CountOf(ModelEvent outcome) => _cluster.Counts[(int)outcome];

    /// <summary>Runs with faults, and then without them until the replicas agree.</summary>
    public WatermarkModel Run()
    {
        for (int step = 0; step < StepsPerNode * _cluster.Nodes.Length && Violation is null; step++)
        {
            if (_random.Chance(Rates.Absence))
                ChangeAbsence();
            if (_random.Chance(Rates.Failure))
                Fail(AnyNode());
            Step();
        }
        _cluster.Away = default;
        _cluster.Rates = Rates with { Pull = 0.3, Hint = 0.3, Write = 0, Renewal = 0 };
        foreach (ModelNode node in _cluster.Nodes)
            node.Absent = default;
        for (int step = 0; step < SettlingStepsMax && !IsSettled(); step++)
            Step();
        if (!IsSettled())
            _cluster.Checker.Report($"diverged: {_cluster}");
        _cluster.CheckSettled();
        return this;
    }

    private void Step()
    {
        _cluster.NowMs += _random.Below(3);
        ModelNode replica = _cluster.AnyOf(_cluster.AllReplicas)!;
        int key = _random.Below(ModelNode.Keys);
        _cluster.Deliver();
        if (_random.Chance(Rates.Pull))
            _repair.Pull(replica, SourceFor(replica));
        if (_random.Chance(Rates.Write))
            Write(replica, key);
        if (_random.Chance(Rates.Renewal))
            _writes.Renew(replica, key, _random.Chance(0.5) ? 0 : _random.Below(TtlMsMax));
        if (_random.Chance(0.1))
            _writes.Expire(replica, key);
        if (_random.Chance(0.3))
            _agreements.Lead(replica);
        if (_random.Chance(0.1))
            _agreements.Collect(replica);
        if (_random.Chance(0.03))
            _repair.Scan(replica);
        if (_random.Chance(Rates.Hint) && _cluster.AnyOf(_cluster.Where(node => node.Hints.Count > 0)) is { } fallback)
            _writes.DeliverHint(fallback);
        foreach (ModelNode each in _cluster.Replicas)
            _cluster.Checker.CheckDeletedValues(each, catchesUpFromAll: _cluster.Replicas.Length <= 3);
    }

    private void Write(ModelNode replica, int key)
    {
        if (_random.Chance(0.4))
            _writes.Delete(replica, key);
        else
            _writes.Set(replica, key, _random.Chance(0.5) ? 0 : _random.Below(TtlMsMax));
    }

    private ModelNode AnyNode() => _cluster.Nodes[_random.Below(_cluster.Nodes.Length)];

    /// <summary>Prefers the peers that the replica's Hold step is waiting for.</summary>
    private ModelNode SourceFor(ModelNode replica)
    {
        ReplicaSet peers = _cluster.AllReplicas.Without(replica.Id);
        ReplicaSet awaited = replica.Hold is { } hold ? peers.Except(hold.Pulled).Except(hold.LeftOut) : default;
        return _cluster.AnyOf(awaited.IsEmpty || _random.Chance(0.1) ? peers : awaited)!;
    }

    private void ChangeAbsence()
    {
        ModelNode one = AnyNode(), other = AnyNode();
        _cluster.Away = _random.Below(4) switch
        {
            0 when !_cluster.Away.IsEmpty => default,
            1 when _cluster.Nodes.Length > 3 => ReplicaSet.Single(one.Id).With(other.Id),
            2 when _cluster.Map.DataCenterCount > 1 => _cluster.SiteOf(one),
            _ => ReplicaSet.Single(one.Id),
        };
        _cluster.IsCut = _random.Chance(0.7);
    }

    /// <summary>Restarts a node. A replica may lose rows, unless another one is still recovering from that.</summary>
    private void Fail(ModelNode node)
    {
        if (_damaged?.CatchUp?.WasOnlyLeftOut != false)
            _damaged = null;
        bool losesRows = _cluster.AllReplicas.Contains(node.Id) && (_damaged ?? node) == node && _random.Chance(0.5);
        if (losesRows && _random.Chance(0.5))
        {
            Array.Clear(node.Records);
            node.Watermark = default;
        }
        // With corruption, some keys revert to their previous record, and others disappear.
        for (int key = 0; key < ModelNode.Keys && losesRows; key++)
            node.Records[key] = _random.Chance(0.4) ? node.Records[key]?.Before : node.Records[key];
        node.Restart();
        // Only the memory records that a replica is out of sync merely because it was left out.
        if (losesRows || !node.IsInSync)
            node.StartCatchingUp(wasOnlyLeftOut: false);
        if (!losesRows)
            return;
        _damaged = node;
        _writes.OnDamaged(node);
    }

    private bool IsSettled()
    {
        ModelNode first = _cluster.Replicas[0];
        foreach (ModelNode replica in _cluster.Replicas)
        {
            for (int key = 0; key < ModelNode.Keys; key++)
            {
                if (!replica.IsInSync || ((replica[key].IsLive || first[key].IsLive) && replica[key] != first[key]))
                    return false;
            }
        }
        return Array.TrueForAll(_cluster.Nodes, node => node.Hints.Count == 0);
    }
}
