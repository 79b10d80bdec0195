namespace Torc.Core.Replication;

public enum ReadDecision
{
    /// <summary>Not enough in-sync replicas have answered.</summary>
    Waiting,

    /// <summary>The answers agree: reply with the row of <see cref="QuorumRead.DataReplica"/>.</summary>
    Agreed,

    /// <summary>Ask the replicas of <see cref="QuorumRead.TakeDataNeeded"/> for their rows.</summary>
    FetchData,

    /// <summary>Every differing row has arrived. Merge the rows, then call <see cref="QuorumRead.Merged"/>.</summary>
    Merge,

    /// <summary>Send the merged row to the replicas of <see cref="QuorumRead.TakeRepairsNeeded"/> and wait.</summary>
    Repair,

    /// <summary>Enough in-sync replicas have the merged row. Reply with that row.</summary>
    Repaired,

    /// <summary>Too few usable replicas remain to meet the level. Reply with a TIMEOUT error.</summary>
    CannotReach,
}

/// <summary>
/// The state machine of one quorum read. It collects digests, decides which replicas must send their rows, and delays
/// the reply until enough in-sync replicas have the row that it returns, so that quorum reads never go back to an older
/// version.
/// <code>
///  Waiting ──(enough in-sync answers)──► Agreed
///     └──► FetchData ──► Merge ──Merged()──► Repair ──► Repaired          any non-final state ──► CannotReach
/// </code>
/// </summary>
/// <remarks>
/// A replica that is catching up does not count toward the level, because a row that it lacks may still exist, but any
/// row that it returns is merged. A read that requires one replica uses the first in-sync answer as is, and never
/// repairs other replicas. Answers that arrive while rows are being fetched cause no further fetches; they only
/// substitute for replicas that fail. A final decision never changes, and duplicate answers and answers after it are
/// ignored.
/// </remarks>
public sealed class QuorumRead
{
    private readonly ulong[] _digests = new ulong[ReplicaSet.ReplicasMax];
    private QuorumRule _rule;
    private int _local;
    private ulong _mergedDigest;
    private ReplicaSet _all, _answered, _late, _inSync, _withData, _failed, _asked, _holdsMerged, _repairsSent;

    public ReadDecision Decision { get; private set; }

    /// <summary>
    /// The replica whose row to use after <see cref="ReadDecision.Agreed"/>. The local replica is preferred.
    /// </summary>
    public int DataReplica { get; private set; }

    /// <summary>The greatest version that any replica reported.</summary>
    public Version MaxVersion { get; private set; }

    public int Required => _rule.Required;

    /// <summary>
    /// The number of in-sync replicas that have answered or, after the merge, that have the merged row. It is reported
    /// in TIMEOUT errors.
    /// </summary>
    public int Answered => IsMerged ? Holders.Count : _answered.Or(_late).And(_inSync).Count;

    /// <summary>Replicas that cannot count for this read: they failed, or answered while catching up.</summary>
    public ReplicaSet Unusable => _failed.Or(_answered.Or(_late).Except(_inSync));

    /// <summary>The in-sync replicas that are known to have the merged row.</summary>
    public ReplicaSet Holders => _holdsMerged.And(_inSync);

    private bool IsMerged => Decision is ReadDecision.Repair or ReadDecision.Repaired || _holdsMerged.Count > 0;

    private bool IsEnded => Decision is ReadDecision.Agreed or ReadDecision.Repaired or ReadDecision.CannotReach;

    /// <param name="replicas">Length of the preference list.</param>
    /// <param name="rule">
    /// The in-sync replicas that must answer. The caller should not query replicas outside the rule.
    /// </param>
    /// <param name="localIndex">The coordinator's own index, preferred for data; -1 when it is not a replica.</param>
    public void Begin(int replicas, in QuorumRule rule, int localIndex = -1)
    {
        Check.That(replicas is > 0 and <= ReplicaSet.ReplicasMax && localIndex < replicas);
        _rule = rule;
        _local = localIndex;
        _all = ReplicaSet.FirstN(replicas);
        _answered = _late = _inSync = _withData = _failed = _asked = _holdsMerged = _repairsSent = ReplicaSet.Empty;
        _mergedDigest = 0;
        MaxVersion = Version.None;
        DataReplica = -1;
        Decision = ReadDecision.Waiting;
    }

    /// <summary>
    /// Records a replica's answer. A replica answers a second time if it was asked for its row. Returns true if the
    /// answer was accepted, in which case the caller must keep any row that came with it for the merge or the reply.
    /// Returns false for a late or duplicate answer.
    /// </summary>
    /// <param name="replica">Index in the preference list.</param>
    /// <param name="digest">The row's digest, 0 when absent.</param>
    /// <param name="max">The row's greatest version.</param>
    /// <param name="inSync">Whether the replica is in sync.</param>
    /// <param name="hasData">Whether the answer includes the row, and not only its digest.</param>
    public bool Answer(int replica, ulong digest, Version max, bool inSync, bool hasData)
    {
        if (IsEnded || !_all.Contains(replica) || _late.Contains(replica))
            return false;
        bool isKnown = _answered.Contains(replica);
        if (isKnown && (!hasData || _withData.Contains(replica) || Decision != ReadDecision.FetchData))
            return false;
        _failed = _failed.Without(replica);
        _digests[replica] = digest;
        _inSync = inSync ? _inSync.With(replica) : _inSync.Without(replica);
        if (hasData)
            _withData = _withData.With(replica);
        MaxVersion = Version.Max(MaxVersion, max);
        if (isKnown || Decision == ReadDecision.Waiting)
            _answered = _answered.With(replica);
        else
            _late = _late.With(replica);
        Decide();
        return true;
    }

