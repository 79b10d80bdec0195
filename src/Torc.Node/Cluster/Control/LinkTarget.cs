using System.Collections.Immutable;
using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Node.Cluster.Links;

namespace Torc.Node.Cluster.Control;

/// <summary>
/// A node to keep a link open to: a member or, if <see cref="Node"/> is null, whichever node answers at a seed's
/// address.
/// </summary>
public sealed record LinkTarget(ushort? Node, string Address);

/// <summary>
/// Decides which nodes this node dials. The host opens the connections, and runs a <see cref="LinkHandshake"/> on each.
/// </summary>
/// <remarks>
/// Between two members, or two first nodes (the nodes that create a cluster), the one with the lower ID dials, so that
/// each pair has one link. There are five exceptions:
/// <list type="bullet">
/// <item>A node that has had no link at all for a while dials every node that it knows, because the map may have
/// changed so that nobody dials it.</item>
/// <item>A member that has had no link to another member for a while dials that member regardless of their IDs, because
/// the other may have been down for so long that all the nodes that it knows have left.</item>
/// <item>A joining node dials its seeds and then the members that they name, so that an operator can ask any of them to
/// admit it.</item>
/// <item>A member whose address differs from the map dials all the others (see <see cref="AddressCorrection"/>).</item>
/// <item>The voters (the nodes that decide the map) dial the nodes that a data center failover has fenced (expelled),
/// so that those learn of it and stop serving as soon as possible.</item>
/// </list>
/// In a large cluster, <see cref="OnDemandLinks"/> chooses the members instead. While such a cluster forms, only its
/// coordinator, node 0, dials.
/// </remarks>
/// <param name="settings">The seeds and first nodes that this node was started with.</param>
/// <param name="addressOf">Returns the address that a linked node has advertised, or null.</param>
internal sealed class LinkTargets(FormationSettings settings, Func<ushort, string?> addressOf)
{
    private const long UnlinkedGraceMs = 5_000;
    private const int MembersAskedMax = 64; // the most members that a joining node dials besides its seeds

    /// <summary>
    /// If cluster formation through node 0 takes longer than this, a node may be running an older version that needs a
    /// full mesh, so all links are opened.
    /// </summary>
    private const long CoordinationMicrosMax = 5_000_000;

    private readonly Dictionary<ushort, long> _seenMicros = []; // when each member last had a link to this node
    private long _linkedMicros = -1;
    // The inputs of the last update. Standing is this node's membership state.
    private (MembershipState Standing, ushort Self, ClusterMap? Map, bool IsAlone, bool IsPartial)? _lastInputs;
    private long? _allKnownSinceMicros;
    private bool _isPartial; // this node does not need links to all others
    private ImmutableArray<ushort> _missing = [];
    // The nodes that are asking to join.
    private ImmutableArray<JoinCandidate> _candidates = [];
    private bool _hasAddresses; // the map has the current address of every member

    /// <summary>The nodes to dial. The array is immutable, so any thread may read it.</summary>
    public ImmutableArray<LinkTarget> Current { get; private set; } = [];

    public void OnForming(Formation formation, Instant now)
    {
        _allKnownSinceMicros = formation.KnowsAllNodes ? _allKnownSinceMicros ?? now.MonotonicMicros : null;
        bool isOverdue = now.MonotonicMicros - _allKnownSinceMicros > CoordinationMicrosMax;
        _isPartial = formation.IsCoordinated && !isOverdue;
    }

    public void OnCandidates(ImmutableArray<JoinCandidate> candidates)
    {
        if (candidates != _candidates)
            _lastInputs = null;
        _candidates = candidates;
    }

    /// <summary>
    /// Recomputes the targets if the inputs have changed. <paramref name="needed"/> lists the members to dial in a
    /// large cluster, and is null in a full mesh.
    /// </summary>
    public void Update(
        MembershipState membership, NodeInfo self, ClusterMap? map, IReadOnlyCollection<ushort> linked,
        ImmutableArray<ushort>? needed, Instant now)
    {
        if (membership != MembershipState.Forming)
            _isPartial = needed is not null;
        // Links to guests, the nodes that are not members, do not count.
        if (_linkedMicros < 0 || linked.Any(node => map is null ? !GuestLinks.IsGuest(node) : map.IndexOf(node) >= 0))
            _linkedMicros = now.MonotonicMicros;
        bool isAlone = now.MonotonicMicros - _linkedMicros > UnlinkedGraceMs * Instant.MicrosPerMs;
        ImmutableArray<ushort> missing = needed ?? MissingMembers(map, linked, now);
        if (_lastInputs == (membership, self.Id, map, isAlone, _isPartial) && missing.SequenceEqual(_missing) && _hasAddresses)
            return;
        _hasAddresses = membership != MembershipState.Member
            || !(AddressCorrection.HasMoved(map!, self)
            || map!.Nodes.Any(static node => node.PeerAddress.Length == 0));
        _lastInputs = (membership, self.Id, map, isAlone, _isPartial);
        _missing = missing;
        ImmutableArray<LinkTarget> targets = [.. Choose(membership, self, map, linked, isAlone)];
        if (membership == MembershipState.Member && map!.Voters.Contains(self.Id))
            targets = targets.AddRange(LostNodes(self, map));
        if (!targets.SequenceEqual(Current))
            Current = targets;
    }

