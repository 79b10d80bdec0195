using Torc.Core.Maps;
using Torc.Core.Replication;

namespace Torc.Tests.Core.Repair.Watermarks;

/// <summary>The writes of a <see cref="WatermarkModel"/>: SET, DEL, TTL changes, expiry and hinted handoff.</summary>
internal sealed class ModelWrites(ModelCluster cluster)
{
    private const int SkewMs = 32;

    /// <summary>A TTL of 0 means none.</summary>
    public void Set(ModelNode node, int key, int ttlMs)
    {
        if (!node.IsInSync)
            return;
        ulong version = NextVersion(node, key);
        var row = new ModelRow(version, IsDelete: false);
        row = ttlMs == 0 ? row : row with { Expiry = version, DeadlineMs = cluster.NowMs + ttlMs };
        Replicate(node, new ModelWrite(key, row, node.Id), mayHint: true);
    }

    public void Delete(ModelNode node, int key)
    {
        if (!node.IsInSync)
            return;
        ModelRow row = ModelRow.Tombstone(NextVersion(node, key));
        cluster.Checker.OnEnded(key, row);
        Replicate(node, new ModelWrite(key, row, node.Id), mayHint: true);
    }

    /// <summary>
    /// Extends a TTL, or removes it if <paramref name="extraMs"/> is 0. A quorum must agree on the row, and the
    /// coordinator must find it unexpired.
    /// </summary>
    public void Renew(ModelNode node, int key, int extraMs)
    {
        ModelRow row = node[key];
        if (!node.IsInSync || !row.IsLive || row.DeadlineMs == 0)
            return;
        ReplicaSet agreeing = cluster.Where(peer => peer.IsInSync && peer[key] == row && cluster.Reaches(node, peer)
            && ModelRepair.MayMerge(node.Watermark, peer.Watermark));
        if (agreeing.Count < cluster.Quorum)
            return;
        ulong version = NextVersion(node, key);
        long deadlineMs = extraMs == 0 ? 0 : row.DeadlineMs + extraMs;
        if (ModelRow.MsOf(version) >= row.DeadlineMs)
            return;
        cluster.Count(ModelEvent.Renewed);
        Replicate(node, new ModelWrite(key, row.Renewed(version, deadlineMs), node.Id), mayHint: false);
    }

    /// <summary>Turns a due row into a tombstone without asking any other replica, and then tells them.</summary>
    public void Expire(ModelNode node, int key)
    {
        ModelRow row = node[key];
        bool isRenewed = row.Expiry > row.Base;
        if (!row.IsLive || row.DeadlineMs == 0 || row.DeadlineMs > cluster.NowMs
            || (isRenewed && cluster.Defect != ModelDefect.ExpiresRenewedRows))
            return;
        cluster.Checker.OnEnded(key, row);
        cluster.Count(ModelEvent.Expired);
        ModelRow tombstone = cluster.Defect == ModelDefect.ExpiresWithNewVersion
            ? ModelRow.Tombstone(NextVersion(node, key))
            : row.Expired();
        node.Merge(key, tombstone, cluster.NowMs);
        foreach (ModelNode peer in cluster.Replicas)
        {
            if (peer != node && cluster.Reaches(node, peer) && !cluster.Random.Chance(cluster.Rates.LostWrite))
                cluster.Send(() => TryApply(peer, key, tombstone));
        }
    }

    /// <summary>Sends a hint to its target, or to the remaining replicas if agreements leave the target out.</summary>
    public void DeliverHint(ModelNode fallback)
    {
        if (fallback.Hints.Count == 0)
            return;
        ModelHint hint = fallback.Hints[cluster.Random.Below(fallback.Hints.Count)];
        bool redirects = fallback.Absent.Contains(hint.Target)
            && cluster.Defect is not (ModelDefect.SkipsHintsForAbsent or ModelDefect.AwaitsHintsForAbsent);
        ReplicaSet owners = redirects ? cluster.AllReplicas.Except(fallback.Absent) : ReplicaSet.Single(hint.Target);
        ReplicaSet answered = default, stored = default;
        foreach (int id in owners)
        {
            if (!cluster.Reaches(fallback, cluster.Nodes[id]))
                continue;
            cluster.Send(() =>
            {
                answered = answered.With(id);
                if (TryApply(cluster.Nodes[id], hint.Write.Key, hint.Write.Row))
                    stored = stored.With(id);
                // A hint that the fence rejects is dropped.
                if ((stored.Count < cluster.Quorum && answered != owners) || !fallback.Hints.Remove(hint))
                    return;
                if (redirects)
                    cluster.Count(ModelEvent.HintRedirected);
                else if (hint.Write.State == ModelWriteState.OnlyHinted && !fallback.Absent.Contains(hint.Target))
                    hint.Write.State = ModelWriteState.Unprotected;
            });
        }
    }

    /// <summary>Withdraws the acknowledgments of a replica that has lost rows.</summary>
    public void OnDamaged(ModelNode node)
    {
        foreach (ModelWrite write in cluster.Checker.Writes)
        {
            if (write.State == ModelWriteState.Pending && write.Coordinator == node.Id)
                write.State = ModelWriteState.Unprotected;
            else if (write.State == ModelWriteState.Pending)
                write.Stored = write.Stored.Without(node.Id);
            else if (write.State is ModelWriteState.Sloppy or ModelWriteState.OnlyHinted)
                write.State = write.State == ModelWriteState.Sloppy && HoldersOf(write).Count == write.Hinted.Count
                    ? ModelWriteState.OnlyHinted
                    : ModelWriteState.Unprotected;
        }
        OnLeftOut(cluster.Where(fallback => Array.Exists(cluster.Replicas, leader =>
            leader.Attempt?.LeftOut.Contains(fallback.Id) == true || leader.Absent.Contains(fallback.Id))));
    }

