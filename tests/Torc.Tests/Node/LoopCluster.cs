using Torc.Base;
using Torc.Commands;
using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Core.Replication;
using Torc.Node;
using Torc.Node.Cluster.Links;
using Torc.Node.Replication.Contracts;
using Torc.Simulator.Disks;
using Torc.Simulator.Network;
using Torc.Storage;

namespace Torc.Tests.Node;

/// <summary>
/// Nodes in one thread whose frames are carried by hand: a frame waits in its link until <see cref="Run"/> carries it, and a link that
/// is <see cref="Cut"/> keeps its frames. Storage is in memory unless options for disks are given; the wall clock is a number.
/// </summary>
internal sealed class LoopCluster
{
    private readonly List<LoopNode> _nodes = [];
    private readonly List<string> _addresses;
    private readonly Dictionary<(int From, int To), Queue<byte[]>> _links = [];
    private readonly HashSet<(int From, int To)> _cut = [];
    private readonly HashSet<(int At, int Of)> _guests = [];
    private readonly Dictionary<int, string> _moved = [];
    private readonly PipelineOrder _order;
    private readonly ReplicationFactor? _factor;
    private readonly List<(long DueMicros, Queue<byte[]> Link, byte[] Frames)> _betweenSites = [];
    private long _micros = 1_000_000;

    /// <param name="nodes">How many.</param>
    /// <param name="partitions">Of the cluster.</param>
    /// <param name="shards">Of each node.</param>
    /// <param name="commands">The real ones by default.</param>
    /// <param name="surroundings">What <c>INFO</c> and the like see.</param>
    /// <param name="dataCentres">Node i is in data centre i mod this; <paramref name="copies"/> replicas in each.</param>
    /// <param name="sloppy">Whether hints count.</param>
    /// <param name="options">The defaults by default.</param>
    /// <param name="levelMax">The cluster's level.</param>
    /// <param name="storage">Of each shard, on a simulated disk of its own; in memory by default.</param>
    /// <param name="host">Of all nodes, as clients are told it.</param>
    /// <param name="copies">Of each key, in each data centre.</param>
    /// <param name="order">The pipeline order of all databases.</param>
    /// <param name="factor">Overrides <paramref name="copies"/>.</param>
    public LoopCluster(
        int nodes, int? partitions = 8, int shards = 2, CommandTable? commands = null, INodeHost? surroundings = null, int dataCentres = 1,
        bool sloppy = true, NodeOptions? options = null, byte levelMax = ClusterLevel.Newest, StorageOptions? storage = null, string host = "127.0.0.1", int copies = 3,
        PipelineOrder order = PipelineOrder.Bulk, ReplicationFactor? factor = null)
    {
        _factor = factor;
        _order = order;
        Host = host;
        Copies = copies;
        LevelMax = levelMax;
        Storage = storage ?? new StorageOptions { SegmentBytes = 1 << 20, Mode = StorageMode.Memory };
        Sloppy = sloppy;
        Options = options ?? new NodeOptions();
        DataCentres = dataCentres;
        _addresses = [.. Enumerable.Range(0, nodes).Select(i => $"127.0.0.1:{7001 + i}")];
        PartitionsSetting = partitions;
        ShardCount = shards;
        Commands = commands ?? CommandFamilies.CreateTable();
        Surroundings = surroundings ?? new TestHost();
        for (int i = 0; i < nodes; i++)
            _nodes.Add(new LoopNode(this, i, birth: (ulong)(100 + i), map: null));
        for (int from = 0; from < nodes; from++)
        {
            for (int to = 0; to < nodes; to++)
            {
                if (from != to)
                    LinkUp(from, to);
            }
        }
        Elapse(3_000);
        foreach (LoopNode node in _nodes)
            node.Node.View.IsFormed.ShouldBeTrue();
    }

    /// <summary>From all nodes to all others.</summary>
    public long BytesSent { get; private set; }

    /// <summary>Options for tests that stage the messages of an update at the key's usual coordinator.</summary>
    public static NodeOptions TwoRounds { get; } = new() { OneRoundBytesMax = 0 };

    public string Host { get; }
    public int Copies { get; }
    public CommandTable Commands { get; }
    public INodeHost Surroundings { get; }
    public int Partitions => _nodes[0].Node.PartitionCount;
    /// <summary>For the nodes that start from now on. Null leaves the setting out.</summary>
    public int? PartitionsSetting { get; set; }
    /// <summary>Of nodes that start from now on.</summary>
    public int ShardCount { get; set; }
    public int DataCentres { get; }
    public bool Sloppy { get; }
    public NodeOptions Options { get; }
    public byte LevelMax { get; }
    public StorageOptions Storage { get; }
    /// <summary>Bytes of frames that nodes sent to nodes of other data centres.</summary>
    public long BytesAcross { get; private set; }

