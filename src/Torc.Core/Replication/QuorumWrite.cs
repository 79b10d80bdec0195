namespace Torc.Core.Replication;

public enum WriteDecision
{
    Waiting,

    /// <summary>Enough in-sync replicas have stored the write.</summary>
    Acknowledged,

    /// <summary>
    /// A replica already had a newer version. Retry with a timestamp above <see cref="QuorumWrite.Winner"/>.
    /// </summary>
    Superseded,

    /// <summary>
    /// Too many replicas have failed or are catching up for the level to be met. Reply with a TIMEOUT error.
    /// </summary>
    CannotReach,
}

/// <summary>
/// Counts the acknowledgments of one write. The coordinator's own replica acknowledges like any other, once its record
/// is appended. A decision is final and later answers only raise the counts, so a late acknowledgment can neither undo
/// nor repeat a reply.
/// </summary>
/// <remarks>
/// Replicas that are catching up store the write but do not count, because they may have lost a newer version that the
/// quorum must detect. A hint (a write that a fallback node stores for an unavailable replica) counts only if the
/// caller registers it with <see cref="AwaitHint"/>, and only if too few replicas can be reached to meet the level.
/// Otherwise a fallback that is faster than a healthy replica would end the write, and a quorum read could miss it.
/// <para>
/// The first answer that reports a newer version normally decides Superseded. A plain write waits for the other answers
/// instead, because it has taken effect if a quorum has stored it, and finding that out later is expensive.
/// </para>
/// </remarks>
public sealed class QuorumWrite
{
    private QuorumRule _rule;
    private ReplicaSet _all, _answered, _counted, _failed, _refused, _hintsAwaited, _hintsStored;
    private bool _outlastsRefusals;

    public WriteDecision Decision { get; private set; }

    /// <summary>A replica has reported a newer version.</summary>
    public bool IsContested { get; private set; }

    /// <summary>Greatest version that any answer reported.</summary>
    public Version Winner { get; private set; }

    /// <summary>
    /// The number of replicas that count, either directly or through a hint. It is reported in TIMEOUT errors.
    /// </summary>
    public int Acknowledged => _counted.Or(Hinted).Count;

    public int Required => _rule.Required;

    public bool IsMetBy(ReplicaSet replicas) => _rule.IsMetBy(replicas);

    /// <summary>The replicas that have stored the write, whether or not they are in sync.</summary>
    public ReplicaSet Stored { get; private set; }

    /// <summary>The in-sync replicas that have stored the write.</summary>
    public ReplicaSet Counted => _counted;

    /// <summary>The replicas that count because a fallback node has stored a hint for them.</summary>
    public ReplicaSet Hinted => UsableHints(_hintsStored, reachable: _counted.Or(_refused).Or(Outstanding));

    /// <summary>Whether a fallback node has stored a hint for a replica, even if that hint does not count.</summary>
    public bool HasHintFor(int replica) => _hintsStored.Contains(replica);

    /// <summary>Replicas that neither answered nor failed.</summary>
    public ReplicaSet Outstanding => _all.Except(_answered).Except(_failed);

    /// <param name="replicas">Length of the preference list.</param>
    /// <param name="rule">The replicas that must store the write.</param>
    /// <param name="outlastsRefusals">Whether to wait for a quorum although a replica reports a newer version.</param>
    public void Begin(int replicas, in QuorumRule rule, bool outlastsRefusals = false)
    {
        Check.That(replicas is > 0 and <= ReplicaSet.ReplicasMax);
        _rule = rule;
        _outlastsRefusals = outlastsRefusals;
        IsContested = false;
        _all = ReplicaSet.FirstN(replicas);
        _answered = _counted = _failed = _refused = _hintsAwaited = _hintsStored = Stored = ReplicaSet.Empty;
        Winner = Version.None;
        Decision = WriteDecision.Waiting;
    }

