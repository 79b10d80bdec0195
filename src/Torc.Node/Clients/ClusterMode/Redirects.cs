using Torc.Core.Maps;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.ClusterMode;

/// <summary>
/// Produces the errors that only cluster clients get: MOVED, from which they learn a slot's master
/// (<see cref="ClientTopology"/>), and the Redis Cluster errors that they retry automatically. Any node can run any
/// command, so a redirect is only an optimization, and without one the command runs as it does on the ordinary port.
/// </summary>
internal static class Redirects
{
    /// <summary>
    /// Writes a MOVED error if all keys of the command are in one slot whose master is another node. To avoid redirect
    /// loops, it does not redirect until the other nodes have had time to see the same master, or while the master uses
    /// a different cluster map (see <see cref="ClientTopology"/>).
    /// </summary>
    public static bool TryWrite(Session session, Request request, Instant now, ByteWriter reply)
    {
        if (request.Kind == CommandKind.Session || SlotOf(request) is not (>= 0 and int slot)
            || RedirectTarget(session.Node, slot, now) is not { } target)
            return false;
        reply.Error($"MOVED {slot} {target.Host}:{target.Port}");
        return true;
    }

    /// <summary>Whether cluster clients are redirected to another node for the slot.</summary>
    public static bool IsElsewhere(TorcNode node, int slot, Instant now) => RedirectTarget(node, slot, now) is not null;

    private static ListedNode? RedirectTarget(TorcNode node, int slot, Instant now)
    {
        if (node.Topology.GetCurrent(now) is not { } topology)
            return null;
        int partition = topology.Map.PartitionOf(slot);
        ushort master = topology.MasterOf(partition);
        // LinkSilenceMs is the failure detection timeout, which gives other nodes time to see the same master.
        if (master == node.View.Self
            || now.MonotonicMicros - topology.MasterSinceMicros(partition)
                < node.Control.LinkSilenceMs * Instant.MicrosPerMs)
            return null;
        if (node.View.PeerOf(master)?.MapEpoch != topology.Map.Epoch
            || topology.Find(master) is not { Host.Length: > 0 } target || IsSelf(topology, node, target))
            return null;
        return target;
    }

    /// <summary>
    /// Translates transient errors after which nothing was applied into CLUSTERDOWN or TRYAGAIN, which cluster clients
    /// retry. Other replies are returned unchanged.
    /// </summary>
    public static ReadOnlySpan<byte> Translate(ReadOnlySpan<byte> reply)
    {
        if (reply.StartsWith("-UNAVAILABLE "u8) || reply.StartsWith("-LOADING "u8))
            return (byte[])[.. "-CLUSTERDOWN"u8, .. reply[reply.IndexOf((byte)' ')..]];
        return reply.StartsWith("-BUSY "u8) ? (byte[])[.. "-TRYAGAIN"u8, .. reply[reply.IndexOf((byte)' ')..]] : reply;
    }

    /// <summary>
    /// Whether the target has the same address as this node, as it does behind a load balancer. A redirect would then
    /// be useless.
    /// </summary>
    private static bool IsSelf(ClientTopology topology, TorcNode node, ListedNode target) =>
        topology.Find(node.View.Self) is { } self && (self.Host, self.Port) == (target.Host, target.Port);

    /// <summary>
    /// Returns the slot that all keys of a command share, or -1 if it has no keys or they are in different slots.
    /// </summary>
    private static int SlotOf(Request request)
    {
        int slot = -1;
        foreach (int position in request.Spec.Keys.Of(request.Arguments))
        {
            int other = Slots.Of(request.Arguments[position]);
            if (slot >= 0 && other != slot)
                return -1;
            slot = other;
        }
        return slot;
    }
}
