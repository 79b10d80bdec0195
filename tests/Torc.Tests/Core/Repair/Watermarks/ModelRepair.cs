using Torc.Core.Repair;
using Torc.Core.Replication;

namespace Torc.Tests.Core.Repair.Watermarks;

/// <summary>The exchanges, catch-ups and scans of a <see cref="WatermarkModel"/>, which compare watermarks.</summary>
internal sealed class ModelRepair(ModelCluster cluster, ModelWrites writes)
{
    /// <summary>The fence of reads and scans: each replica must have held the other's watermark.</summary>
    public static bool MayMerge(ReplicaWatermark one, ReplicaWatermark other) =>
        one.MayRaise(other.GcWatermark) && other.MayRaise(one.GcWatermark);

    /// <summary>
    /// Runs an exchange in two steps: the peer's watermarks are read now, and its rows when the message is delivered.
    /// </summary>
    public void Pull(ModelNode node, ModelNode from)
    {
        if (!cluster.Reaches(node, from))
            return;
        (int, int) incarnations = (node.Incarnation, from.Incarnation);
        ModelRound? hold = node.Hold;
        bool wasInSync = from.IsInSync;
        ReplicaWatermark theirs = wasInSync ? from.Watermark : default;
        OnPeerWatermark(node, theirs.GcWatermark);
        ModelCatchUp? catchUp = node.CatchUp;
        // A participant that catches up may have forgotten its Hold step, and so its fence.
        if (catchUp is not null && from.Closed?.LeftOut.Contains(node.Id) != true)
            from.CancelFencedAgreements();
        cluster.Send(() =>
        {
            // The peer may have collected more tombstones if its watermark has risen since the pull began.
            bool hasRisen = wasInSync && from.Watermark.GcWatermark != theirs.GcWatermark;
            if ((node.Incarnation, from.Incarnation) != incarnations || from.IsInSync != wasInSync
                || node.CatchUp != catchUp || (hasRisen && (catchUp is not null || hold is not null)))
                return;
            CopyRows(node, from, theirs);
            if (wasInSync && hold is not null)
                hold.Pulled = hold.Pulled.With(from.Id);
            if (catchUp is not null)
                OnPulled(node, catchUp, from, theirs);
        });
    }

    /// <summary>Lists the keys of a quorum: the coordinator's now, and each peer's when the request arrives.</summary>
    public void Scan(ModelNode node)
    {
        ReplicaSet peers = cluster.Where(peer => peer != node && cluster.Reaches(node, peer)).And(cluster.AllReplicas);
        if (!node.IsInSync || peers.Count < cluster.Quorum - 1)
            return;
        while (peers.Count >= cluster.Quorum)
            peers = peers.Without(cluster.AnyOf(peers)!.Id);
        ReplicaWatermark sent = node.Watermark;
        ModelRow[] merged = node.List();
        Action<ModelRow[]> check = cluster.Checker.BeginScan(cluster.Quorum);
        foreach (int id in peers)
        {
            cluster.Send(() =>
            {
                ModelNode peer = cluster.Nodes[id];
                if (!peers.Contains(id) || !peer.IsInSync || !PassesFence(node, sent, peer))
                    return;
                for (int key = 0; key < merged.Length; key++)
                    merged[key] = merged[key].Merge(peer[key]);
                peers = peers.Without(id);
                if (!peers.IsEmpty)
                    return;
                cluster.Count(ModelEvent.ScanAnswered);
                check(merged);
            });
        }
    }

    private bool PassesFence(ModelNode node, ReplicaWatermark sent, ModelNode peer)
    {
        if (cluster.Defect == ModelDefect.ScansWithoutFence || MayMerge(sent, peer.Watermark))
            return true;
        cluster.Count(ModelEvent.ScanRefused);
        OnPeerWatermark(node, peer.Watermark.GcWatermark);
        OnPeerWatermark(peer, sent.GcWatermark);
        return false;
    }

    public void OnPeerWatermark(ModelNode node, ulong watermark)
    {
        node.HighestSeen = Math.Max(node.HighestSeen, watermark);
        if (watermark <= node.Watermark.GcWatermark || !node.IsInSync)
            return;
        if (node.Watermark.MayRaise(watermark))
            node.Watermark = node.Watermark.Raise(watermark);
        else if (cluster.Defect == ModelDefect.AdoptsWatermarkUnchecked && node.LeftOutOf >= watermark)
            node.Watermark = node.Watermark.CaughtUp(watermark, watermark);
        else
            node.StartCatchingUp(wasOnlyLeftOut: true);
    }

    private void CopyRows(ModelNode node, ModelNode from, ReplicaWatermark theirs)
    {
        ulong pruneBelow = node.IsInSync ? 0 : theirs.GcWatermark;
        var watermarks =
            new ExchangeWatermarks(Math.Max(node.WatermarkInEffect, pruneBelow), theirs.ProvenLiveUpTo, pruneBelow);
        for (int key = 0; key < ModelNode.Keys; key++)
        {
            ModelRow row = from[key];
            if (row.IsAbsent)
                Prune(node, key, watermarks.PruneBelow);
            else if (watermarks.UntrustedBelow != 0)
                writes.Store(node, key, row);
            else if (!(node[key].IsAbsent && row.IsDelete && row.Max <= watermarks.Own))
                node.Merge(key, row, cluster.NowMs);
        }
        node.ClockMs = Math.Max(node.ClockMs, from.ClockMs);
    }

    private void Prune(ModelNode node, int key, ulong below)
    {
        if (node[key].IsAbsent || node[key].Base > below)
            return;
        if (node[key].Max <= below || cluster.Defect != ModelDefect.StoresImpliedDeletes)
            node.Records[key] = null;
        else
            node.Merge(key, ModelRow.Tombstone(below), cluster.NowMs);
        cluster.Count(ModelEvent.Pruned);
    }

    private void OnPulled(ModelNode node, ModelCatchUp catchUp, ModelNode from, ReplicaWatermark theirs)
    {
        catchUp.Pulled = catchUp.Pulled.With(from.Id);
        catchUp.PulledInSync = from.IsInSync ? catchUp.PulledInSync.With(from.Id) : catchUp.PulledInSync;
        catchUp.Watermark = Math.Max(catchUp.Watermark, theirs.GcWatermark);
        catchUp.Proven = Math.Max(catchUp.Proven, theirs.ProvenLiveUpTo);
        if (IsComplete(node, catchUp))
        {
            node.BecomeInSync();
        }
        else if (HasRejoined(node, catchUp))
        {
            cluster.Count(ModelEvent.Rejoined);
            node.BecomeInSync();
        }
    }

    private bool IsComplete(ModelNode node, ModelCatchUp catchUp)
    {
        ReplicaSet local = cluster.SiteOf(node).And(cluster.AllReplicas);
        int replicas = cluster.Replicas.Length;
        return CompletionRule.IsInSync(replicas, replicas - 1, catchUp.Pulled, catchUp.PulledInSync)
            && (local.Without(node.Id).Except(catchUp.Pulled).IsEmpty
                || CompletionRule.MeetsLocalQuorums(local.Count, local.And(catchUp.PulledInSync).Count));
    }

    private bool HasRejoined(ModelNode node, ModelCatchUp catchUp)
    {
        bool lostNothing = catchUp.WasOnlyLeftOut || cluster.Defect == ModelDefect.DamagedRejoins;
        ulong missed = cluster.Defect == ModelDefect.RejoinsFromLowerWatermark ? 1 : node.HighestSeen;
        return CompletionRule.HasRejoined(lostNothing ? missed : 0, catchUp.Watermark);
    }
}
