using System.Collections.Immutable;
using Torc.Core.Maps;
using Torc.Node.Cluster.Messages;

namespace Torc.Node.Cluster.Control;

/// <summary>A node that has asked this member to admit it to the cluster.</summary>
/// <param name="Node">The node as it would appear in the cluster map, but without an ID.</param>
/// <param name="Link">The local number of the link to the node.</param>
/// <param name="HeardMicros">The monotonic time of the node's last join request.</param>
public sealed record JoinCandidate(NodeInfo Node, ushort Link, long HeardMicros);

/// <summary>
/// Tracks the nodes that have connected to this member and ask to join the cluster. A candidate has no node ID yet, so
/// it is identified by its birth, the random ID of its data directory. It becomes a member when a new cluster map (the
/// shared configuration) lists it. <see cref="Refuse"/> sets the reason why it is not admitted.
/// </summary>
public sealed class Admissions
{
    private readonly Dictionary<ulong, string> _refusals = [];

    /// <summary>The candidates, ordered by birth. The array is immutable, so any thread may read it.</summary>
    public ImmutableArray<JoinCandidate> Candidates { get; private set; } = [];

    public ImmutableArray<NodeInfo> Nodes => [.. Candidates.Select(static candidate => candidate.Node)];

    /// <summary>
    /// Sets the reason with which a candidate's join requests are refused. A null reason withdraws the refusal.
    /// </summary>
    public void Refuse(ulong birth, string? reason)
    {
        if (reason is null)
            _refusals.Remove(birth);
        else
            _refusals[birth] = reason;
    }

    /// <summary>Handles a join request, and returns the answer.</summary>
    internal JoinAnswer OnJoinRequest(ushort link, in JoinRequest request, ClusterMap map, Instant now)
    {
        NodeInfo node = request.Node;
        if (map.Nodes.FirstOrDefault(listed => listed.Birth == node.Birth) is { } listed)
            return new JoinAnswer(JoinStatus.Listed, listed.Id, "");
        if (map.Removed.Any(removed => removed.Birth == node.Birth))
            return new JoinAnswer(JoinStatus.Refused, NodeInfo.NoId, MembershipErrors.Removed);
        if (request.Epoch == 0)
            // The node is not a candidate until it has seen a map, from which it may learn that it cannot join.
            return new JoinAnswer(JoinStatus.Waiting, NodeInfo.NoId, "");
        ImmutableArray<JoinCandidate> others =
            Candidates.RemoveAll(candidate => candidate.Node.Birth == node.Birth || candidate.Link == link);
        Candidates = others.Add(new JoinCandidate(node, link, now.MonotonicMicros))
            .Sort(static (a, b) => a.Node.Birth.CompareTo(b.Node.Birth));
        return _refusals.TryGetValue(node.Birth, out string? reason)
            ? new JoinAnswer(JoinStatus.Refused, NodeInfo.NoId, reason)
            : new JoinAnswer(JoinStatus.Waiting, NodeInfo.NoId, "");
    }

    internal void OnLinkDown(ushort link) => Candidates = Candidates.RemoveAll(candidate => candidate.Link == link);

    /// <summary>Removes the candidates that a new map lists as members.</summary>
    internal void OnNewMap(ClusterMap map)
    {
        Candidates = Candidates.RemoveAll(candidate => map.Nodes.Any(node => node.Birth == candidate.Node.Birth));
        foreach (NodeInfo node in map.Nodes)
            _refusals.Remove(node.Birth);
    }
}