    public void OnLeftOut(ReplicaSet nodes)
    {
        foreach (ModelWrite write in cluster.Checker.Writes)
        {
            if (write.State == ModelWriteState.OnlyHinted && !HoldersOf(write).And(nodes).IsEmpty)
                write.State = ModelWriteState.Unprotected;
        }
    }

    /// <summary>
    /// Stores a write. If the key has no record, a write on a base at or below the watermark is ignored, because the
    /// key's tombstone may have been collected.
    /// </summary>
    public void Store(ModelNode node, int key, ModelRow row)
    {
        ulong watermark = node.WatermarkInEffect;
        if (!node[key].IsAbsent || (node.IsInSync ? row.Base : row.Max) > watermark)
            node.Merge(key, row, cluster.NowMs);
        else if (row.Max > watermark && cluster.Defect == ModelDefect.StoresImpliedDeletes)
            node.Merge(key, row.Merge(ModelRow.Tombstone(watermark)), cluster.NowMs);
    }

    private ReplicaSet HoldersOf(ModelWrite write) =>
        cluster.Where(node => node.Hints.Exists(hint => hint.Write == write));

    /// <summary>
    /// An absent replica's clock may lag by any amount, so it issues the lowest timestamp that it may.
    /// </summary>
    private ulong NextVersion(ModelNode node, int key)
    {
        long lowestMs = Math.Max(node.IssuedMs, ModelRow.MsOf(Math.Max(node[key].Max, node.Watermark.ClosedUpTo))) + 1;
        long wallMs = cluster.NowMs + cluster.Random.Below(2 * SkewMs) - SkewMs;
        node.ClockMs = Math.Max(Math.Max(node.ClockMs + 1, lowestMs), wallMs);
        node.IssuedMs = cluster.Away.Contains(node.Id) ? lowestMs : node.ClockMs;
        return ModelRow.VersionAt(node.IssuedMs, node.Id);
    }

    private void Replicate(ModelNode node, ModelWrite write, bool mayHint)
    {
        cluster.Checker.Writes.Add(write);
        Receive(node, write);
        ReplicaSet fallbacks = cluster.Where(other => cluster.Reaches(node, other)).Except(cluster.AllReplicas);
        foreach (ModelNode peer in cluster.Replicas.Where(peer => peer != node))
        {
            bool seemsUp = cluster.Reaches(node, peer)
                && (fallbacks.IsEmpty || !cluster.Random.Chance(cluster.Rates.LostWrite / 2));
            if (seemsUp && !cluster.Random.Chance(cluster.Rates.LostWrite))
                cluster.Send(() => Receive(peer, write));
            if (seemsUp || !mayHint || cluster.AnyOf(fallbacks.And(cluster.SiteOf(peer))) is not { } fallback)
                continue;
            fallbacks = fallbacks.Without(fallback.Id);
            cluster.Send(() => ReceiveHint(fallback, peer.Id, write));
        }
    }

    public void Receive(ModelNode node, ModelWrite write)
    {
        if (!TryApply(node, write.Key, write.Row) || !node.IsInSync || !node[write.Key].Contains(write.Row)
            || write.State != ModelWriteState.Pending)
            return;
        write.Stored = write.Stored.With(node.Id);
        Decide(write);
    }

    private void ReceiveHint(ModelNode fallback, int target, ModelWrite write)
    {
        if (write.Row.Max <= fallback.Watermark.ClosedUpTo || write.Hinted.Contains(target))
            return;
        fallback.Hints.Add(new ModelHint(target, write));
        write.Hinted = write.Hinted.With(target);
        if (write.State == ModelWriteState.Pending)
            Decide(write);
    }

    private void Decide(ModelWrite write)
    {
        QuorumRule rule = JointRules.Of(cluster.Map, cluster.Map.Keyspaces[0].Write, 0, (ushort)write.Coordinator);
        if (!write.Stored.Contains(write.Coordinator) || !rule.IsMetBy(write.Stored.Or(write.Hinted)))
            return;
        write.State = rule.IsMetBy(write.Stored) ? ModelWriteState.Acknowledged : ModelWriteState.Sloppy;
        if (write.State == ModelWriteState.Sloppy)
            cluster.Count(ModelEvent.SloppyWrite);
    }

    /// <summary>Returns false if the fence rejects the write.</summary>
    private bool TryApply(ModelNode node, int key, ModelRow row)
    {
        node.Observe(row.Max);
        bool isOutdated = row.Max < node[key].Max
            || (row.Max == node[key].Max && cluster.Defect == ModelDefect.AdmitsStoredWrites);
        if (row.Max <= node.Fence && !row.IsDelete && !isOutdated)
        {
            if (row.Max <= node.HighestProven)
                return false;
            if (cluster.Defect != ModelDefect.IgnoresLateWrites)
                node.CancelFencedAgreements();
        }
        Store(node, key, row);
        return true;
    }
}
