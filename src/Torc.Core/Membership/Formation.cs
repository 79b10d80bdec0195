using Torc.Core.Maps;
using Torc.Core.Placement;

namespace Torc.Core.Membership;

public enum FormationOutcome
{
    /// <summary>Nothing decided yet, or nothing new.</summary>
    Waiting,

    /// <summary>This node made the map. Persist it before the next greeting leaves.</summary>
    Made,

    /// <summary>A peer's map lists this node with its birth: it was a member all along. Persist the map before use.</summary>
    Adopted,

    /// <summary>A peer's map lists this node with another birth: its data was lost. Mark every partition here incomplete, durably, then persist the map.</summary>
    AdoptedAfterWipe,

    /// <summary>The peer was told other first nodes or settings.</summary>
    SettingsDiffer,

    /// <summary>The peer belongs to another cluster, or its map does not list this node.</summary>
    ForeignCluster,

    /// <summary>The peer's map is of the cluster that this node, which has no id, is to join, and does not list it yet.</summary>
    NotAMember,

    /// <summary>The first node of this id was removed from the peer's cluster, and this one took its place with an empty data directory: <see cref="Formation.Problem"/> says what to do.</summary>
    WasRemoved,

    /// <summary>The same in a cluster that has failed over. The node gives up its ID, and asks to join.</summary>
    MustJoin,

    /// <summary>The peer claims this node's id, or one that no first node has.</summary>
    UnknownNode,

    /// <summary>No map can be made of what the first nodes were told: <see cref="Formation.Problem"/> says why.</summary>
    Impossible,
}

/// <summary>
/// How the first nodes become a cluster without a leader. Each greets the others with who it thinks they all are
/// (a hash of each, births included). Once every node reports the same list and none has a map, each makes the map from
/// that list; the planner is deterministic, so all make the same one.
/// </summary>
/// <remarks>
/// A node that crashes in between either kept its birth, and finds itself in the map of the others, or lost it, and finds
/// another birth there: then it was wiped, adopts the map and knows that its partitions are incomplete. A node never
/// makes a map while any other has one or has not answered: so a node of a running cluster whose disk was
/// replaced cannot start a second cluster. Births are random, so a list of identities is never seen twice.
/// </remarks>
public sealed class Formation
{
    public const ushort Coordinator = 0;

    private readonly FormationSettings _settings;
    private readonly ulong _settingsDigest;
    private readonly NodeInfo _self;
    private readonly Greeting?[] _heard;
    private readonly ulong[] _identities;
    private readonly MapConfirmation _confirmation;

    /// <param name="settings">As told to every first node.</param>
    /// <param name="self">This node; its id is the index of its address among the first nodes. With none of those it has no id, and waits to be listed in a map.</param>
    /// <param name="map">The persisted map of an earlier run, or null.</param>
    public Formation(FormationSettings settings, NodeInfo self, ClusterMap? map)
    {
        Check.That(self.Id < settings.FirstNodes.Count || map is not null || self.Id == NodeInfo.NoId);
        _settings = settings;
        _settingsDigest = settings.Digest();
        _self = self;
        _confirmation = new MapConfirmation(self);
        Map = map;
        int nodes = settings.FirstNodes.Count;
        _heard = new Greeting?[nodes];
        _identities = new ulong[nodes];
        if (self.Id < nodes)
            _identities[self.Id] = IdentityOf(GreetWithoutMap());
    }

    public ClusterMap? Map { get; private set; }

    /// <summary>
    /// Whether the first nodes are too many to greet each other. They then confirm the list of identities that
    /// <see cref="Coordinator"/> has collected, and adopt the map that it makes.
    /// </summary>
    public bool IsCoordinated { get; init; }

    public bool KnowsAllNodes => !_identities.AsSpan().Contains(0UL);

    /// <summary>What the planner could not give; filled when this node made the map.</summary>
    public IReadOnlyList<string> Warnings { get; private set; } = [];

    /// <summary>Why this node makes no map and gets none; empty otherwise.</summary>
    public string Problem { get; private set; } = "";

    /// <summary>What to send to every other first node, on connecting and at each heartbeat until the cluster has formed.</summary>
    public Greeting Greet() => GreetWithoutMap() with { Identities = [.. _identities], Map = Map };

    /// <summary>See <see cref="Greeting.OmitsMap"/>.</summary>
    public Greeting GreetWithoutMap() => new(_settingsDigest, _self, _settings.LevelMax, [], null)
    {
        AllowsDefaultPartitions = _settings.AllowsDefaultPartitions,
    };

    /// <summary>Makes the map at once when this node is the only first node. Call at start.</summary>
    public FormationOutcome Begin() => TryMake();

    /// <summary>Adopts a map whose wait for a <see cref="MapConfirmation"/> has ended.</summary>
    public FormationOutcome Tick(Instant now) =>
        Map is null && _confirmation.Tick(now) is { } map ? Adopt(map) : FormationOutcome.Waiting;

