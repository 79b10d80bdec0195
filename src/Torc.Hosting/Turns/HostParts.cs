using Torc.Hosting.Peers;
using Torc.Node;
using Torc.Platform.Runtime;

namespace Torc.Hosting.Turns;

/// <summary>
/// The components shared by the classes that drive a node's shards, control plane and pub/sub broker.
/// </summary>
internal sealed record HostParts(
    TorcNode Node, IReplySink Clients, PeerLinks Links, EventSink Events, OutboxPool Outboxes, IFatalErrorHandler FatalErrors)
{
    /// <summary>Passes keyspace notifications to the broker. Set once the broker exists.</summary>
    internal Action<byte[]>? PublishKeyEvents { get; set; }

    internal Alarms Alarms { get; } = new(); // timers that wake shards between ticks

    internal CausalClock Clock { get; } = CausalClock.Of(Node); // a logical clock that orders writes for backups
}
