using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Core.Replication;

namespace Torc.Tests.Core.Repair.Watermarks;

/// <summary>Raises the watermarks of a <see cref="WatermarkModel"/>, and collects the tombstones below them.</summary>
internal sealed class ModelAgreements(ModelCluster cluster, ModelWrites writes)
{
    private const int LagMsMax = 30;

    private readonly HashSet<ulong> _stamps = [];

    private readonly ClusterMap _coverageMap = cluster.Defect == ModelDefect.IgnoresFallbacks
        ? ModelLayout.WithoutSloppyQuorums(cluster.Map)
        : cluster.Map;

    /// <summary>Begins an attempt, or asks the nodes that its current step is waiting for.</summary>
    public void Lead(ModelNode leader)
    {
        if ((!IsLeading(leader) || cluster.Random.Chance(0.01)) && !TryBegin(leader))
            return;
        (WatermarkAgreement agreement, ReplicaSet leftOut) = leader.Attempt!.Value;
        WatermarkStep step = agreement.Step;
        foreach (ModelNode node in cluster.Nodes.Where(node => agreement.Awaits((ushort)node.Id)))
        {
            if (!cluster.Reaches(leader, node))
            {
                leader.Attempt = null;
                return;
            }
            cluster.Send(() =>
            {
                WatermarkAnswer answer = Answer(node, step, agreement.Stamp, leftOut);
                if (cluster.Random.Chance(0.8))
                    agreement.Answered((ushort)node.Id, step, answer);
                else
                    cluster.Send(() => agreement.Answered((ushort)node.Id, step, answer));
            });
        }
    }

    public void Collect(ModelNode node)
    {
        for (int key = 0; key < ModelNode.Keys && node.Raised is { } round; key++)
        {
            if (node.Records[key] is not { Row.IsDelete: true } record || record.Row.Max > round.Stamp
                || record.Position > round.Position
                || (record.ListedMs > ModelRow.MsOf(round.Stamp) && cluster.Defect != ModelDefect.IgnoresListingTime))
                continue;
            node.Records[key] = null;
            cluster.Checker.OnCollected(key, record.Row, round.Stamp);
            cluster.Count(ModelEvent.Collected);
        }
    }

    public static ulong StampOf(ModelNode leader, long ms, ReplicaSet leftOut)
    {
        ulong stamp = ModelRow.VersionAt(ms, ReplicaSet.ReplicasMax) + (ulong)leader.Id;
        return leftOut.IsEmpty ? stamp : LeftOutRule.Mark(stamp);
    }

    public WatermarkAnswer Answer(ModelNode node, WatermarkStep step, ulong stamp, ReplicaSet leftOut) => step switch
    {
        _ when !node.IsInSync => WatermarkAnswer.Refused,
        WatermarkStep.Close => Close(node, stamp, leftOut),
        WatermarkStep.Hold => Hold(node, stamp),
        _ => Raise(node, stamp, leftOut),
    };

    private static bool IsLeading(ModelNode node) => node.Attempt?.Agreement is { IsFinished: false, HasFailed: false };

    private static ushort[] IdsOf(ReplicaSet nodes) =>
        [.. Enumerable.Range(0, ReplicaSet.ReplicasMax).Where(nodes.Contains).Select(id => (ushort)id)];

    private bool TryBegin(ModelNode leader)
    {
        // A leader usually backs off while another leader's attempt is in progress.
        bool yields = Array.Exists(
            cluster.Replicas, other => other != leader && cluster.Reaches(leader, other) && IsLeading(other));
        if (!leader.IsInSync || (yields && !cluster.Random.Chance(0.01)) || !cluster.Random.Chance(0.3))
            return false;
        ReplicaSet leftOut = cluster.Away.Contains(leader.Id)
            ? cluster.Where(node => !cluster.Reaches(leader, node))
            : cluster.Away;
        if (cluster.Random.Chance(0.3))
            leftOut = leftOut.Or(cluster.Where(node => !node.IsInSync));
        ulong stamp = StampOf(leader, cluster.NowMs - cluster.Random.Below(LagMsMax), leftOut);
        if (stamp <= leader.Watermark.GcWatermark || !MayLeaveOut(IdsOf(leftOut)) || !_stamps.Add(stamp))
            return false;
        ushort[] nodes = IdsOf(ReplicaSet.FirstN(cluster.Nodes.Length).Except(leftOut));
        leader.Attempt = (new WatermarkAgreement(stamp, nodes, IdsOf(cluster.AllReplicas.Except(leftOut))), leftOut);
        writes.OnLeftOut(leftOut);
        return true;
    }

    private bool MayLeaveOut(ushort[] leftOut) => LeftOutRule.LeavesMajority(cluster.Map, 0, leftOut)
        && (cluster.Defect == ModelDefect.IgnoresCoverage || LeftOutRule.KeepsPromisedWrites(_coverageMap, 0, leftOut));

    private WatermarkAnswer Close(ModelNode node, ulong stamp, ReplicaSet leftOut)
    {
        node.Absent = leftOut;
        ReplicaSet skipped = cluster.Defect == ModelDefect.SkipsHintsForAbsent ? leftOut : default;
        if (node.Hints.Exists(hint => hint.Write.Row.Max <= stamp && !skipped.Contains(hint.Target)))
            return WatermarkAnswer.NotYet;
        node.Close(stamp, leftOut);
        return WatermarkAnswer.Done;
    }

    private WatermarkAnswer Hold(ModelNode node, ulong stamp)
    {
        if (node.Hold?.Stamp != stamp)
        {
            if (node.Hold?.Stamp > stamp || node.Closed?.Stamp != stamp)
                return WatermarkAnswer.Refused;
            node.Hold = node.Closed;
        }
        ModelRound hold = node.Hold!;
        if (!hold.LeftOut.IsEmpty && node.Watermark.MergedUpTo < stamp
            && (node.Watermark.ClosedUpTo > stamp || node.CanceledUpTo >= stamp))
            return WatermarkAnswer.Refused;
        if (!cluster.AllReplicas.Without(node.Id).Except(hold.Pulled).Except(hold.LeftOut).IsEmpty
            && cluster.Defect != ModelDefect.SkipsHold)
            return WatermarkAnswer.NotYet;
        node.Watermark = node.Watermark.Hold(stamp);
        return WatermarkAnswer.Done;
    }

    private WatermarkAnswer Raise(ModelNode node, ulong stamp, ReplicaSet leftOut)
    {
        if (!node.Watermark.MayRaise(stamp))
            return WatermarkAnswer.Refused;
        node.Watermark = node.Watermark.Raise(stamp);
        cluster.Checker.CheckValuesUpTo(node, stamp);
        cluster.Count(leftOut.IsEmpty ? ModelEvent.Raised : ModelEvent.RaisedWithoutSome);
        foreach (int id in leftOut)
            cluster.Nodes[id].LeftOutOf = Math.Max(cluster.Nodes[id].LeftOutOf, stamp);
        if (node.Hold?.Stamp == stamp)
            node.Raised = node.Hold;
        return WatermarkAnswer.Done;
    }
}
