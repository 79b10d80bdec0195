using Torc.Base;
using Torc.Node;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>LMOVE and its relatives, when the source and the destination are the same list.</summary>
public sealed class ListRotationTests
{
    [Theory]
    [InlineData("BRPOPLPUSH k k 0")]
    [InlineData("BLMOVE k k LEFT RIGHT 0")]
    [InlineData("BLMOVE k k LEFT LEFT 0")]
    public void A_list_of_one_element_keeps_its_expiry_time(string command) =>
        new LoopCluster(1)[0].CallPipelined("RPUSH k a", "EXPIRE k 100", command, "TTL k").ShouldBe(":1 :1 $1 a :100");

    [Theory]
    [InlineData("RPOPLPUSH k k", "lpush", "rpop")]
    [InlineData("BRPOPLPUSH k k 0", "lpush", "rpop")]
    [InlineData("LMOVE k k LEFT RIGHT", "rpush", "lpop")]
    [InlineData("BLMOVE k k LEFT LEFT 0", "lpush", "lpop")]
    [InlineData("LMOVE k k RIGHT RIGHT", "rpush", "rpop")]
    public void Subscribers_are_notified_of_the_push_and_then_the_pop(string command, string push, string pop)
    {
        KeyEventLetters.TryParse("Kl", out KeyEventKinds kinds).ShouldBeTrue();
        var cluster = new LoopCluster(3, options: new NodeOptions { KeyEvents = kinds });
        cluster[0].Call("RPUSH", "k", "a", "b").ShouldBe(":2");
        cluster[1].Call("SUBSCRIBE", "__keyspace@0__:k");
        cluster.Elapse(200);

        cluster[0].CallPipelined(command);
        cluster.Elapse(200);

        cluster[1].TakeOutput().Split(' ').Where(static word => word is [_, 'p', ..]).ShouldBe([push, pop]);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_large_list_matches_a_model(int nodes)
    {
        var storage = new StorageOptions
        {
            SegmentBytes = 1 << 20,
            Mode = StorageMode.Memory,
            LargeRows = new LargeCollections(rowBytesMin: 300),
        };
        LoopNode node = new LoopCluster(nodes, shards: 1, storage: storage)[0];
        var random = new SeededRandom((ulong)nodes);
        List<string> model = [.. Enumerable.Range(0, 100).Select(n => $"{n}".PadRight(n % 9 == 0 ? 200 : 9, 'x'))];
        node.Call(["RPUSH", "k", .. model]).ShouldBe(":100");
        for (int round = 0; round < 50; round++)
        {
            bool fromHead = random.Below(2) == 0, toHead = random.Below(4) == 0 ? fromHead : !fromHead;
            string move = $"LMOVE k k {(fromHead ? "LEFT" : "RIGHT")} {(toHead ? "LEFT" : "RIGHT")}";
            string command = random.Below(2) == 0 ? move : $"B{move} 0";
            string[] commands = [.. Enumerable.Repeat(command, 1 + random.Below(40))];
            string[] moved = [.. commands.Select(_ => Move(model, fromHead, toHead))];

            node.CallPipelined(commands).ShouldBe(Bulks(moved), $"round {round}");
            node.Call("LRANGE", "k", "0", "-1").ShouldBe($"*100 {Bulks(model)}", $"round {round}");
        }
    }

    private static string Move(List<string> list, bool fromHead, bool toHead)
    {
        int from = fromHead ? 0 : list.Count - 1;
        string element = list[from];
        list.RemoveAt(from);
        list.Insert(toHead ? 0 : list.Count, element);
        return element;
    }

    private static string Bulks(IEnumerable<string> elements) =>
        string.Join(' ', elements.Select(static element => $"${element.Length} {element}"));
}
