using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Tests.Core.Placement;

namespace Torc.Tests.Core.Membership;

/// <summary>
/// Tests cluster formation, in which the nodes listed in <c>--first-nodes</c> exchange greetings and derive the same
/// initial cluster map. A node's "birth" is the ID of its data directory, which changes when the disk is wiped.
/// </summary>
public sealed class FormationTests
{
    [Fact]
    public void A_single_first_node_creates_the_map_immediately()
    {
        Formation alone = Fresh(Settings(1), 0, birth: 7);
        alone.Begin().ShouldBe(FormationOutcome.Made);
        alone.Map!.Nodes[0].Birth.ShouldBe(7UL);
        alone.Begin().ShouldBe(FormationOutcome.Waiting);
    }

    [Theory]
    [InlineData(null, ClusterLevel.Newest, 1_024)]
    [InlineData(null, ClusterLevel.ManyPartitions - 1, 256)]
    [InlineData(256, ClusterLevel.Newest, 256)]
    public void The_default_partition_count_applies_only_if_all_first_nodes_support_it(int? peerSetting, byte peerLevel, int expected)
    {
        Formation one = Fresh(Settings(2) with { PartitionCount = null }, 0, 1);
        Formation two = Fresh(Settings(2) with { PartitionCount = peerSetting, LevelMax = peerLevel }, 1, 2);

        for (int round = 0; round < 2; round++)
        {
            Greeting inFlight = one.Greet();
            one.Receive(two.Greet());
            two.Receive(inFlight);
        }

        one.Map!.PartitionCount.ShouldBe(expected);
        two.Map!.Bytes().ShouldBe(one.Map.Bytes());
    }

    [Fact]
    public void Nodes_create_the_same_map_once_each_knows_all_the_others()
    {
        FormationSettings settings = Settings(3);
        Formation[] nodes = [.. Enumerable.Range(0, 3).Select(id => Fresh(settings, id, (ulong)id + 1))];
        nodes[0].Receive(nodes[1].Greet()).ShouldBe(FormationOutcome.Waiting);
        nodes[0].Receive(nodes[2].Greet()).ShouldBe(FormationOutcome.Waiting, "the others have not heard of everyone");
        nodes[1].Receive(nodes[0].Greet());
        nodes[1].Receive(nodes[2].Greet()).ShouldBe(FormationOutcome.Waiting);
        nodes[2].Receive(nodes[0].Greet());
        nodes[2].Receive(nodes[1].Greet()).ShouldBe(FormationOutcome.Made);
        nodes[0].Receive(nodes[2].Greet()).ShouldBe(FormationOutcome.Adopted);
        nodes[1].Receive(nodes[0].Greet()).ShouldBe(FormationOutcome.Adopted);
        nodes.ShouldAllBe(node => node.Map!.Bytes().SequenceEqual(nodes[0].Map!.Bytes()));
    }

    [Fact]
    public void A_missing_node_blocks_formation()
    {
        FormationSettings settings = Settings(3);
        Formation one = Fresh(settings, 0, 1), two = Fresh(settings, 1, 2);
        for (int round = 0; round < 5; round++)
        {
            one.Receive(two.Greet()).ShouldBe(FormationOutcome.Waiting);
            two.Receive(one.Greet()).ShouldBe(FormationOutcome.Waiting);
        }
    }

    [Fact]
    public void A_wiped_member_detects_that_the_map_lists_its_old_data_directory()
    {
        FormationSettings settings = Settings(2);
        Formation one = Fresh(settings, 0, 1), two = Fresh(settings, 1, 2);
        one.Receive(two.Greet());
        two.Receive(one.Greet()).ShouldBe(FormationOutcome.Made);
        Formation wiped = Fresh(settings, 1, birth: 99);
        wiped.Receive(one.Greet()).ShouldBe(FormationOutcome.Waiting, "the other node does not have the map yet");
        one.Receive(two.Greet());
        wiped.Receive(one.Greet()).ShouldBe(FormationOutcome.AdoptedAfterWipe);
        wiped.Map!.Bytes().ShouldBe(one.Map!.Bytes());
    }

    [Fact]
    public void A_restarted_member_keeps_its_map()
    {
        FormationSettings settings = Settings(1);
        Formation first = Fresh(settings, 0, 1);
        first.Begin();
        var again = new Formation(settings, Self(0, 1), first.Map);
        again.Begin().ShouldBe(FormationOutcome.Waiting);
        again.Map.ShouldBeSameAs(first.Map);
    }

