using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Node.Cluster.Messages;

namespace Torc.Node.Cluster.Control;

/// <summary>Connects <see cref="ClockAgreement"/> to the heartbeats and the cluster map.</summary>
internal sealed class ClusterClock(TorcNode node)
{
    /// <summary>A peer's clock counts for this many times as long as its link may be silent.</summary>
    private const int SilencesKept = 3;

    private readonly ClockAgreement _agreement = new();
    private ushort[] _counted = [];
    private long _keptMicros;
    private bool _reportsAgreedTime;

    /// <param name="map">The map in use.</param>
    /// <param name="usesLinksOnDemand">If true, only the voters' clocks count, because only they link to all.</param>
    /// <param name="linkSilenceMs">How long a link may be silent before its peer counts as down.</param>
    public void OnNewMap(ClusterMap map, bool usesLinksOnDemand, long linkSilenceMs)
    {
        _counted = [.. map.Nodes
            .Where(static member => member.State is NodeState.Normal or NodeState.Leaving)
            .Where(member => !usesLinksOnDemand || map.Voters.Contains(member.Id))
            .Select(static member => member.Id)];
        _keptMicros = SilencesKept * linkSilenceMs * Instant.MicrosPerMs;
        _reportsAgreedTime = map.Level >= ClusterLevel.AgreedTime;
    }

    public void OnEcho(ushort from, in HeartbeatMessage echo, Instant now) =>
        _agreement.Observe(from, echo.WallMs, echo.AgreedOffsets, echo.SentMicros, now);

    /// <inheritdoc cref="ClockAgreement.AgreedOffsets"/>
    public EpochRange? OffsetsToReport(Instant now) => _reportsAgreedTime ? _agreement.AgreedOffsets(now) : null;

    /// <summary>
    /// Whether requests may use a member. Until this node knows the time, it first waits for the member's clock, so
    /// that a quorum never runs on this node's clock alone. In a large cluster, any voter's clock will do.
    /// </summary>
    public bool MayUse(ushort member) => _agreement.IsTimeKnown || member == node.Identity.Self.Id
        || _agreement.HasMeasured(member) || (!_counted.Contains(member) && _agreement.HasMeasuredAny);

    public AgreedClock Measure(Instant now)
    {
        // Until the time is known, old measurements are better than none.
        if (_agreement.IsTimeKnown)
            _agreement.ForgetBefore(now.MonotonicMicros - _keptMicros);
        AgreedClock agreed = _agreement.Agree(node.Identity.Self.Id, _counted, node.Options.ClockSkewMsMax, now);
        return agreed with { UncorrectedMsMax = node.Options.ClockUncorrectedMsMax };
    }
}