    /// <summary>If set, frames between sites reach their links only as <see cref="Elapse"/> lets time pass.</summary>
    public SiteDistances? Distances { get; init; }

    public long WallMs { get; set; } = 1_800_000_000_000;

    public Instant Now => new(_micros, WallMs);

    public List<NodeEvent> Events { get; } = [];

    /// <summary>The process of that node is stopped: it has no ticks, and what is sent to it waits. -1: none is.</summary>
    public int Paused { get; set; } = -1;

    public LoopNode this[int index] => _nodes[index];

    public FormationSettings Settings => new(
        _addresses, PartitionsSetting, _factor ?? Copies * DataCentres,
        [.. Enumerable.Range(0, KeyspaceSettings.UserKeyspacesMax).Select(id =>
            new KeyspaceSettings((byte)id, ConsistencyLevel.Quorum, ConsistencyLevel.Quorum, Sloppy)
            {
                PipelineOrder = _order,
            })])
    { LevelMax = LevelMax };

    /// <summary>What a node is told that joins the cluster.</summary>
    public FormationSettings SettingsOfJoiner(int partitions) =>
        new([], partitions == 0 ? PartitionsSetting : partitions, Copies, []) { Seeds = [_addresses[0]] };

    public string AddressOf(int node) => _moved.GetValueOrDefault(node) ?? (node < _addresses.Count ? _addresses[node] : $"127.0.0.1:{7001 + node}");

    /// <summary>Starts one more node, without id and map; gives its index.</summary>
    public int AddJoiner(ulong birth, int partitions = 0)
    {
        _nodes.Add(new LoopNode(this, _nodes.Count, birth, map: null, partitions));
        return _nodes.Count - 1;
    }

    /// <summary>A node that a member takes for none, or for one that was removed, links with it.</summary>
    public void LinkGuest(int guest, int member)
    {
        _guests.Add((member, guest));
        LinkUp(guest, member);
        LinkUp(member, guest);
    }

    /// <summary>A node ended one of its links.</summary>
    public void EndLink(int at, ushort number)
    {
        int other = IndexAt(at, number);
        if (!_links.Remove((at, other)))
            return;
        _links.Remove((other, at));
        ushort back = NumberOf(other, at);
        _nodes[at].LinkDown(number);
        _nodes[other].LinkDown(back);
        _guests.Remove((at, other));
        _guests.Remove((other, at));
    }

    public bool AreLinked(int from, int to) => _links.ContainsKey((from, to));

    private ushort NumberOf(int at, int of) => _guests.Contains((at, of)) ? (ushort)(GuestLinks.First + of) : (ushort)of;

    private static int IndexOf(ushort number) => GuestLinks.IsGuest(number) ? number - GuestLinks.First : number;

    private static int IndexAt(int at, ushort number) => at == IndexOf(number) ? -1 : IndexOf(number);

    /// <summary>Frames from one node to another stay in the link until <see cref="Heal"/>.</summary>
    public void Cut(int from, int to) => _cut.Add((from, to));

    /// <summary>What is on a link is lost.</summary>
    public void Lose(int from, int to) => _links[(from, to)].Clear();

    public void Heal(int from, int to) => _cut.Remove((from, to));

    /// <summary>A node vanishes: its links break and what is on them is lost.</summary>
    public void Kill(int node)
    {
        foreach (LoopNode other in _nodes)
        {
            if (other.Index == node)
                continue;
            _links.Remove((node, other.Index));
            _links.Remove((other.Index, node));
            other.LinkDown((ushort)node);
            _nodes[node].LinkDown((ushort)other.Index);
        }
    }

    /// <summary>The links of a killed node come back; it kept its memory.</summary>
    public void RestartLinks(int node)
    {
        for (int other = 0; other < _nodes.Count; other++)
        {
            if (other == node)
                continue;
            LinkUp(node, other);
            LinkUp(other, node);
        }
    }

    /// <summary>A node starts over with an empty store; with its old birth when only its log was lost, with another when all was.</summary>
    public void RestartEmpty(int node, bool wiped, ushort starts = 1)
    {
        ClusterMap? map = wiped ? null : _nodes[node].Node.View.Map;
        _nodes[node] = new LoopNode(this, node, birth: wiped ? 999UL : (ulong)(100 + node), map, starts: starts);
        RestartLinks(node);
    }