    [Fact]
    public void Nodes_with_different_settings_do_not_form_a_cluster()
    {
        Formation one = Fresh(Settings(2), 0, 1), two = Fresh(Settings(2) with { WantedReplicas = 2 }, 1, 2);
        one.Receive(two.Greet()).ShouldBe(FormationOutcome.SettingsDiffer);
        two.Receive(one.Greet()).ShouldBe(FormationOutcome.SettingsDiffer);
    }

    [Fact]
    public void Formation_fails_if_replicas_are_required_in_a_data_center_without_nodes()
    {
        FormationSettings settings = Settings(1) with { WantedReplicas = ReplicationFactor.Of([new("elsewhere", 2)], out _)! };
        Formation one = Fresh(settings, 0, 1);
        one.Begin().ShouldBe(FormationOutcome.Impossible);
        one.Problem.ShouldContain("No node is in data center elsewhere");
        one.Map.ShouldBeNull();
        one.Begin().ShouldBe(FormationOutcome.Waiting, "the failure is reported only once");
        Formation old = Fresh(settings with { LevelMax = ClusterLevel.Oldest }, 0, 1);
        old.Begin().ShouldBe(FormationOutcome.Impossible);
        old.Problem.ShouldContain("requires cluster level 3");
    }

    [Fact]
    public void A_wiped_first_node_that_was_removed_gets_instructions_for_joining()
    {
        FormationSettings settings = Settings(2);
        Formation member = Fresh(settings, 0, 1), other = Fresh(settings, 1, 2);
        member.Receive(other.Greet());
        other.Receive(member.Greet());
        member.Receive(other.Greet()).ShouldBe(FormationOutcome.Adopted);
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(member.Map!);
        draft.Removed = [new RemovedNode(1, draft.Nodes[1].Birth)];
        draft.Nodes = [draft.Nodes[0]];
        Array.Fill(draft.Replicas, [0]);
        draft.Voters = [0];
        member.Advance(draft.ToMap());

        Formation back = Fresh(settings, 1, 3);
        FormationOutcome outcome = back.Receive(member.Greet());
        outcome.ShouldBe(FormationOutcome.WasRemoved);
        back.WhyRefused(outcome).ShouldContain("--seeds");
        back.Problem.ShouldContain("node 1 was removed");
        back.Map.ShouldBeNull();
    }

    [Fact]
    public void Unknown_nodes_and_foreign_clusters_are_detected()
    {
        FormationSettings settings = Settings(2);
        Formation one = Fresh(settings, 0, 1);
        one.Receive(Fresh(settings, 0, 5).Greet()).ShouldBe(FormationOutcome.UnknownNode, "the same id twice");
        Greeting moved = Fresh(settings, 1, 5).Greet();
        one.Receive(moved with { Sender = moved.Sender with { PeerAddress = "elsewhere:1" } }).ShouldBe(FormationOutcome.UnknownNode);

        Formation other = Fresh(Settings(1), 0, 3);
        other.Begin();
        one.Receive(other.Greet()).ShouldBe(FormationOutcome.AdoptedAfterWipe, "same address, another birth");
        Formation third = Fresh(settings, 1, 2);
        third.Receive(other.Greet()).ShouldBe(FormationOutcome.ForeignCluster, "not listed there");
        Formation fourth = Fresh(Settings(1), 0, 8);
        fourth.Begin();
        fourth.Receive(other.Greet()).ShouldBe(FormationOutcome.ForeignCluster, "another cluster id");
    }

    /// <summary>
    /// Greetings are lost and delayed, and nodes crash with or without losing their disks. There must never be two
    /// different maps, and all nodes must eventually have the same one.
    /// </summary>
    [Fact]
    public void Random_faults_never_create_two_clusters()
    {
        for (ulong seed = 0; seed < 500; seed++)
        {
            var world = new World(seed);
            for (int step = 0; step < 150; step++)
                world.Step(isFaultFree: false);
            for (int step = 0; step < 300; step++)
                world.Step(isFaultFree: true);
            world.Clusters().ShouldHaveSingleItem($"seed {seed}: all nodes must end with the same map").ShouldNotBeNull();
        }
    }

    [Fact]
    public void Greetings_round_trip_and_truncated_ones_are_refused()
    {
        Formation alone = Fresh(Settings(1), 0, 7);
        CheckRoundTrip(alone.Greet());
        alone.Begin();
        CheckRoundTrip(alone.Greet());
    }

