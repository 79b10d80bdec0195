using System.Text;
using Torc.Core.Maps;
using Torc.Core.Rows.Trees;
using Torc.Node;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Node.Replication.Paging;

namespace Torc.Tests.Node.Clients.Streaming;

/// <summary>How the nodes of a <see cref="StreamingCluster"/> store a collection of a few dozen kilobytes.</summary>
public enum ValueForm
{
    Pages,
    Paged,

    /// <summary>In pages, on nodes without files.</summary>
    MemoryOnly,
}

/// <summary>
/// A cluster that streams every reply of a few kilobytes. Inside MULTI nothing is streamed, so the same commands serve
/// as the reference there.
/// </summary>
internal sealed class StreamingCluster
{
    public const int Size = 600;

    public StreamingCluster(ValueForm form, int nodes, byte levelMax = ClusterLevel.Newest, NodeOptions? options = null)
    {
        options ??= new NodeOptions();
        PagingOptions paging = options.Paging with
        {
            RowBytesMin = 2 << 10,
            UnpagedBytesMax = 8 << 10,
            Shape = new TreeShape(LeafBytesMax: 256, ChildrenMax: 6),
            CommandBytesMin = 8 << 10,
        };
        Loop = new LoopCluster(
            nodes, partitions: 4, shards: 1, levelMax: levelMax,
            options: options with
            {
                StreamedReplyBytesMin = 6 << 10,
                ChunkedRowBytesMin = form == ValueForm.Paged ? 4 << 10 : 24 << 10,
                ChunkBytes = 1 << 10,
                Paging = form == ValueForm.Paged ? paging : options.Paging,
            },
            storage: new StorageOptions
            {
                Mode = form == ValueForm.MemoryOnly ? StorageMode.Memory : StorageMode.Log,
                SegmentBytes = 1 << 18,
                LargeRows = new LargeCollections(rowBytesMin: 1 << 10),
            });
        Nodes = nodes;
    }

    public LoopCluster Loop { get; }

    public int Nodes { get; }

    /// <summary>The node of the client under test.</summary>
    public int ClientNode { get; set; }

    public LoopNode Client => Loop[ClientNode];

    public int OpenCursors => Enumerable.Range(0, Nodes).Sum(node => Loop.ShardOf(node).Cursors.Count);

    public static string Member(int number) => $"m{number}:{new string('x', number % 37)}";

    /// <summary>Connects the client under test to a node that does not store a key, if there is one.</summary>
    public void AvoidReplicasOf(string key) =>
        ClientNode = Enumerable.Range(0, Nodes).FirstOrDefault(node => !Loop[0].ReplicasOf(key).Contains((ushort)node));

    /// <summary>Adds the members with the numbers in a range to a hash, set, zset, list or stream.</summary>
    public void Fill(string type, string key, int first = 0, int count = Size)
    {
        foreach (int[] numbers in Enumerable.Range(first, count).Chunk(type == "stream" ? 1 : 50))
        {
            string[] command = type switch
            {
                "hash" => ["HSET", key, .. numbers.SelectMany(static n => (string[])[Member(n), $"v{n}"])],
                "set" => ["SADD", key, .. numbers.Select(Member)],
                "zset" =>
                    ["ZADD", key, .. numbers.SelectMany(static n => (string[])[$"{n * 7 % 101 - 30}.5", Member(n)])],
                "list" => ["RPUSH", key, .. numbers.Select(Member)],
                _ => ["XADD", key, $"{numbers[0] + 1}-1", "f", Member(numbers[0])],
            };
            Ask(command).ShouldNotStartWith("-");
        }
    }

    /// <summary>Returns the exact reply. A single string is split into arguments at its spaces.</summary>
    public string Ask(params string[] command) => AskAt(ClientNode, command);

    public string AskAt(int node, params string[] command)
    {
        string[] arguments = command.Length == 1 ? command[0].Split(' ') : command;
        byte[] start = Loop[node].CallForBytes(Array.ConvertAll(arguments, Encoding.Latin1.GetBytes));
        return Encoding.Latin1.GetString(start) + Finish(node);
    }

    /// <summary>Returns the reply that a command has inside MULTI, without streaming.</summary>
    public string AskInMulti(string command)
    {
        Ask("MULTI").ShouldBe("+OK\r\n");
        Ask(command).ShouldBe("+QUEUED\r\n");
        string reply = Ask("EXEC");
        reply.ShouldStartWith("*1\r\n");
        return reply[4..];
    }

    /// <summary>Like <see cref="Ask"/>, and fails unless the reply was streamed.</summary>
    public string AskStreamed(string command)
    {
        int probes = 0;
        Client.Session.OutputProbe = () =>
        {
            probes++;
            return OutputState.Ready;
        };
        string reply = Ask(command);
        probes.ShouldBePositive($"{command} was not streamed");
        return reply;
    }

    /// <summary>Sends commands from a client that stops reading after the first piece of output.</summary>
    public void SendAndStall(params string[] commands)
    {
        Session session = Client.Session;
        session.OutputProbe = () => session.Output.Length > 0 ? OutputState.Full : OutputState.Ready;
        Client.SendPipelined(commands);
        Loop.Elapse(100);
        Client.IsIdle.ShouldBeFalse();
    }

    /// <summary>Lets the client read again, and returns everything that it has not taken yet.</summary>
    public string Resume()
    {
        Client.Session.OutputProbe = null;
        return Finish(ClientNode);
    }

    private string Finish(int node)
    {
        for (int waitedMs = 0; !Loop[node].IsIdle && !Loop[node].IsClosing; waitedMs += 20)
        {
            waitedMs.ShouldBeLessThan(30_000);
            Loop.Elapse(20);
        }
        return Encoding.Latin1.GetString(Loop[node].TakeOutputBytes());
    }
}