    /// <summary>
    /// A peer's greeting. The caller drops what still arrives over an older connection of that peer once a newer one
    /// has spoken: a greeting from before the peer lost its disk must not be heard after one from afterwards.
    /// </summary>
    public FormationOutcome Hear(Greeting greeting)
    {
        if (Map is not null)
            return greeting.Map is not null && greeting.Map.ClusterId != Map.ClusterId ? FormationOutcome.ForeignCluster : FormationOutcome.Waiting;
        if (_confirmation.Hear(greeting) is { } map)
            return Adopt(map);
        bool hasMap = greeting.Map is not null || greeting.OmitsMap;
        if (hasMap && greeting.Sender.Id < _heard.Length)
            _heard[greeting.Sender.Id] = null; // it has a map now, so its confirmation no longer counts
        if (_self.Id == NodeInfo.NoId || hasMap)
            return FormationOutcome.Waiting;
        if (greeting.SettingsDigest != _settingsDigest)
            return FormationOutcome.SettingsDiffer;
        ushort sender = greeting.Sender.Id;
        if (sender == _self.Id || sender >= _settings.FirstNodes.Count || greeting.Sender.PeerAddress != _settings.FirstNodes[sender])
            return FormationOutcome.UnknownNode;
        _heard[sender] = greeting;
        if (IsCoordinated && sender == Coordinator && greeting.Identities.Count == _identities.Length)
        {
            for (int id = 0; id < _identities.Length; id++)
                _identities[id] = id == _self.Id ? _identities[id] : greeting.Identities[id];
        }
        _identities[sender] = IdentityOf(greeting);
        return TryMake();
    }

    /// <summary>What is wrong with the peer whose greeting had this outcome, or with this node in its eyes.</summary>
    public string WhyRefused(FormationOutcome outcome) => outcome switch
    {
        FormationOutcome.WasRemoved => Problem,
        FormationOutcome.SettingsDiffer => $"it was started with different {FormationSettings.ComparedSettings}",
        FormationOutcome.ForeignCluster => "it belongs to another cluster",
        FormationOutcome.UnknownNode => "its id or address is not among the first nodes",
        _ => throw new InvariantException("Unknown outcome of cluster formation"),
    };

    /// <summary>A later map of the same cluster, decided by its members, takes the place of the one that was made or adopted.</summary>
    public void Advance(ClusterMap map)
    {
        Check.That(Map is not null && map.ClusterId == Map.ClusterId && map.Epoch > Map.Epoch);
        Map = map;
    }

    private FormationOutcome Adopt(ClusterMap map)
    {
        bool hasId = _self.Id != NodeInfo.NoId;
        if (map.Failovers.Id != 0 && map.IsFenced(_self.Id))
            return FormationOutcome.MustJoin;
        if (AddressCorrection.Find(map, _self) is not { } listed || (listed.Birth != _self.Birth && listed.PeerAddress != _self.PeerAddress))
            return !hasId ? FormationOutcome.NotAMember : map.IsRemoved(_self.Id) ? Refuse() : FormationOutcome.ForeignCluster;
        if (_settings.FindPartitionProblem(map) is { } problem)
            return Report(problem);
        Map = map;
        return listed.Birth == _self.Birth ? FormationOutcome.Adopted : FormationOutcome.AdoptedAfterWipe;
    }

    private FormationOutcome Refuse()
    {
        Problem = $"node {_self.Id} was removed from the cluster of the other first nodes; "
            + "to rejoin as a new node, start it with --seeds instead of --first-nodes, then run torc join";
        return FormationOutcome.WasRemoved;
    }

    private FormationOutcome TryMake()
    {
        if (Map is not null || _self.Id == NodeInfo.NoId)
            return FormationOutcome.Waiting;
        var nodes = new List<NodeInfo>();
        byte level = _settings.LevelMax;
        for (int id = 0; id < _heard.Length; id++)
        {
            if (id == _self.Id)
                nodes.Add(_self);
            else if (_heard[id] is { } greeting && greeting.Identities.SequenceEqual(_identities))
            {
                nodes.Add(greeting.Sender);
                level = Math.Min(level, greeting.Level);
            }
            else
                return FormationOutcome.Waiting;
        }
        if (FindProblem(nodes, level) is { } problem)
            return Report(problem);
        Problem = "";
        Map = Planner.Create(
            nodes, ChoosePartitions(), _settings.Copies, _settings.Keyspaces,
            out IReadOnlyList<string> warnings, level);
        Warnings = warnings;
        return FormationOutcome.Made;
    }

    /// <summary>All first nodes choose the same count, because the identities that they confirm cover it.</summary>
    private int ChoosePartitions() =>
        _settings.AllowsDefaultPartitions && _heard.All(static peer => peer is not { AllowsDefaultPartitions: false })
            ? FormationSettings.DefaultPartitions
            : _settings.PartitionCount ?? FormationSettings.LegacyPartitions;

    private FormationOutcome Report(string problem)
    {
        bool isNew = Problem != problem;
        Problem = problem;
        return isNew ? FormationOutcome.Impossible : FormationOutcome.Waiting;
    }

    /// <summary>Why no map can be made of what the first nodes were told, or null.</summary>
    private string? FindProblem(List<NodeInfo> nodes, byte level)
    {
        if (_settings.Copies.IsByDataCentre && level < ClusterLevel.CopiesByDataCentre)
            return LevelProblem("A replication factor per data center", ClusterLevel.CopiesByDataCentre, level);
        bool hasOrder = _settings.Keyspaces.Any(static keyspace => keyspace.PipelineOrder != PipelineOrder.Bulk);
        return hasOrder && level < ClusterLevel.PipelineOrders
            ? LevelProblem("The setting pipeline-order", ClusterLevel.PipelineOrders, level)
            : _settings.Copies.FindUnknown(nodes);
    }

    private static string LevelProblem(string feature, byte required, byte level) =>
        $"{feature} requires cluster level {required}, but these nodes are limited to level {level}. "
        + "Upgrade all nodes, or raise level-max.";

    /// <summary>Never 0, which stands for "not heard of".</summary>
    private static ulong IdentityOf(Greeting greeting)
    {
        using var bytes = new ByteWriter();
        ClusterMapCodec.WriteNode(bytes, greeting.Sender);
        bytes.WriteByte(greeting.EncodedLevel);
        return Math.Max(StableHash.Hash64(bytes.Written), 1);
    }
}