    private static void CheckRoundTrip(Greeting greeting)
    {
        using var bytes = new ByteWriter();
        greeting.Encode(bytes);
        Greeting.TryDecode(bytes.Written, out Greeting? read).ShouldBeTrue();
        read!.Sender.ShouldBe(greeting.Sender);
        read.Identities.ShouldBe(greeting.Identities);
        read.SettingsDigest.ShouldBe(greeting.SettingsDigest);
        (read.Map?.Bytes()).ShouldBe(greeting.Map?.Bytes());
        for (int length = 0; length < bytes.Length; length++)
            Greeting.TryDecode(bytes.Written[..length], out _).ShouldBeFalse($"length {length}");
    }

    private static FormationSettings Settings(int nodes) =>
        new([.. Enumerable.Range(0, nodes).Select(id => SampleCluster.Node(id).PeerAddress)], 8, 3, SampleCluster.Keyspaces);

    private static NodeInfo Self(int id, ulong birth) => SampleCluster.Node(id) with { Birth = birth };

    private static Formation Fresh(FormationSettings settings, int id, ulong birth) => new(settings, Self(id, birth), null);

    /// <summary>
    /// Simulates nodes that persist only their birth and their map. Greetings may be lost, duplicated or delayed. A
    /// restart drops the greetings in flight to that node, and a receiver ignores a sender's earlier runs once it has
    /// heard from a later one.
    /// </summary>
    private sealed class World
    {
        private readonly SeededRandom _random;
        private readonly string _context;
        private readonly FormationSettings _settings;
        private readonly Formation[] _nodes;
        private readonly ulong[] _births;
        private readonly ClusterMap?[] _disks;
        private readonly List<(int From, int Run, int To, Greeting Greeting)> _inFlight = [];
        private readonly HashSet<int> _wiped = [];
        private readonly int[] _runs;
        private readonly Dictionary<(int Receiver, int Sender), int> _newestRun = [];

        public World(ulong seed)
        {
            _context = $"seed {seed}";
            _random = new SeededRandom(seed);
            _settings = Settings(2 + _random.Below(3));
            int count = _settings.FirstNodes.Count;
            _births = [.. Enumerable.Range(0, count).Select(_ => _random.Next())];
            _disks = new ClusterMap?[count];
            _runs = new int[count];
            _nodes = [.. Enumerable.Range(0, count).Select(id => Fresh(_settings, id, _births[id]))];
        }

        /// <summary>
        /// Returns the distinct cluster IDs, which are hashes of the maps. Null stands for nodes without a map.
        /// </summary>
        public List<ulong?> Clusters() => [.. _nodes.Select(node => node.Map?.ClusterId).Distinct()];

        public void Step(bool isFaultFree)
        {
            int at = _random.Below(_nodes.Length);
            if (!isFaultFree && _random.Chance(0.05))
                Restart(at);
            int to = (at + 1 + _random.Below(_nodes.Length - 1)) % _nodes.Length;
            _inFlight.Add((at, _runs[at], to, _nodes[at].Greet()));
            int index = isFaultFree || _random.Chance(0.6) ? _inFlight.Count - 1 : _random.Below(_inFlight.Count);
            (int sender, int run, int receiver, Greeting greeting) = _inFlight[index];
            if (isFaultFree || _random.Chance(0.7))
                _inFlight.RemoveAt(index);
            if (!isFaultFree && _random.Chance(0.2))
                return;
            if (_newestRun.GetValueOrDefault((receiver, sender)) > run)
                return;
            _newestRun[(receiver, sender)] = run;
            FormationOutcome outcome = _nodes[receiver].Receive(greeting);
            _disks[receiver] = _nodes[receiver].Map;
            outcome.ShouldNotBe(FormationOutcome.ForeignCluster, _context);
            Clusters().Count(cluster => cluster is not null).ShouldBeLessThanOrEqualTo(1, _context);
        }

        /// <summary>
        /// Restarts a node, sometimes with an empty disk. Only one node is ever wiped, so the others keep their state.
        /// </summary>
        private void Restart(int id)
        {
            if (_random.Chance(0.3) && (_wiped.Count == 0 || _wiped.Contains(id)))
            {
                _wiped.Add(id);
                _births[id] = _random.Next();
                _disks[id] = null;
            }
            _nodes[id] = new Formation(_settings, Self(id, _births[id]), _disks[id]);
            _runs[id]++;
            _inFlight.RemoveAll(one => one.To == id);
        }
    }
}
