using Torc.Core.Maps;
using Torc.Core.Scaling;

namespace Torc.Node.Cluster.Control;

/// <summary>
/// The autoscaler as <see cref="ControlPlane"/> sees it: it exchanges load reports along with heartbeats, and proposes
/// cluster maps. All calls happen within a turn of the control plane (the handling of one batch of inputs).
/// </summary>
internal interface IAutoscaler
{
    /// <summary>Whether this node makes the scaling decisions, and so needs the load of every member.</summary>
    bool IsController { get; }

    /// <summary>Adds this node's load report to a heartbeat.</summary>
    void SendLoad(ushort to, Outbox outbox);

    /// <summary>Records a peer's load report. Returns false if the message is malformed.</summary>
    bool TryTakeLoad(ushort from, ReadOnlySpan<byte> body);

    void OnLinkDown(ushort from);

    /// <summary>Returns a snapshot of the members and their loads. The cluster must have formed.</summary>
    ClusterSnapshot Observe(ClusterView view, Instant now);

    /// <summary>Returns the next cluster map to propose, or null if no change is needed.</summary>
    ClusterMap? Step(ClusterMap map, Instant now);
}
