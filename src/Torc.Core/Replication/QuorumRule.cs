using System.Runtime.CompilerServices;

namespace Torc.Core.Replication;

/// <summary>
/// Describes which replicas must answer a read or store a write to meet a consistency level. A rule is a list of
/// clauses, each of which requires a number of replicas from a set. Most levels have one clause, and EACH_QUORUM has
/// one per data center. The clauses are stored inline, so creating a rule does not allocate.
/// </summary>
public struct QuorumRule
{
    /// <summary>A rule never needs more clauses than there are replicas.</summary>
    public const int ClausesMax = ReplicaSet.ReplicasMax;

    private Clauses _clauses;
    private int _count;

    /// <summary>Creates a rule that requires the given number of replicas from one set.</summary>
    public static QuorumRule Of(ReplicaSet set, int required)
    {
        QuorumRule rule = default;
        rule.Require(set, required);
        return rule;
    }

    /// <summary>
    /// Adds a clause, unless an identical clause exists. A clause that requires more replicas than its set contains can
    /// never be met.
    /// </summary>
    public void Require(ReplicaSet set, int required)
    {
        for (int i = 0; i < _count; i++)
        {
            if (_clauses[i] == new Clause(set, (ushort)required))
                return;
        }
        Check.That(required > 0 && _count < ClausesMax);
        _clauses[_count++] = new Clause(set, (ushort)required);
    }

    /// <summary>Replicas whose answers can count.</summary>
    public readonly ReplicaSet Members
    {
        get
        {
            ReplicaSet members = ReplicaSet.Empty;
            for (int i = 0; i < _count; i++)
                members = members.Or(_clauses[i].Set);
            return members;
        }
    }

    /// <summary>The total number of answers that the clauses require.</summary>
    public readonly int Required
    {
        get
        {
            int required = 0;
            for (int i = 0; i < _count; i++)
                required += _clauses[i].Required;
            return required;
        }
    }

    public readonly bool IsMetBy(ReplicaSet replicas)
    {
        for (int i = 0; i < _count; i++)
        {
            if (_clauses[i].Set.And(replicas).Count < _clauses[i].Required)
                return false;
        }
        return true;
    }

    /// <summary>
    /// Returns the first clause that the given replicas do not satisfy, or an empty set if they satisfy all clauses.
    /// </summary>
    public readonly (ReplicaSet Set, int Required) FirstUnmetBy(ReplicaSet replicas)
    {
        for (int i = 0; i < _count; i++)
        {
            if (_clauses[i].Set.And(replicas).Count < _clauses[i].Required)
                return (_clauses[i].Set, _clauses[i].Required);
        }
        return (ReplicaSet.Empty, 0);
    }

    /// <summary>
    /// Returns the replicas that could still help: the members of unsatisfied clauses that are not in
    /// <paramref name="having"/>.
    /// </summary>
    public readonly ReplicaSet StillUseful(ReplicaSet having)
    {
        ReplicaSet lacking = ReplicaSet.Empty;
        for (int i = 0; i < _count; i++)
        {
            if (_clauses[i].Set.And(having).Count < _clauses[i].Required)
                lacking = lacking.Or(_clauses[i].Set);
        }
        return lacking.Except(having);
    }

    private readonly record struct Clause(ReplicaSet Set, ushort Required);

    [InlineArray(ClausesMax)]
    private struct Clauses
    {
        private Clause _first;
    }
}
