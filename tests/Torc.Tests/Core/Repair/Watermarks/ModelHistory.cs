using Torc.Core.Repair;
using Torc.Core.Replication;

namespace Torc.Tests.Core.Repair.Watermarks;

/// <summary>
/// Drives the parts of a <see cref="WatermarkModel"/> through a given history of one key, for histories that random
/// steps reach too rarely. Nodes are named by their IDs, and messages arrive at once unless a step loses them.
/// </summary>
internal sealed class ModelHistory
{
    public const int TtlMs = 1_000;
    private const int Key = 0;

    private readonly ModelCluster _cluster;
    private readonly ModelWrites _writes;
    private readonly ModelRepair _repair;
    private readonly ModelAgreements _agreements;
    private ReplicaSet _leftOut;
    private ulong _stamp;

    public ModelHistory(string layout, ModelDefect defect)
    {
        _cluster = new ModelCluster(1, ModelLayout.Parse(layout, ConsistencyLevel.Quorum), defect) { IsCut = true };
        _cluster.Rates = _cluster.Rates with { LostWrite = 0 };
        _writes = new ModelWrites(_cluster);
        _repair = new ModelRepair(_cluster, _writes);
        _agreements = new ModelAgreements(_cluster, _writes);
    }

    /// <summary>Whether some node has not confirmed a step of an agreement.</summary>
    public bool IsBlocked { get; private set; }

    private ModelNode[] Participants => Array.FindAll(_cluster.Replicas, node => !_leftOut.Contains(node.Id));

    /// <summary>Cuts these nodes off from the others, and heals an earlier cut.</summary>
    public ModelHistory Cut(params int[] nodes) => Do(() => _cluster.Away = SetOf(nodes));

    public ModelHistory Heal() => Cut();

    public ModelHistory Wait(int ms) => Do(() => _cluster.NowMs += ms);

    public ModelHistory Set(int node, int ttlMs = 0) => Do(() => _writes.Set(_cluster.Nodes[node], Key, ttlMs));

    public ModelHistory Delete(int node) => Do(() => _writes.Delete(_cluster.Nodes[node], Key));

    public ModelHistory Persist(int node) => Do(() => _writes.Renew(_cluster.Nodes[node], Key, 0));

    /// <summary>Extends the TTL, but no other replica receives the write.</summary>
    public ModelHistory RenewAndFail(int node)
    {
        _cluster.Rates = _cluster.Rates with { LostWrite = 1 };
        _writes.Renew(_cluster.Nodes[node], Key, TtlMs);
        _cluster.Rates = _cluster.Rates with { LostWrite = 0 };
        return this;
    }

    /// <summary>Delivers a delayed message with the last write.</summary>
    public ModelHistory Receive(int node) =>
        Do(() => _writes.Receive(_cluster.Nodes[node], _cluster.Checker.Writes[^1]));

    public ModelHistory Expire(int node) => Do(() => _writes.Expire(_cluster.Nodes[node], Key));

    public ModelHistory DeliverHints(int node)
    {
        for (int attempt = 0; attempt < 10; attempt++)
            Do(() => _writes.DeliverHint(_cluster.Nodes[node]));
        return this;
    }

    public ModelHistory Pull(int node, params int[] peers) =>
        peers.Aggregate(this, (_, peer) => Do(() => _repair.Pull(_cluster.Nodes[node], _cluster.Nodes[peer])));

    /// <summary>Lets a replica learn the watermark of a peer, as a refused read does.</summary>
    public ModelHistory Learn(int node, int peer) =>
        Do(() => _repair.OnPeerWatermark(_cluster.Nodes[node], _cluster.Nodes[peer].Watermark.GcWatermark));

    public ModelHistory Wipe(int node) => Do(() =>
    {
        Array.Clear(_cluster.Nodes[node].Records);
        _cluster.Nodes[node].StartCatchingUp(wasOnlyLeftOut: false);
        _writes.OnDamaged(_cluster.Nodes[node]);
    });

    public ModelHistory Scan(int node) => Do(() => _repair.Scan(_cluster.Nodes[node]));

    /// <summary>
    /// Begins an agreement without the nodes that are cut off. The others try to deliver their hints.
    /// </summary>
    public ModelHistory Close(int lagMs = 0)
    {
        _leftOut = _cluster.Away;
        _stamp = ModelAgreements.StampOf(Participants[0], _cluster.NowMs - lagMs, _leftOut);
        foreach (ModelNode node in _cluster.Nodes.Where(node => !_leftOut.Contains(node.Id)))
        {
            Answer(node, WatermarkStep.Close);
            DeliverHints(node.Id);
            IsBlocked |= Answer(node, WatermarkStep.Close) != WatermarkAnswer.Done;
        }
        return this;
    }

    /// <summary>Runs the Hold step on these replicas, or on all participants.</summary>
    public ModelHistory Hold(params int[] nodes)
    {
        foreach (ModelNode node in Participants.Where(node => nodes.Length == 0 || nodes.Contains(node.Id)))
        {
            if (IsBlocked)
                break;
            Answer(node, WatermarkStep.Hold);
            Pull(node.Id, [.. Participants.Where(peer => peer != node).Select(peer => peer.Id)]);
            IsBlocked |= Answer(node, WatermarkStep.Hold) != WatermarkAnswer.Done;
        }
        return this;
    }

    public ModelHistory RaiseAndCollect()
    {
        foreach (ModelNode node in Participants.Where(_ => !IsBlocked))
        {
            Answer(node, WatermarkStep.Raise);
            _agreements.Collect(node);
        }
        return this;
    }

    /// <summary>Makes up to two attempts, because a hint that arrives below the fence cancels the first.</summary>
    public ModelHistory Agree()
    {
        if (!Close().Hold().RaiseAndCollect().IsBlocked)
            return this;
        IsBlocked = false;
        return Wait(1).Close().Hold().RaiseAndCollect();
    }

    /// <summary>Heals the cluster, and returns the first violation of the whole history, or null.</summary>
    public string? Finish()
    {
        Heal();
        foreach (ModelNode node in _cluster.Nodes)
            DeliverHints(node.Id);
        foreach (ModelNode node in _cluster.Replicas)
            Pull(node.Id, [.. _cluster.Replicas.Where(peer => peer != node).Select(peer => peer.Id)]);
        _cluster.CheckSettled();
        return _cluster.Checker.Violation;
    }

    private static ReplicaSet SetOf(int[] nodes) => nodes.Aggregate(ReplicaSet.Empty, (set, node) => set.With(node));

    private WatermarkAnswer Answer(ModelNode node, WatermarkStep step) =>
        _agreements.Answer(node, step, _stamp, _leftOut);

    private ModelHistory Do(Action step)
    {
        step();
        _cluster.DeliverAll();
        foreach (ModelNode node in _cluster.Replicas)
            _cluster.Checker.CheckDeletedValues(node, catchesUpFromAll: false);
        return this;
    }
}