    /// <summary>
    /// Returns the members that have had no link for a while, sorted by ID. A new member gets the full grace period to
    /// open its link.
    /// </summary>
    private ImmutableArray<ushort> MissingMembers(ClusterMap? map, IReadOnlyCollection<ushort> linked, Instant now)
    {
        if (map is null)
            return [];
        ImmutableArray<ushort>.Builder missing = ImmutableArray.CreateBuilder<ushort>();
        foreach (NodeInfo member in map.Nodes)
        {
            if (linked.Contains(member.Id) || !_seenMicros.TryGetValue(member.Id, out long seen))
                _seenMicros[member.Id] = now.MonotonicMicros;
            else if (now.MonotonicMicros - seen > UnlinkedGraceMs * Instant.MicrosPerMs)
                missing.Add(member.Id);
        }
        return missing.ToImmutable();
    }

    private IEnumerable<LinkTarget> Choose(
        MembershipState membership, NodeInfo self, ClusterMap? map, IReadOnlyCollection<ushort> linked,
        bool isAlone) => membership switch
        {
            // A former member (Removed or any later state) dials no node.
            >= MembershipState.Removed => [],
            MembershipState.Joining => Seeds(self, null).Concat(Members(self, map)),
            MembershipState.Forming => Enumerable.Range(0, settings.FirstNodes.Count)
                .Where(node => DialsFirstNode(self.Id, node, isAlone))
                .Select(node => new LinkTarget((ushort)node, settings.FirstNodes[node])),
            _ => OthersOf(self, map!, isAlone)
                .Concat(_hasAddresses ? isAlone ? Seeds(self, map) : [] : UnlinkedSeeds(self, map!, linked, isAlone)),
        };

    /// <summary>
    /// Returns the nodes that a failover has fenced. It omits the addresses at which a new node now runs, because
    /// dialing would disturb that node's link.
    /// </summary>
    private IEnumerable<LinkTarget> LostNodes(NodeInfo self, ClusterMap map) =>
        from lost in map.Failovers.LostNodes.Distinct()
        where lost.PeerAddress.Length > 0 && !AddressCorrection.HasMoved(map, self)
        where !_candidates.Any(candidate => candidate.Node.PeerAddress == lost.PeerAddress)
        where !map.Nodes.Any(member => member.PeerAddress == lost.PeerAddress && !map.IsLost(member.Id))
        select new LinkTarget(lost.Id, lost.PeerAddress);

    private bool DialsFirstNode(ushort self, int node, bool isAlone) => _isPartial && self != Formation.Coordinator
        ? isAlone && node < Math.Min((int)self, ClusterMap.VotersMax)
        : node > self || (isAlone && node < self);

    private IEnumerable<LinkTarget> OthersOf(NodeInfo self, ClusterMap map, bool isAlone)
    {
        if (AddressCorrection.HaveAllMoved(map, self, settings))
            return [];
        bool dialsAll = isAlone || AddressCorrection.HasMoved(map, self);
        IEnumerable<NodeInfo> wanted = _isPartial
            ? _missing.Select(id => map.NodeOf(id)!)
            : map.Nodes.Where(node => node.Id > self.Id || dialsAll || _missing.Contains(node.Id));
        return wanted
            .Where(node => !map.IsLost(node.Id))
            .Where(node => node.PeerAddress.Length > 0 && node.PeerAddress != self.PeerAddress && node.Id != self.Id)
            .Select(static node => new LinkTarget(node.Id, node.PeerAddress));
    }

    /// <summary>
    /// Returns the seeds to which there is no link yet. Two nodes may list each other as seeds, and two links that open
    /// simultaneously close each other. The node with the lower address therefore dials first, and the other only after
    /// a delay.
    /// </summary>
    private IEnumerable<LinkTarget> UnlinkedSeeds(NodeInfo self, ClusterMap map, IReadOnlyCollection<ushort> linked, bool isAlone)
    {
        string?[] reached = [.. linked.Select(addressOf)];
        return Seeds(self, map).Where(seed => !reached.Contains(seed.Address)
            && (isAlone || _missing.Length > 0 || string.CompareOrdinal(seed.Address, self.PeerAddress) > 0));
    }

    private IEnumerable<LinkTarget> Members(NodeInfo self, ClusterMap? seen) => (seen?.Nodes ?? [])
        .Where(node => node.PeerAddress != self.PeerAddress && !settings.Seeds.Contains(node.PeerAddress))
        .Take(MembersAskedMax)
        .Select(static node => new LinkTarget(node.Id, node.PeerAddress));

    private IEnumerable<LinkTarget> Seeds(NodeInfo self, ClusterMap? map) => AddressCorrection.ConfiguredPeers(self, settings)
        .Where(address => map?.Nodes.Any(node => node.PeerAddress == address) != true)
        .Select(static address => new LinkTarget(null, address));
}
