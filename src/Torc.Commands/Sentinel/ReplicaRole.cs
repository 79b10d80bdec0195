using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Sentinel;

/// <summary>
/// Marks the connections to <c>sentinel-replica-port</c>, on which ROLE, INFO and HELLO describe a replica of the same
/// node's client port. Data commands, including writes, work as they do on the client port.
/// </summary>
/// <remarks>
/// The role needs its own port, because a client does not say which role it expects. Predis, ioredis and redis-rb
/// refuse a listed replica that reports the role of a master, and StackExchange.Redis would send it writes.
/// </remarks>
public sealed class ReplicaRole : IPortCommands
{
    private ReplicaRole()
    {
    }

    public static ReplicaRole Instance { get; } = new();

    /// <summary>Call it before the session receives input.</summary>
    public void Attach(Session session) => session.Lookup.PortCommands = this;

    /// <summary>Hides CLUSTER, where StackExchange.Redis would find the client port as another master.</summary>
    CommandSpec? IPortCommands.Resolve(CommandSpec command) => command.Name == "cluster" ? null : command;

    internal static bool AppliesTo(Session session) => session.Lookup.PortCommands is ReplicaRole;

    internal static (string Host, int Port) MasterOf(Session session) =>
        (SentinelInstance.HostOf(session.LocalAddress), session.Node.Identity.Self.RespPort);

    internal static void WriteRole(Session session, ByteWriter reply)
    {
        (string host, int port) = MasterOf(session);
        reply.ArrayHeader(5);
        reply.Bulk("slave"u8);
        reply.Bulk(host);
        reply.Integer(port);
        reply.Bulk("connected"u8);
        reply.Integer(0);
    }
}
