using Torc.Node.Cluster.Control;

namespace Torc.Node.Clients.ClusterMode;

/// <summary>
/// Tells whether a slot has just got a new master. A cluster client lists keys by asking each master for its own, and
/// would miss those of a slot that moves between two of its requests, or about which the nodes still disagree.
/// One thread ticks, and any thread may ask.
/// </summary>
/// <remarks>
/// The masters are sampled on ticks, because a node that noticed a change only at the next request would take an old
/// change for a new one. A node that no cluster client has used saves that work.
/// </remarks>
internal sealed class MasterChanges(TorcNode node)
{
    private const long SampleIntervalMicros = 500 * Instant.MicrosPerMs;

    /// <summary>
    /// Changes are ignored for this long after the node has got its map. The nodes of a new cluster become masters one
    /// by one, and programs that wait for it to be ready expect their first commands to work.
    /// </summary>
    private const long StartupMicros = 10_000 * Instant.MicrosPerMs;

    private sealed record Sample(ulong MastersHash, long SettledMicros, bool IsStartup);

    private volatile Sample? _sample;
    private long? _startedMicros;
    private long _nextSampleMicros;

    public void Tick(Instant now)
    {
        ClusterView view = node.View;
        if (now.MonotonicMicros < _nextSampleMicros || view.Map is not { } map)
            return;
        _startedMicros ??= now.MonotonicMicros;
        if (!node.Topology.IsInUse)
            return;
        _nextSampleMicros = now.MonotonicMicros + SampleIntervalMicros;
        ulong hash = ClientTopology.Of(node, view, map, before: null, now).MastersHash;
        long settledMicros = _sample is { IsStartup: false } last && last.MastersHash != hash
            ? now.MonotonicMicros + node.Control.LinkSilenceMs * Instant.MicrosPerMs
            : _sample?.SettledMicros ?? 0;
        _sample = new Sample(hash, settledMicros, IsStartup: now.MonotonicMicros - _startedMicros < StartupMicros);
    }

    /// <summary>Whether the masters have been those of the topology for as long as a failure takes to detect.</summary>
    public bool HaveSettled(ClientTopology topology, Instant now) => _sample is not { IsStartup: false } sample
        || (sample.MastersHash == topology.MastersHash && now.MonotonicMicros >= sample.SettledMicros);
}
