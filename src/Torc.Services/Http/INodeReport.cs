using Torc.Platform.Metrics;
using Torc.Services.Health;

namespace Torc.Services.Http;

/// <summary>The node state that the HTTP endpoints report. Any thread may call it at any time.</summary>
public interface INodeReport
{
    /// <summary>A one-line reason why the node does not accept commands, or null if it is ready.</summary>
    string? NotReadyBecause { get; }

    /// <summary>
    /// Like <see cref="NotReadyBecause"/>, but also null if the node is only waiting for other nodes.
    /// </summary>
    string? NotStartedBecause { get; }

    /// <summary>
    /// Describes the requests that a ready node nevertheless refuses or forwards, for example because its disk is full.
    /// Null if there are none.
    /// </summary>
    string? Limitation { get; }

    /// <param name="seconds">The length of the load history to include.</param>
    NodeStatus Self(int seconds);

    /// <summary>
    /// Returns the cluster as this node sees it. The caller queries the other nodes for their statistics.
    /// </summary>
    ClusterStatus Cluster();

    /// <summary>Returns the assignment of partitions to nodes, or null until the cluster has formed.</summary>
    RingStatus? Ring();

    void WriteMetrics(PrometheusWriter to);
}