    /// <summary>
    /// Records that a replica has merged the write durably. Only a replica's first answer counts, and it counts even
    /// after <see cref="Fail"/>.
    /// </summary>
    /// <param name="replica">Index in the preference list.</param>
    /// <param name="reflected">
    /// Whether the merged row reflects the write. It does not if the replica had a newer version.
    /// </param>
    /// <param name="winner">Greatest version of the merged row.</param>
    /// <param name="inSync">Whether the replica is in sync.</param>
    public void Acknowledge(int replica, bool reflected, Version winner, bool inSync)
    {
        if (!_all.Contains(replica) || _answered.Contains(replica))
            return;
        _answered = _answered.With(replica);
        Winner = Version.Max(Winner, winner);
        if (reflected)
        {
            Stored = Stored.With(replica);
            if (inSync)
                _counted = _counted.With(replica);
        }
        IsContested |= !reflected;
        Decide();
    }

    /// <summary>
    /// Records that a fallback node was asked to store a hint that counts for the replica. Call this before calling
    /// <see cref="Fail"/> for the replica.
    /// </summary>
    public void AwaitHint(int replica)
    {
        if (_all.Contains(replica))
            _hintsAwaited = _hintsAwaited.With(replica);
    }

    /// <summary>
    /// Records that a fallback node has stored a hint durably. A replica counts only once, even if both it and a
    /// fallback answer.
    /// </summary>
    /// <param name="replica">The index of the replica that the hint is for.</param>
    /// <param name="reflected">False if the fallback already has a newer hint for the same key and replica.</param>
    /// <param name="winner">The greatest version of the key on the fallback.</param>
    public void AcknowledgeHint(int replica, bool reflected, Version winner)
    {
        if (!_hintsAwaited.Contains(replica))
            return;
        _hintsAwaited = _hintsAwaited.Without(replica);
        Winner = Version.Max(Winner, winner);
        if (reflected)
            _hintsStored = _hintsStored.With(replica);
        IsContested |= !reflected;
        Decide();
    }

    /// <summary>Records that the fallback node for a replica refused the hint or went down.</summary>
    public void FailHint(int replica)
    {
        _hintsAwaited = _hintsAwaited.Without(replica);
        Decide();
    }

    /// <summary>
    /// Records that an in-sync replica has refused the write, for example because its disk is full. It still answers
    /// reads, so it counts as reachable.
    /// </summary>
    public void Refuse(int replica)
    {
        _refused = _refused.Or(Outstanding.And(ReplicaSet.Single(replica)));
        Fail(replica);
    }

    /// <summary>Records that a replica will not acknowledge, for example because its link is down.</summary>
    public void Fail(int replica)
    {
        if (!_all.Contains(replica) || _answered.Contains(replica))
            return;
        _failed = _failed.With(replica);
        Decide();
    }

    private void Decide()
    {
        if (Decision != WriteDecision.Waiting)
            return;
        if (IsContested)
            Decision = DecideContested();
        else if (_rule.IsMetBy(_counted.Or(Hinted)))
            Decision = WriteDecision.Acknowledged;
        else if (!_rule.IsMetBy(_counted.Or(Outstanding).Or(PossibleHints)))
            Decision = WriteDecision.CannotReach;
    }

    /// <summary>The hints that may yet count, which they would if the outstanding replicas went down.</summary>
    private ReplicaSet PossibleHints => UsableHints(_hintsStored.Or(_hintsAwaited), reachable: _counted.Or(_refused));

    private ReplicaSet UsableHints(ReplicaSet hints, ReplicaSet reachable) =>
        hints.IsEmpty ? hints : hints.And(_rule.StillUseful(reachable));

    /// <summary>Hints do not count, because the newer version may have been acknowledged first.</summary>
    private WriteDecision DecideContested() =>
        !_outlastsRefusals || !_rule.IsMetBy(_counted.Or(Outstanding)) ? WriteDecision.Superseded
        : _rule.IsMetBy(_counted) ? WriteDecision.Acknowledged
        : WriteDecision.Waiting;
}