    /// <summary>
    /// Records that a replica will send no further answer, because its link is down, it refused, or it cannot read the
    /// row.
    /// </summary>
    public void Fail(int replica)
    {
        if (IsEnded || !_all.Contains(replica))
            return;
        _failed = _failed.With(replica);
        if (Decision is ReadDecision.FetchData && !_withData.Contains(replica))
        {
            _answered = _answered.Without(replica);
            _late = _late.Without(replica);
        }
        Decide();
    }

    /// <summary>Returns the replicas to ask for their rows now. Each replica is returned only once.</summary>
    public ReplicaSet TakeDataNeeded()
    {
        if (Decision != ReadDecision.FetchData)
            return ReplicaSet.Empty;
        ReplicaSet needed = DataNeeded().Except(_asked);
        _asked = _asked.Or(needed);
        return needed;
    }

    /// <summary>
    /// Records the digest of the row that the caller merged from all answers. Replicas with another digest need repair.
    /// </summary>
    public void Merged(ulong digest)
    {
        Check.That(Decision == ReadDecision.Merge);
        _mergedDigest = digest;
        Decision = ReadDecision.Repair;
        Decide();
    }

    /// <summary>
    /// Returns the replicas to send the merged row to, whether or not they are in sync. Each replica is returned only
    /// once. This may also be called after <see cref="ReadDecision.Repaired"/>.
    /// </summary>
    public ReplicaSet TakeRepairsNeeded()
    {
        if (Decision is not (ReadDecision.Repair or ReadDecision.Repaired))
            return ReplicaSet.Empty;
        ReplicaSet needed = _answered.Or(_late).Except(_holdsMerged).Except(_repairsSent).Except(_failed);
        _repairsSent = _repairsSent.Or(needed);
        return needed;
    }

    /// <summary>Records that a replica has stored the merged row durably.</summary>
    public void RepairAcknowledged(int replica, bool inSync)
    {
        if (Decision != ReadDecision.Repair || !_repairsSent.Contains(replica))
            return;
        _inSync = inSync ? _inSync.With(replica) : _inSync.Without(replica);
        _holdsMerged = _holdsMerged.With(replica);
        Decide();
    }

    private void Decide()
    {
        if (Decision == ReadDecision.Repair)
            DecideRepair();
        else if (!IsEnded && Decision != ReadDecision.Merge)
            DecideAnswers();
    }

    private void DecideAnswers()
    {
        if (!_rule.IsMetBy(_answered.And(_inSync)))
        {
            _answered = _answered.Or(_late);
            _late = ReplicaSet.Empty;
        }
        if (!_rule.IsMetBy(_answered.And(_inSync)))
        {
            ReplicaSet reachable = _all.Except(_failed).Except(_answered.Except(_inSync)).Or(_answered.And(_inSync));
            Decision = _rule.IsMetBy(reachable) ? ReadDecision.Waiting : ReadDecision.CannotReach;
            return;
        }
        ReplicaSet relevant = Relevant();
        if (!DataNeeded().IsEmpty)
        {
            Decision = ReadDecision.FetchData;
            return;
        }
        bool differ = false;
        foreach (int replica in relevant)
            differ |= _digests[replica] != _digests[relevant.First];
        Decision = differ ? ReadDecision.Merge : ReadDecision.Agreed;
        if (!differ)
            DataReplica = Preferred(_digests[relevant.First] == 0 ? relevant : relevant.And(_withData));
    }

    private void DecideRepair()
    {
        foreach (int replica in _answered.Or(_late))
        {
            if (_digests[replica] == _mergedDigest)
                _holdsMerged = _holdsMerged.With(replica);
        }
        ReplicaSet holds = Holders;
        if (_rule.IsMetBy(holds))
            Decision = ReadDecision.Repaired;
        else if (!_rule.IsMetBy(_all.Except(Unusable).Or(holds)))
            Decision = ReadDecision.CannotReach;
    }

    /// <summary>
    /// Returns the replicas whose answers determine the result. If only one answer is required, this is the preferred
    /// in-sync replica. Otherwise all answers are used, except "not found" from a replica that is catching up.
    /// </summary>
    private ReplicaSet Relevant()
    {
        if (_rule.Required == 1)
        {
            ReplicaSet counted = _answered.And(_inSync);
            ReplicaSet ready = counted.And(_withData);
            return ReplicaSet.Single(Preferred(ready.IsEmpty ? counted : ready));
        }
        ReplicaSet relevant = _answered;
        foreach (int replica in _answered.Except(_inSync))
        {
            if (_digests[replica] == 0)
                relevant = relevant.Without(replica);
        }
        return relevant;
    }

    /// <summary>
    /// Returns one replica for each digest whose row has not arrived yet. Absent rows (digest 0) need no data.
    /// </summary>
    public ReplicaSet DataNeeded()
    {
        ReplicaSet relevant = Relevant(), needed = ReplicaSet.Empty, seen = ReplicaSet.Empty;
        foreach (int replica in relevant)
        {
            if (seen.Contains(replica) || _digests[replica] == 0)
                continue;
            ReplicaSet same = ReplicaSet.Empty;
            foreach (int other in relevant)
            {
                if (_digests[other] == _digests[replica])
                    same = same.With(other);
            }
            seen = seen.Or(same);
            if (same.And(_withData).IsEmpty)
                needed = needed.With(Preferred(same.And(_asked).IsEmpty ? same : same.And(_asked)));
        }
        return needed;
    }

    private int Preferred(ReplicaSet replicas) => replicas.Contains(_local) ? _local : replicas.First;
}