    /// <summary>A node without links starts with what a crash has left on its disks.</summary>
    public void StartOn(int node, params CrashableDisk[] disks) => _nodes[node] = new LoopNode(
        this, node, birth: (ulong)(100 + node), _nodes[node].Node.View.Map, disks: disks,
        starts: (ushort)(_nodes[node].Starts + 1));

    /// <summary>A node that was killed starts with its first birth at some address, with the map that it had or an older one; without links.</summary>
    public void StartAt(int node, string address, ClusterMap? map = null)
    {
        _moved[node] = address;
        _nodes[node] = new LoopNode(this, node, birth: (ulong)(100 + node), map ?? _nodes[node].Node.View.Map);
    }

    public void Send(int from, ushort to, ReadOnlySpan<byte> frames)
    {
        BytesSent += frames.Length;
        BytesAcross += from % DataCentres != IndexOf(to) % DataCentres ? frames.Length : 0;
        if (!_links.TryGetValue((from, IndexOf(to)), out Queue<byte[]>? link))
            return;
        if (Distances?.OneWayMicros(from, IndexOf(to)) is > 0 and long delayMicros)
            _betweenSites.Add((_micros + delayMicros, link, frames.ToArray()));
        else
            link.Enqueue(frames.ToArray());
    }

    /// <summary>Carries frames until nothing moves any more.</summary>
    public void Run()
    {
        for (int rounds = 0; RunOnce(); rounds++)
            rounds.ShouldBeLessThan(100_000, "frames without end");
    }

    /// <summary>Carries the first frame of each link; false when there is none.</summary>
    public bool RunOnce()
    {
        bool moved = false;
        foreach ((int from, int to) in _links.Keys.ToArray())
            moved |= Carry(from, to);
        return moved;
    }

    /// <summary>Carries the frames that are on the links now, but none that they cause: half a round trip.</summary>
    public void Hop()
    {
        foreach (((int from, int to), int count) in _links.Select(link => (link.Key, link.Value.Count)).ToArray())
        {
            for (int frame = 0; frame < count; frame++)
                Carry(from, to);
        }
    }

    /// <summary>Carries the first frame of one link; false when there is none.</summary>
    public bool Carry(int from, int to)
    {
        if (to == Paused || _cut.Contains((from, to)) || !_links.TryGetValue((from, to), out Queue<byte[]>? link) || !link.TryDequeue(out byte[]? frames))
            return false;
        _nodes[to].Receive(NumberOf(to, from), frames);
        return true;
    }

    /// <summary>Time passes in ticks; frames are carried after each.</summary>
    public void Elapse(int milliseconds)
    {
        for (int elapsed = 0; elapsed < milliseconds; elapsed += 20)
        {
            _micros += 20_000;
            WallMs += 20;
            foreach ((_, Queue<byte[]> link, byte[] frames) in _betweenSites.Where(sent => sent.DueMicros <= _micros))
                link.Enqueue(frames);
            _betweenSites.RemoveAll(sent => sent.DueMicros <= _micros);
            foreach (LoopNode node in _nodes.Where(node => node.Index != Paused))
                node.Tick();
            Run();
        }
    }

    /// <summary>One millisecond passes, in which the frames on the links arrive. Their answers do not.</summary>
    public void ElapseOneHop()
    {
        _micros += 1_000;
        WallMs++;
        ((int, int), int)[] links = [.. _links.Select(static link => (link.Key, link.Value.Count))];
        foreach (((int from, int to), int frames) in links)
        {
            for (int frame = 0; frame < frames; frame++)
                Carry(from, to);
        }
        foreach (LoopNode node in _nodes.Where(node => WallMs % 20 == 0 && node.Index != Paused))
            node.Tick();
    }

    /// <summary>One direction of a link comes back after <see cref="Kill"/>; none to itself.</summary>
    public void Link(int from, int to)
    {
        if (from != to)
            LinkUp(from, to);
    }

    private void LinkUp(int from, int to)
    {
        _links[(from, to)] = new Queue<byte[]>();
        ushort number = NumberOf(from, to);
        _nodes[from].Node.ClusterPorts.Hear(number, _nodes[to].Node.Identity.ClusterPort);
        _nodes[from].Node.SentinelPeers[number] = _nodes[to].Node.Identity.Sentinel;
        _nodes[from].LinkUp(number);
    }
}
