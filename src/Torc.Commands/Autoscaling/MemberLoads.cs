using System.Collections.Immutable;
using Torc.Core.Maps;
using Torc.Core.Scaling;
using Torc.Node;
using Torc.Node.Clients.Monitoring;
using Torc.Node.Cluster.Messages;

namespace Torc.Commands.Autoscaling;

/// <summary>
/// The current load of every member. The host measures this node's load, and peers report theirs in heartbeats.
/// </summary>
public sealed class MemberLoads
{
    private readonly TorcNode _node;
    private LoadCounts? _before, _spare;
    private volatile NodeLoad? _own;
    private volatile ImmutableDictionary<ushort, LoadMessage> _reports = ImmutableDictionary<ushort, LoadMessage>.Empty;

    internal MemberLoads(TorcNode node) => _node = node;

    /// <summary>Returns a member's load, or null if the member is down or has not reported yet. Thread-safe.</summary>
    public NodeLoad? Of(ushort member) => member == _node.View.Self ? _own : ReportOf(member)?.Load;

    /// <summary>
    /// Samples this node's load. Call it about once a second, from one thread at a time. If the host never calls it,
    /// the node reports no load.
    /// </summary>
    /// <param name="sizes">The current memory and disk usage.</param>
    /// <param name="busyMicros">The total CPU time used so far.</param>
    /// <param name="processors">The number of CPUs that the node can use.</param>
    /// <param name="now">The current time.</param>
    public void Measure(NodeLoad sizes, long busyMicros, double processors, Instant now)
    {
        LoadCounts counts = _spare ?? new LoadCounts();
        counts.Read(_node.Commands, _node.Metrics);
        (counts.MonotonicMicros, counts.ProcessorMicros) = (now.MonotonicMicros, busyMicros);
        if (_before is not null && counts.Since(_before, now.WallMs) is var (_, requests, _, _, p99, processor))
            _own = sizes with { CpuUsage = processor / processors, RequestsPerSecond = requests, P99Micros = p99 };
        (_before, _spare) = (counts, _before);
    }

    internal LoadMessage? ReportOf(ushort member) => _node.View.IsUp(member) ? _reports.GetValueOrDefault(member) : null;

    internal void SendReport(ushort to, Outbox outbox)
    {
        if (_own is { } own && _node.View.Map is { Level: >= ClusterLevel.Scaling })
            new LoadMessage(own, _node.Autoscaler.Provisioner?.Name ?? "", _node.Autoscaler.DecisionReason).Write(outbox.Immediate(to));
    }

    internal bool TryReceive(ushort from, ReadOnlySpan<byte> body)
    {
        if (!LoadMessage.TryRead(body, out LoadMessage? message))
            return false;
        _reports = _reports.SetItem(from, message);
        return true;
    }

    internal void LinkDown(ushort from) => _reports = _reports.Remove(from);
}
