using System.Text;
using Torc.Base;
using Torc.Core.Rows;
using Torc.Core.Topology;
using Torc.Node;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;
using Torc.Simulator.Defects;
using Torc.Simulator.Disks;
using Torc.Simulator.Runs;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Transactions.Commits;

/// <summary>
/// A cluster in which a test delays chosen messages between shards, while heartbeats flow. Keys have five replicas on
/// five nodes, and three otherwise. Keys a, b and c start at 0. Tests address nodes by role, an index into a
/// permutation of the node IDs. A defect is a protocol bug that is injected on purpose.
/// </summary>
internal sealed class StagedCluster
{
    public const int RecordSweepMs = 2_000;

    private readonly List<(int From, int To, PeerMessageKind Kind, int Shard, Action<Shard> Deliver)> _delayed = [];
    private readonly int[] _nodes;
    private readonly Defect _defect;
    private Func<int, int, PeerMessageKind, bool> _isDelayed = static (_, _, _) => false;

    public StagedCluster(
        int[] nodes, Defect defect = Defect.None, bool hasDisks = false, int sites = 1, int shards = 1,
        NodeOptions? options = null)
    {
        _nodes = nodes;
        _defect = defect;
        StorageOptions? storage = hasDisks ? new() { SegmentBytes = 1 << 18, Durability = Durability.Always } : null;
        Cluster = new LoopCluster(
            nodes.Length, partitions: 4, shards, storage: storage, dataCenters: sites,
            factor: nodes.Length == 5 ? 5 : 3,
            options: (options ?? new()) with { CommitRecordSweepMs = RecordSweepMs });
        // Commits can take an extra round trip for UpdateLifetimeMs after startup, so skip that period.
        Cluster.Elapse(int.CreateChecked(Cluster.Options.UpdateLifetimeMs));
        foreach (string key in (string[])["a", "b", "c"])
            Call(0, $"SET {key} 0").ShouldBe("+OK");
        for (int role = 0; role < nodes.Length; role++)
            Intercept(role);
    }

    public LoopCluster Cluster { get; }

    public LoopNode this[int role] => Cluster[_nodes[role]];

    /// <summary>
    /// Returns assignments of nodes to roles in which every node gets every role, because a key's coordinator and a
    /// read's peers depend on node IDs.
    /// </summary>
    public static IEnumerable<int[]> RoleAssignments(int nodes) =>
        from first in Enumerable.Range(0, nodes)
        from step in (int[])[1, nodes - 1]
        select Enumerable.Range(0, nodes).Select(role => (first + (role * step)) % nodes).ToArray();

    public Shard ShardOf(int role) => this[role].Node.Shards[0];

    /// <summary>Sends a command on a new connection. Returns "" if it has to wait.</summary>
    public string Call(int role, string command)
    {
        this[role].Reconnect();
        return this[role].CallPipelined(command);
    }

    /// <summary>Sends a transaction on a new connection. Returns "" if it has to wait.</summary>
    public string Exec(int role, params string[] commands)
    {
        this[role].Reconnect();
        this[role].CallPipelined(["MULTI", .. commands]);
        return this[role].CallPipelined("EXEC");
    }

    /// <summary>Delays the messages that match by sender, receiver and kind, and delivers all others.</summary>
    public void Delay(Func<int, int, PeerMessageKind, bool> isDelayed)
    {
        _isDelayed = isDelayed;
        while (_delayed.FindIndex(pending => !isDelayed(pending.From, pending.To, pending.Kind)) is >= 0 and int index)
        {
            (_, int to, _, int shard, Action<Shard> deliver) = _delayed[index];
            _delayed.RemoveAt(index);
            this[to].ShardTurn(shard, deliver);
        }
        Cluster.Run();
    }

    public void Heal() => Delay(static (_, _, _) => false);

    public void LoseDelayed() => _delayed.Clear();

    /// <summary>Holds back all messages in one direction, including heartbeats, so that the sender stalls.</summary>
    public void Cut(int from, int to) => Cluster.Cut(_nodes[from], _nodes[to]);

    public void Restore(int from, int to) => Cluster.Heal(_nodes[from], _nodes[to]);

    public void RestoreLinks()
    {
        foreach (int from in _nodes)
            Array.ForEach(_nodes, to => Cluster.Heal(from, to));
        Cluster.Run();
    }

