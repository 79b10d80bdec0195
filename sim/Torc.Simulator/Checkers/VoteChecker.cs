using Torc.Core.Consensus;

namespace Torc.Simulator.Checkers;

/// <summary>
/// Checks that the Paxos ballots that a voter has promised and accepted for an epoch never decrease (invariant 9). This
/// detects a broken promise even if it does not lead to conflicting cluster maps, which <see cref="MapChecker"/>
/// detects.
/// </summary>
public sealed class VoteChecker
{
    private readonly Dictionary<(ulong Birth, ulong Epoch), AcceptorState> _votes = [];
    private readonly List<Violation> _violations = [];

    public IReadOnlyList<Violation> Violations => _violations;

    /// <summary>Checks a vote that a voter has persisted.</summary>
    public void Saved(int node, AcceptorState vote)
    {
        (ulong, ulong) key = (vote.Birth, vote.Epoch);
        if (_votes.TryGetValue(key, out AcceptorState? before) && (vote.Promised < before.Promised || vote.Accepted < before.Accepted))
            _violations.Add(new Violation(9, $"node {node} promised {before.Promised} and accepted {before.Accepted} "
                + $"for epoch {vote.Epoch}, then {vote.Promised} and {vote.Accepted}"));
        _votes[key] = vote;
    }
}
