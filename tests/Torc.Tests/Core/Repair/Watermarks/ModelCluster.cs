using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Replication;

namespace Torc.Tests.Core.Repair.Watermarks;

/// <summary>
/// The nodes, time and network that the parts of a <see cref="WatermarkModel"/> share. Messages are delayed,
/// duplicated and lost. A node's ID is its index, and the replicas come first.
/// </summary>
internal sealed class ModelCluster
{
    private const int MessagesPerNodeMax = 5;

    private readonly List<Action> _messages = [];

    public ModelCluster(ulong seed, ClusterMap map, ModelDefect defect)
    {
        Random = new SeededRandom(seed);
        Rates = ModelRates.Draw(Random, map.Nodes.Count);
        Map = map;
        Defect = defect;
        Nodes = [.. map.Nodes.Select(node => new ModelNode(node.Id))];
        Replicas = Nodes[..map.ReplicasOf(0).Length];
    }

    public SeededRandom Random { get; }

    public ClusterMap Map { get; }

    public ModelDefect Defect { get; }

    public ModelRates Rates { get; set; }

    public ModelNode[] Nodes { get; }

    public ModelNode[] Replicas { get; }

    public ReplicaSet AllReplicas => ReplicaSet.FirstN(Replicas.Length);

    public int Quorum => Levels.Required(ConsistencyLevel.Quorum, Replicas.Length);

    public ModelChecker Checker { get; } = new();

    public long NowMs { get; set; } = 1_000;

    /// <summary>The nodes that the others consider absent. They keep running.</summary>
    public ReplicaSet Away { get; set; }

    /// <summary>Whether the absent nodes reach only each other. Otherwise the others are simply wrong.</summary>
    public bool IsCut { get; set; }

    /// <summary>How often each outcome occurred, which shows that a run has exercised the rules.</summary>
    public int[] Counts { get; } = new int[Enum.GetValues<ModelEvent>().Length];

    public void Count(ModelEvent outcome) => Counts[(int)outcome]++;

    public bool Reaches(ModelNode one, ModelNode other) => !IsCut || Away.Contains(one.Id) == Away.Contains(other.Id);

    public ReplicaSet SiteOf(ModelNode node) =>
        Where(other => Map.DataCenterOf((ushort)other.Id) == Map.DataCenterOf((ushort)node.Id));

    public ReplicaSet Where(Predicate<ModelNode> condition)
    {
        ReplicaSet found = default;
        foreach (ModelNode node in Nodes)
            found = condition(node) ? found.With(node.Id) : found;
        return found;
    }

    /// <summary>Returns a random member of the set, or null if it is empty.</summary>
    public ModelNode? AnyOf(ReplicaSet set)
    {
        for (int skipped = set.IsEmpty ? 0 : Random.Below(set.Count); skipped > 0; skipped--)
            set = set.Without(set.First);
        return set.IsEmpty ? null : Nodes[set.First];
    }

    public void Send(Action message)
    {
        if (_messages.Count > MessagesPerNodeMax * Nodes.Length)
            _messages.RemoveAt(Random.Below(_messages.Count));
        _messages.Add(message);
    }

    public void Deliver()
    {
        if (_messages.Count == 0)
            return;
        int index = Random.Below(_messages.Count);
        Action message = _messages[index];
        if (!Random.Chance(0.1))
            _messages.RemoveAt(index);
        if (!Random.Chance(0.05))
            message();
    }

    /// <summary>Delivers all messages once, in order.</summary>
    public void DeliverAll()
    {
        for (int index = 0; index < _messages.Count; index++)
            _messages[index]();
        _messages.Clear();
    }

    public void CheckSettled() => Checker.CheckSettled([.. Enumerable.Range(0, ModelNode.Keys).Select(key =>
        Replicas.Aggregate(default(ModelRow), (row, replica) => row.Merge(replica[key])))]);

    public override string ToString() => string.Join("; ", Nodes.Select(node => node.ToString()));
}

internal enum ModelEvent
{
    Raised,
    RaisedWithoutSome,
    Collected,
    Pruned,
    Expired,
    Renewed,
    SloppyWrite,
    HintRedirected,
    Rejoined,
    ScanAnswered,
    ScanRefused,
}
