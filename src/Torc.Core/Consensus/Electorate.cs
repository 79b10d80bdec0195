using Torc.Core.Maps;

namespace Torc.Core.Consensus;

/// <summary>Identifies a voter by its node ID and its birth, the random ID of its data directory.</summary>
public readonly record struct Voter(ushort Node, ulong Birth);

/// <summary>
/// The voters that decide the successor of the cluster map with <see cref="Epoch"/>. Each epoch is a separate Paxos
/// instance, whose voters are listed in that epoch's map.
/// </summary>
public sealed class Electorate
{
    private readonly Voter[] _voters;

    public Electorate(ulong epoch, IEnumerable<Voter> voters)
    {
        Epoch = epoch;
        _voters = [.. voters];
        Check.That(epoch > 0 && _voters.Length is > 0 and <= ClusterMap.VotersMax);
        Check.That(_voters.Select(voter => voter.Node).Distinct().Count() == _voters.Length);
    }

    public static Electorate Of(ClusterMap map) =>
        new(map.Epoch, map.Voters.Select(voter => new Voter(voter, map.NodeOf(voter)!.Birth)));

    public ulong Epoch { get; }

    public IReadOnlyList<Voter> Voters => _voters;

    public int Majority => _voters.Length / 2 + 1;

    /// <summary>Returns the index of a voter, or -1. A wiped node has a new birth, so it is not found.</summary>
    public int IndexOf(Voter voter) => Array.IndexOf(_voters, voter);
}
