using Torc.Node.Clients.Sessions;
using Torc.Node.Cluster.Control;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Contracts;

/// <summary>
/// What the handler of a <see cref="CommandKind.Session"/> command, such as PING, receives: the connection, the node's
/// view of the cluster, and the buffer for the reply. Such a command never reaches a shard.
/// </summary>
public readonly ref struct SessionContext(Session session, Request request, Instant now, ByteWriter reply)
{
    public Session Session { get; } = session;

    public Request Request { get; } = request;

    /// <summary>The current time, with the wall clock corrected to agree with the majority of the nodes.</summary>
    public Instant Now { get; } = session.View.Clock.Correct(now);

    public ByteWriter Reply { get; } = reply;

    public CommandBuffer Arguments => Request.Arguments;

    public CommandTable Table => Session.Node.Commands;

    /// <summary>This node's current view of the members and their health.</summary>
    public ClusterView View => Session.View;

    /// <summary>The outcomes of the cluster changes that were requested on this node.</summary>
    public IReadOnlyList<ClusterRequestReport> ChangeRequests => Session.Node.Control.Requests;

    /// <summary>The hosting process, with its clients, configuration and memory statistics.</summary>
    public INodeHost Host => Session.Host;
}
