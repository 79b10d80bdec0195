using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Scaling;
using Torc.Node.Commands.Cluster;
using Torc.Node.Control;

namespace Torc.Server.Health;

/// <summary>Makes a member's <see cref="Outlook"/> of its view.</summary>
internal static class Outlooks
{
    /// <summary>Null for a node that is no member.</summary>
    internal static Outlook? Of(ClusterView view, Func<int, bool> isCompleteHere)
    {
        if (view is not { Standing: Standing.Member, Map: { } map })
            return null;
        KeyspaceSettings defaults = map.Keyspaces[0];
        int isShort = 0, atRisk = 0;
        for (int partition = 0; partition < map.PartitionCount; partition++)
        {
            (int DataCentre, bool Counts)[] replicas = [.. map.ReplicasOf(partition).ToArray().Select(node =>
                (map.DataCentreOf(node), view.IsUp(node) && (node == view.Self ? isCompleteHere(partition) : view.IsPeerComplete(node, partition))))];
            int here = map.DataCentreOf(view.Self), spare = Math.Min(Spare(defaults.Read, replicas, here), Spare(defaults.Write, replicas, here));
            isShort += spare < 0 ? 1 : 0;
            atRisk += spare == 0 && !Array.TrueForAll(replicas, static replica => replica.Counts) ? 1 : 0;
        }
        ScalingPolicy scaling = ScalingState.Of(map).Policy;
        return new Outlook
        {
            Members = [.. map.Nodes.Select(node =>
                new MemberStatus(node.Id, node.State.ToString().ToLowerInvariant(), view.IsUp(node.Id), map.Voters.Contains(node.Id), view.HasSlowDisk(node.Id)))],
            PartitionsShort = isShort,
            PartitionsAtRisk = atRisk,
            Candidates = [.. view.Candidates.Select(static node => node.PeerAddress)],
            Scaling = new ScalingOutlook(scaling.Word, scaling.NodesMin, scaling.NodesMax),
            IsChanging = map.IsChanging,
            Waits = ChangeWaits.Of(view),
        };
    }

    /// <summary>How many more replicas of a partition count than a level takes, for a client in the data centre <paramref name="here"/>; below 0: too few.</summary>
    internal static int Spare(ConsistencyLevel level, (int DataCentre, bool Counts)[] replicas, int here) =>
        replicas.Where(replica => !Levels.IsLocal(level) || replica.DataCentre == here)
            .GroupBy(replica => level == ConsistencyLevel.EachQuorum ? replica.DataCentre : 0)
            .Select(together => together.Count(static replica => replica.Counts) - Levels.Required(level, together.Count()))
            .DefaultIfEmpty(-1)
            .Min();
}
