using Torc.Base;
using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Replication.HotKeys;
using Torc.Node.Replication.Rows;
using Torc.Protocols.Resp;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.HotKeys;

/// <summary>Helpers for a cluster of five nodes with three replicas, on which a few requests make a key hot.</summary>
internal static class HotCluster
{
    public const string Key = "k";

    public static HotKeyOptions Eager { get; } = new() { RequestsPerSecondMin = 0, WindowMs = 20, CoolingMs = 60_000 };

    public static LoopCluster Make(HotKeyOptions? options = null) => new(
        5, order: PipelineOrder.Key, options: new NodeOptions { HotKeys = options ?? Eager },
        storage: new StorageOptions
        {
            SegmentBytes = 1 << 20,
            Mode = StorageMode.Memory,
            LargeRows = new LargeCollections(rowBytesMin: 20_000)
        });

    /// <summary>Returns a replica of the key that is not its coordinator, or a node that is not a replica.</summary>
    public static LoopNode NodeOf(this LoopCluster cluster, bool isReplica) =>
        cluster[isReplica
            ? cluster[0].ReplicasOf(Key)[1]
            : Enumerable.Range(0, 5).First(node => !cluster[0].ReplicasOf(Key).Contains((ushort)node))];

    public static LoopNode FirstReplica(this LoopCluster cluster) => cluster[cluster[0].ReplicasOf(Key)[0]];

    /// <summary>Runs commands until they have made their key hot.</summary>
    public static void MakeHot(this LoopCluster cluster, LoopNode node, params string[] commands)
    {
        node.CallPipelined(commands);
        cluster.Elapse(20);
        node.CallPipelined(commands);
        node.Node.HotKeys.Coalescing.Keys.ShouldBe(1);
    }

    /// <summary>Sends a pipeline without delivering any messages between nodes.</summary>
    public static void SendAll(this LoopNode node, params IEnumerable<string> commands)
    {
        using var bytes = new ByteWriter();
        foreach (string command in commands)
            bytes.Command(command.Split(' '));
        node.Receive(bytes.Written);
    }

    public static List<RespValue> TakeReplies(this LoopNode node)
    {
        var reader = new RespReplyReader();
        var replies = new List<RespValue>();
        for (ReadOnlySpan<byte> rest = node.TakeOutputBytes(); !rest.IsEmpty;)
        {
            reader.Read(ref rest, out RespValue? reply, out _).ShouldBe(ReplyOutcome.Reply);
            replies.Add(reply!);
        }
        return replies;
    }

    public static RespValue Ask(this LoopCluster cluster, int node, string command)
    {
        cluster[node].SendAll(command);
        cluster.Run();
        return cluster[node].TakeReplies().ShouldHaveSingleItem();
    }

    /// <summary>Delivers messages until none is left, and returns the number of hops that this took.</summary>
    public static int CountHops(this LoopCluster cluster)
    {
        int hops = 0;
        while (cluster.RunOnce())
            hops++;
        return hops;
    }

    public static string[] Times(this string text, int count) => [.. Enumerable.Repeat(text, count)];
}
