using System.Buffers;
using System.Text;
using Torc.Base;
using Torc.Node.Clients.Sessions;
using Torc.Protocols.Resp;
using Torc.Storage;
using Torc.Tests.Node;

namespace Torc.Tests.Commands.MapReduce;

/// <summary>
/// A test cluster that runs one piece of background work per node in each round, so that a test can act in the middle
/// of a long job. A node schedules such work like a disk read (ColdRead), so it queues up in HeldReads.
/// </summary>
internal sealed class SteppedCluster
{
    private const int RoundsPerTick = 20, TickMs = 10, RoundsMax = 200_000;

    private readonly int _nodes;
    private int _rounds;

    public SteppedCluster(LoopCluster cluster, int nodes)
    {
        (Cluster, _nodes) = (cluster, nodes);
        for (int node = 0; node < nodes; node++)
            cluster[node].HeldReads = [];
    }

    public LoopCluster Cluster { get; }

    /// <summary>The node whose background work is no longer run, or -1 for none.</summary>
    public int DeadNode { get; set; } = -1;

    public bool IsIdle => Enumerable.Range(0, _nodes).All(node => node == DeadNode || Cluster[node].HeldReads!.Count == 0);

    public static RespValue Parse(ReadOnlySpan<byte> bytes)
    {
        new RespReplyReader().Read(ref bytes, out RespValue? reply, out _);
        bytes.IsEmpty.ShouldBeTrue("one reply");
        return reply.ShouldNotBeNull();
    }

    public void Round()
    {
        for (int node = 0; node < _nodes; node++)
        {
            if (node != DeadNode && Cluster[node].HeldReads!.TryDequeue(out (int Shard, ColdRead Read) held))
                Cluster[node].Read(held.Shard, held.Read);
        }
        Cluster.Run();
        if (++_rounds % RoundsPerTick == 0)
            Cluster.Elapse(TickMs);
    }

    public void Until(Func<bool> condition)
    {
        for (int round = 0; !condition(); round++)
        {
            round.ShouldBeLessThan(RoundsMax);
            Round();
        }
    }

    public void Begin(int node, params string[] command)
    {
        using var bytes = new ByteWriter();
        bytes.Command(command);
        Cluster[node].Receive(bytes.Written);
    }

    public RespValue Await(int node)
    {
        Until(() => Cluster[node].IsIdle);
        return Parse(Cluster[node].TakeOutputBytes());
    }

    public RespValue Call(int node, params string[] command)
    {
        Begin(node, command);
        return Await(node);
    }

    /// <summary>
    /// Runs commands on a new connection to the node, and returns the last reply. The node must be able to answer each
    /// command immediately.
    /// </summary>
    public RespValue CallOnNewConnection(int node, params string[] commands)
    {
        Session session = Cluster[node].Node.OpenSession(1_000, "127.0.0.1:3", "127.0.0.1:2");
        foreach (string command in commands)
        {
            session.Output.Clear();
            var input = new ReadOnlySequence<byte>(Encoding.UTF8.GetBytes(command + "\r\n"));
            session.Receive(ref input, Cluster.Now);
        }
        RespValue reply = Parse(session.Output.Written);
        session.Close();
        session.Dispose();
        return reply;
    }
}
