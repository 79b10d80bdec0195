using Torc.Base;
using Torc.Node;
using Torc.Node.Cluster.Control;
using Torc.Platform.Logging;

namespace Torc.Hosting.Control;

/// <summary>
/// Logs why a peer is considered down. The control plane handles one input per turn, including every timer tick, so a
/// long gap between two turns means that this process was paused. Peers that seem down right after such a pause are not
/// blamed for it. Only the control plane's turns call this class.
/// </summary>
internal sealed class PeerDownLog(ILogger log)
{
    /// <summary>Connections that peers closed during a pause are noticed within this time after it.</summary>
    private const long AfterPauseMs = 1_000;

    private ControlWork _work;
    private long? _lastTurnMicros; // null until ticks have started
    private long _afterPauseEndsMicros;
    private long _silenceMs;

    /// <param name="work">The input of the turn.</param>
    /// <param name="now">When the turn began.</param>
    /// <param name="silenceMs">How long a peer may be silent before it is considered down.</param>
    internal void BeginTurn(in ControlWork work, Instant now, long silenceMs)
    {
        _work = work;
        _silenceMs = silenceMs;
        if (_lastTurnMicros is null && work.Kind != ControlWorkKind.Tick)
            return;
        long gapMs = (now.MonotonicMicros - _lastTurnMicros ?? 0) / Instant.MicrosPerMs;
        _lastTurnMicros = now.MonotonicMicros;
        if (gapMs < silenceMs / 2)
            return;
        log.Paused(gapMs / 1000.0);
        _afterPauseEndsMicros = now.MonotonicMicros + AfterPauseMs * Instant.MicrosPerMs;
    }

    /// <param name="events">The events of the turn.</param>
    /// <param name="before">The view before the turn.</param>
    internal void OnEvents(List<NodeEvent> events, ClusterView before)
    {
        foreach (NodeEvent nodeEvent in events)
        {
            if (nodeEvent.Kind != NodeEventKind.PeerDown)
                continue;
            if (_lastTurnMicros < _afterPauseEndsMicros)
                log.PeerLostInPause(nodeEvent.Node);
            else
                log.PeerDown(nodeEvent.Node, ReasonFor(nodeEvent.Node, before), nodeEvent.Detail ?? "");
        }
    }

    private string ReasonFor(ushort node, ClusterView before)
    {
        if (before.PeerOf(node) is { IsStopping: true })
            return "it was shut down";
        // In a cluster that opens links only when needed, a peer with no measured latency has no direct link.
        if (before.UsesLinksOnDemand && before.PeerOf(node) is { LatencyMicros: 0 })
            return "the voters have lost contact with it, or a new connection to it failed";
        return _work.Kind == ControlWorkKind.LinkDown && _work.Node == node
            ? $"the connection ended: {_work.Payload}"
            : $"no heartbeat for at least {_silenceMs} ms; it is paused, overloaded or unreachable";
    }
}
