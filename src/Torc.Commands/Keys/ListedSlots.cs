using Torc.Node.Clients.ClusterMode;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Keys;

/// <summary>The part of the cluster that KEYS or SCAN lists.</summary>
/// <param name="Partitions">All partitions or, for a cluster client, those of which this node is the master.</param>
/// <param name="CursorSeal">For a cluster client, ties a <see cref="ScanCursor"/> to the current masters.</param>
internal sealed record ListedSlots(IReadOnlyList<ushort> Partitions, ushort CursorSeal = 0)
{
    /// <summary>
    /// Returns null, and ends the command with an error, if a cluster client could miss keys because masters have just
    /// changed (<see cref="MasterChanges"/>). The error is CLUSTERDOWN, after which some clients refresh and retry.
    /// </summary>
    public static ListedSlots? Find(PlanContext context)
    {
        Session session = context.Session;
        if (!session.IsClusterClient || session.Node.Topology.GetCurrent(session.Now) is not { } topology)
            return new ListedSlots(context.Partitions);
        if (session.Node.MasterChanges.HaveSettled(topology, session.Now))
            return new ListedSlots(topology.OwnPartitions, (ushort)topology.MastersHash);
        context.Reply.LimitError("CLUSTERDOWN slots have just moved to another master, so the list could miss keys; "u8
            + "refresh your client's topology, and try again in a few seconds"u8);
        context.Finish();
        return null;
    }
}