    public void Freeze(int role) => Cluster.Paused = _nodes[role];

    /// <summary>Lets time pass, and returns the replies that a node's client has received.</summary>
    public string Await(int role, int milliseconds)
    {
        Cluster.Elapse(milliseconds);
        return this[role].TakeOutput();
    }

    /// <summary>Sends the Paxos promise request of a read-modify-write that never gets to its write.</summary>
    public void RequestPromise(int from, int to, string key)
    {
        this[from].ShardTurn(0, shard => PromiseMessage.Write(
            shard.Outbox.Immediate((ushort)_nodes[to]), (ushort)this[from].PartitionOf(key), HintMessage.NoReplyWanted,
            keyspace: 0, wantsData: false, Encoding.UTF8.GetBytes(key), shard.Clock.Stamp(shard.Now, default),
            RequestId.None, checksFlush: false));
        Cluster.Run();
    }

    public void Kill(int role)
    {
        Cluster.Kill(_nodes[role]);
        _delayed.RemoveAll(pending => pending.From == role || pending.To == role);
    }

    /// <summary>
    /// Restarts a node without its data. Delayed messages from it are dropped unless <paramref name="keepsSent"/> is
    /// set.
    /// </summary>
    public void Wipe(int role, bool keepsSent = false)
    {
        Cluster.Kill(_nodes[role]);
        _delayed.RemoveAll(pending => pending.To == role || (pending.From == role && !keepsSent));
        Cluster.RestartEmpty(_nodes[role], losesIdentity: false, startCount: 2);
        Intercept(role);
    }

    public void Restart(int role)
    {
        Kill(role);
        var powerLoss = new CrashOptions { Mode = CrashMode.DropUnsynced };
        CrashableDisk disk = this[role].Disks[0].CrashClone(new SeededRandom(1), powerLoss);
        Cluster.StartOn(_nodes[role], disk);
        Intercept(role);
        Reconnect(role);
    }

    /// <summary>Restores the links of a killed node, which has kept its memory.</summary>
    public void Reconnect(int role) => Cluster.RestartLinks(_nodes[role]);

    public void BeginLeave(int role)
    {
        var leave = new ChangeRequest.Leave([(ushort)_nodes[role]]);
        var request = new ClusterRequest(1, new OperatorRequest.Change(leave));
        this[0].ControlTurn((control, outbox) => control.Submit(request, Cluster.Now, outbox));
        Cluster.Elapse(1_000);
    }

    private void Intercept(int role)
    {
        FrameTampering? defect = FrameTampering.WithoutHost(_defect);
        this[role].Interceptor = new Interceptor(this, role, defect);
        if (defect is not null)
            this[role].ShardTurn(0, shard => defect.OnStarted(shard, this[role].Disks[0]));
    }

    private sealed class Interceptor(StagedCluster stage, int role, FrameTampering? defect) : FrameTampering
    {
        public override void Sent(ReadOnlySpan<byte> frames) => defect?.Sent(frames);

        public override void Deliver(Shard shard, ushort from, in PeerMessage message)
        {
            (PeerMessageKind kind, ushort partition, ulong epoch) = (message.Kind, message.Partition, message.Epoch);
            byte[] body = message.Body.ToArray();
            int sender = Array.IndexOf(stage._nodes, (int)from);
            bool isProbe = kind is PeerMessageKind.Ping or PeerMessageKind.Pong;
            if (sender != role && !isProbe && stage._isDelayed(sender, role, kind))
                stage._delayed.Add((sender, role, kind, shard.Index, Pass));
            else
                Pass(shard);

            void Pass(Shard target)
            {
                var copy = new PeerMessage(kind, partition, epoch, body);
                if (defect is null)
                    target.OnPeerMessage(from, copy);
                else
                    Tamper(defect, target, from, copy);
            }
        }

        private static void Tamper(FrameTampering defect, Shard shard, ushort from, in PeerMessage message)
        {
            using var sent = new ByteWriter();
            Write(sent, message, message.Body);
            var received = new PeerMessageReader(defect.Received(from, sent.Written.ToArray()));
            while (received.TryRead(out PeerMessage changed))
                defect.Deliver(shard, from, changed);
        }
    }
}
