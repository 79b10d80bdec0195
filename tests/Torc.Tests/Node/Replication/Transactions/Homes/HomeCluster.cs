using Torc.Base;
using Torc.Commands;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Homes;
using Torc.Simulator.Defects;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Transactions.Homes;

/// <summary>
/// A cluster that records the messages to its shards, and names nodes by their role for one hash tag. It is used to
/// test homes, the shards that run all transactions on a set of busy keys. Other nodes send their transactions there in
/// envelopes, and the home stores the results in a request record.
/// </summary>
internal sealed class HomeCluster
{
    public const string Tag = "{q}";

    private const int WaitMsMax = 20_000, TickMs = 20, HopsMax = 20;

    private static readonly CommandTable Commands = CommandFamilies.CreateTable();

    public HomeCluster(
        int nodes = 5, int shards = 2, NodeOptions? options = null, StorageOptions? storage = null,
        byte level = ClusterLevel.Newest)
        : this(new LoopCluster(
            nodes, shards: shards, commands: Commands, options: options, storage: storage, levelMax: level))
    {
    }

    public HomeCluster(LoopCluster loop)
    {
        Loop = loop;
        foreach (LoopNode node in Nodes)
            Observe(node);
    }

    public static StorageOptions Durable { get; } = new() { SegmentBytes = 1 << 18, Durability = Durability.Always };

    public LoopCluster Loop { get; }

    public IEnumerable<LoopNode> Nodes =>
        Enumerable.Range(0, Loop.Settings.FirstNodes.Count).Select(index => Loop[index]);

    /// <summary>The coordinator of the tag's partition.</summary>
    public LoopNode Home => Loop[Loop[0].ReplicasOf(Tag)[0]];

    public LoopNode Replica => Loop[Loop[0].ReplicasOf(Tag)[1]];

    public LoopNode LastReplica => Loop[Loop[0].ReplicasOf(Tag)[2]];

    /// <summary>A node that is not a replica of the tag's partition.</summary>
    public LoopNode Outsider => Nodes.First(node => !node.ReplicasOf(Tag).Contains((ushort)node.Index));

    public List<(int From, int To, PeerMessageKind Kind, ushort Partition, byte[] Body)> Messages { get; } = [];

    /// <summary>
    /// If set, every reply from a home is replaced with "outcome unknown", so that the sender must consult the request
    /// record.
    /// </summary>
    public bool LosesResults { get; set; }

    public IEnumerable<EnvelopeOutcome> Outcomes =>
        BodiesOf(PeerMessageKind.EnvelopeReply).Select(static body =>
            EnvelopeReply.TryRead(body, out EnvelopeReply reply) ? reply.Outcome : default);

    public RequestRecord LastRecord
    {
        get
        {
            (_, _, _, ushort partition, byte[] body) =
                Messages.Last(static message => message.Kind == PeerMessageKind.Envelope);
            var from = new ByteReader(body);
            return EnvelopeHeader.Read(partition, ref from).Record;
        }
    }

    /// <summary>
    /// Formats a script call as one line. Tabs replace the script's spaces, which would separate arguments.
    /// </summary>
    public static string Eval(string script, params string[] keys) =>
        string.Join(' ', ["EVAL", script.Replace(' ', '\t'), $"{keys.Length}", .. keys]);

    public static string Increment(string key) => Eval("return redis.call('INCR', KEYS[1])", key);

    public IEnumerable<byte[]> BodiesOf(PeerMessageKind kind) =>
        Messages.Where(message => message.Kind == kind).Select(static message => message.Body);

    public int Count(PeerMessageKind kind) => BodiesOf(kind).Count();

    private void Observe(LoopNode node) => node.Interceptor = new Recorder(this, node.Index);

    /// <summary>
    /// Advances the clock until early commits are possible. An early commit saves a round trip by combining a
    /// transaction's prepare and commit steps. Replicas refuse it for a while after startup, because a coordinator that
    /// has just caught up may have lost part of its log.
    /// </summary>
    public void AllowEarlyCommits() => Loop.Elapse(int.CreateChecked(Loop.Options.UpdateLifetimeMs));

    /// <summary>Sends a pipeline, and lets time pass until all of it is answered.</summary>
    public string Run(LoopNode node, params string[] commands)
    {
        Send(node, commands);
        AwaitReplies(node);
        return node.TakeOutput();
    }

    /// <summary>
    /// Sends a pipeline, and hands a cluster change such as SWAPDB to the node's control plane, as the server does.
    /// </summary>
    public void Send(LoopNode node, params string[] commands)
    {
        List<OperatorRequest> changes = ((TestHost)Loop.NodeHost).RequestedChanges;
        int before = changes.Count;
        node.SendPipelined(commands);
        if (changes.Count > before)
            node.ControlTurn((control, outbox) => control.Submit(new(changes.Count, changes[^1]), Loop.Now, outbox));
    }

    /// <summary>Sends a command, and counts the one-way message delays until its reply.</summary>
    public int HopsOf(LoopNode node, string command)
    {
        node.SendPipelined(command);
        int hops = 0;
        for (; !node.IsIdle && hops < HopsMax; hops++)
            Loop.Hop();
        return hops;
    }

    /// <summary>
    /// Lets time pass until all commands are answered, and returns the virtual milliseconds that this took.
    /// </summary>
    public int AwaitReplies(LoopNode node)
    {
        Loop.Run();
        int waitedMs = 0;
        for (; !node.IsIdle; waitedMs += TickMs)
        {
            waitedMs.ShouldBeLessThan(WaitMsMax);
            Loop.Elapse(TickMs);
        }
        return waitedMs;
    }

    /// <summary>The row that a node stores for a request record.</summary>
    public static (Torc.Core.Clocks.Version Version, bool HasValue) RowOf(LoopNode node, RequestRecord record)
    {
        Shard shard = node.Node.Shards[node.Node.ShardOf(record.Partition)];
        var key = new RecordKey(KeyspaceSettings.SystemId, record.Partition, record.Name);
        shard.Rows.TryPeek(key, out RowView row).ShouldBeTrue();
        return (row.MaxVersion, row.HasValue);
    }

    private sealed class Recorder(HomeCluster cluster, int node) : FrameTampering
    {
        public override void Deliver(Shard shard, ushort from, in PeerMessage message)
        {
            cluster.Messages.Add((from, node, message.Kind, message.Partition, message.Body.ToArray()));
            using var body = new ByteWriter();
            if (cluster.LosesResults && message.Kind == PeerMessageKind.EnvelopeReply
                && EnvelopeReply.TryRead(message.Body, out EnvelopeReply reply))
                new EnvelopeReply(reply.Id, EnvelopeOutcome.Unknown, default).Write(body);
            else
                body.Write(message.Body);
            shard.OnPeerMessage(from, new PeerMessage(message.Kind, message.Partition, message.Epoch, body.Written));
        }
    }
}
