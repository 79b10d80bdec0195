using System.Buffers;
using System.Runtime.InteropServices;
using Torc.Base;
using Torc.Commands;
using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Core.Replication;
using Torc.Node;
using Torc.Node.Clients.Sessions;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Storage;

namespace Torc.Tests.Node;

/// <summary>
/// In steady state, GET and SET must allocate nothing, even if they are forwarded to another node. The socket and
/// thread layer (Torc.Hosting) is not covered.
/// </summary>
public class AllocationTests
{
    private const int Rounds = 5_000;

    /// <summary>
    /// Enough repeats of one command for a pipeline to count as a bulk load, whose commands run independently. On a
    /// cluster, a shorter pipeline runs as a transaction to keep its order across keys, and that allocates.
    /// </summary>
    private const int KeysPerBatch = 8;

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [InlineData(6)]
    public void Lone_and_bulk_sets_and_gets_allocate_nothing(int nodes)
    {
        var cluster = new SteadyCluster(nodes);
        byte[] sets = Batch(static key => ["SET", $"key:{key}", "a value of some length"]);
        byte[] gets = Batch(static key => ["GET", $"key:{key}"]);
        Repeat(cluster, sets);
        Repeat(cluster, gets);
        cluster.Run(gets).ShouldBe(KeysPerBatch * "$22\r\na value of some length\r\n".Length);

        Allocations.MinBytes(() => Repeat(cluster, sets)).ShouldBe(0, "bytes for SETs");
        Allocations.MinBytes(() => Repeat(cluster, gets)).ShouldBe(0, "bytes for GETs");
        byte[] loneSet = sets[..(sets.Length / KeysPerBatch)], loneGet = gets[..(gets.Length / KeysPerBatch)];
        Allocations.MinBytes(() => Repeat(cluster, loneSet)).ShouldBe(0, "bytes for lone SETs");
        Allocations.MinBytes(() => Repeat(cluster, loneGet)).ShouldBe(0, "bytes for lone GETs");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Sets_that_renew_a_TTL_allocate_nothing(int nodes)
    {
        var cluster = new SteadyCluster(nodes);
        byte[] shorter = Batch(static key => ["SET", $"key:{key}", "a value", "EX", "100"]);
        byte[] sets = [.. shorter, .. Batch(static key => ["SET", $"key:{key}", "a value", "EX", "200"])];
        Repeat(cluster, sets);

        Allocations.MinBytes(() => Repeat(cluster, sets)).ShouldBe(0);
    }

    [Fact]
    public void Commands_in_the_slow_log_allocate_nothing()
    {
        var cluster = new SteadyCluster(1);
        cluster.Session.Node.Metrics.Configure(new NodeOptions { SlowLogFromMicros = 0, SlowLogLengthMax = 5 });
        byte[] sets = Batch(static key => ["SET", $"key:{key}", new string('v', 125 + key)]);
        cluster.Run(sets);

        Allocations.MinBytes(() => cluster.Run(sets)).ShouldBe(0);
        cluster.Session.Node.Metrics.SlowLog.Length.ShouldBe(5);
    }

    /// <summary>
    /// The writes go to six replicas in two data centers. The remote data center receives each write once, and relays
    /// it to its other replicas.
    /// </summary>
    [Fact]
    public void Relayed_sets_allocate_nothing()
    {
        var cluster = new SteadyCluster(6, dataCenters: 2);
        byte[] sets = Batch(static key => ["SET", $"key:{key}", "a value of some length"]);
        Repeat(cluster, sets);
        Allocations.MinBytes(() => Repeat(cluster, sets)).ShouldBe(0, "bytes for SETs");
    }

    [Fact]
    public void Sets_and_gets_on_hot_keys_allocate_nothing()
    {
        var cluster = new SteadyCluster(3);
        cluster.Session.PipelineOrder = PipelineOrder.Key;
        byte[] sets = Batch(static _ => ["SET", "hot", "a value of some length"]), gets = Batch(static _ => ["GET", "hot"]);
        Repeat(cluster, sets);
        Repeat(cluster, gets);
        cluster.Elapse(ticks: 10);
        Repeat(cluster, sets);
        byte[] both = [.. gets, .. sets, .. gets];
        Repeat(cluster, both);
        long coalescedBefore = cluster.CoalescedReads;

        Allocations.MinBytes(() => Repeat(cluster, both)).ShouldBe(0);
        (cluster.CoalescedReads - coalescedBefore).ShouldBeGreaterThan(Rounds * KeysPerBatch);
    }

    private static void Repeat(SteadyCluster cluster, byte[] pipeline)
    {
        for (int round = 0; round < Rounds; round++)
            cluster.Run(pipeline);
    }

    private static byte[] Batch(Func<int, string[]> command)
    {
        using var bytes = new ByteWriter();
        for (int key = 0; key < KeysPerBatch; key++)
            bytes.Command(command(key));
        return bytes.Written.ToArray();
    }

    /// <summary>
    /// A minimal cluster with one shard per node and a client on node 0. It reuses its message buffers, so that the
    /// test harness itself allocates nothing.
    /// </summary>
    private sealed class SteadyCluster
    {
        private readonly SteadyNode[] _nodes;

        public SteadyCluster(int nodes, int dataCenters = 1)
        {
            List<string> addresses = [.. Enumerable.Range(0, nodes).Select(static i => $"n:{7001 + i}")];
            var settings = new FormationSettings(
                addresses, 8, Math.Min(nodes, 3 * dataCenters),
                [.. Enumerable.Range(0, KeyspaceSettings.UserKeyspacesMax)
                    .Select(static id => new KeyspaceSettings(
                    (byte)id, ConsistencyLevel.Quorum, ConsistencyLevel.Quorum))]);
            CommandTable commands = CommandFamilies.CreateTable();
            _nodes = [.. Enumerable.Range(0, nodes).Select(i => new SteadyNode(
                i, addresses[i], dataCenters == 1 ? "" : $"dc{i % dataCenters}", settings, commands))];
            foreach (SteadyNode node in _nodes)
                node.Control(control => control.Start(Now, node.Outbox));
            foreach (SteadyNode node in _nodes)
            {
                for (ushort other = 0; other < nodes; other++)
                {
                    if (other != node.Index)
                        node.Control(control => control.OnLinkUp(other, Now, node.Outbox));
                }
            }
            Elapse(ticks: 200);
            foreach (SteadyNode node in _nodes)
                node.Node.View.IsFormed.ShouldBeTrue();
        }

        private Instant Now { get; set; } = new(1_000_000, 1_800_000_000_000);

        public Session Session => _nodes[0].Session;

        public long CoalescedReads => _nodes[0].Node.HotKeys.Coalescing.Reads;

        public void Elapse(int ticks)
        {
            for (int tick = 0; tick < ticks; tick++)
            {
                Now = new Instant(Now.MonotonicMicros + 20_000, Now.WallMs + 20);
                foreach (SteadyNode node in _nodes)
                    node.Tick(Now);
                DeliverMessages();
            }
        }

        /// <summary>Runs a pipeline on node 0 to completion, and returns the number of reply bytes.</summary>
        public int Run(byte[] pipeline)
        {
            SteadyNode first = _nodes[0];
            var input = new ReadOnlySequence<byte>(pipeline);
            first.Session.Receive(ref input, Now);
            first.Requests.Clear();
            first.Session.TakeDispatched(0, first.Requests);
            first.Begin(Now);
            foreach (Request request in first.Requests)
                first.Node.Shards[0].Execute(request);
            first.End(Now);
            DeliverMessages();
            int replyBytes = first.Session.Output.Length;
            first.Session.Output.Clear();
            return replyBytes;
        }

        private void DeliverMessages()
        {
            for (bool moved = true; moved;)
            {
                moved = false;
                foreach (SteadyNode from in _nodes)
                {
                    for (int to = 0; to < _nodes.Length; to++)
                    {
                        if (from.Sent[to].Length == 0)
                            continue;
                        moved = true;
                        (from.Sent[to], from.Spare) = (from.Spare, from.Sent[to]);
                        _nodes[to].Receive((ushort)from.Index, from.Spare.Written, Now);
                        from.Spare.Clear();
                    }
                }
            }
        }
    }

    private sealed class SteadyNode
    {
        private ClusterView _view;

        public SteadyNode(int index, string address, string dataCenter, FormationSettings settings, CommandTable commands)
        {
            Index = index;
            Sent = [.. settings.FirstNodes.Select(static _ => new ByteWriter())];
            var self = new NodeInfo((ushort)index, address, "n", 6379, 8379, dataCenter, "", 1, (ulong)(100 + index));
            Node = new TorcNode(
                new NodeIdentity(self, (ulong)(100 + index) << 16 | 1, null, 1), settings,
                new NodeOptions(), RespLimits.Default, new TestHost(), commands);
            var options = new StorageOptions { SegmentBytes = 16 << 20, Mode = StorageMode.Memory };
            ShardStore.Open(
                LoopNode.NoDisk.Instance, options, new Instant(1, 1), out ShardStore? store, out RecoveryReport report)
                .ShouldBe(OpenOutcome.Opened);
            Node.OpenShard(0, store!, report, LoopNode.NoDisk.Instance, options);
            Session = Node.OpenSession(1, "c:1", "n:1");
            _view = Node.View;
        }

        public int Index { get; }

        public TorcNode Node { get; }

        public Session Session { get; }

        public Outbox Outbox { get; } = new();

        public List<Request> Requests { get; } = [];

        public ByteWriter[] Sent { get; }

        public ByteWriter Spare { get; set; } = new();

        public void Control(Action<ControlPlane> action)
        {
            action(Node.Control);
            ClusterMap? map = Outbox.MapToPersist;
            FlushOutbox(default);
            if (map is not null)
                Control(control => control.OnMapPersisted(map, new Instant(1_000_000, 1_800_000_000_000), Outbox));
        }

        public void Tick(Instant now)
        {
            Control(control => control.Tick(now, Outbox));
            Begin(now);
            Node.Shards[0].OnViewChanged(Node.View);
            Node.Shards[0].Tick();
            End(now);
        }

        public void Begin(Instant now) => Node.Shards[0].BeginTurn(now, Outbox);

        public void End(Instant now)
        {
            Node.Shards[0].EndTurn();
            FlushOutbox(now);
        }

        public void Receive(ushort from, ReadOnlySpan<byte> frames, Instant now)
        {
            while (!frames.IsEmpty)
            {
                PeerFrame.TryReadHeader(frames, out int length, out _).ShouldBeTrue();
                var reader = new PeerMessageReader(frames.Slice(PeerFrame.HeaderBytes, length));
                Begin(now);
                while (reader.TryRead(out PeerMessage message))
                {
                    if (message.Partition == PeerFrame.ControlPartition)
                        OnControl(from, message, now);
                    else
                        Node.Shards[0].OnPeerMessage(from, message);
                }
                End(now);
                frames = frames[(PeerFrame.HeaderBytes + length)..];
            }
        }

        private void OnControl(ushort from, in PeerMessage message, Instant now)
        {
            Node.Control.OnPeerMessage(from, message, now, Outbox);
            if (Outbox.MapToPersist is { } map)
            {
                Outbox.MapToPersist = null;
                Node.Control.OnMapPersisted(map, now, Outbox);
            }
        }

        private void Deliver(List<SessionReply> replies, Instant now)
        {
            for (ReadOnlySpan<SessionReply> rest = CollectionsMarshal.AsSpan(replies); !rest.IsEmpty;)
                rest = rest[Session.Deliver(Outbox.ReplyBytes.Written, rest, now)..];
        }

        private void FlushOutbox(Instant now)
        {
            for (int i = 0; i < Outbox.ImmediateNodes.Count; i++)
                Sent[Outbox.ImmediateNodes[i]].Write(Outbox.ImmediateFrames(Outbox.ImmediateNodes[i]));
            for (int i = 0; i < Outbox.GatedNodes.Count; i++)
                Sent[Outbox.GatedNodes[i]].Write(Outbox.GatedFrames(Outbox.GatedNodes[i]));
            Deliver(Outbox.ReadyReplies, now);
            Deliver(Outbox.Replies, now);
            Outbox.Clear();
            if (ReferenceEquals(_view, Node.View))
                return;
            _view = Node.View;
        }
    }
}
