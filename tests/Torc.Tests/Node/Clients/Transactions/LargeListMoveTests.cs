using Torc.Base;
using Torc.Node;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Commands;

namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>
/// Tests LMOVE between large lists, where consecutive pops and pushes are merged before they are stored. The merging
/// must not be visible to clients.
/// </summary>
public sealed class LargeListMoveTests
{
    private static readonly string[] Keys = ["a", "b", "c"], Ends = ["LEFT", "RIGHT"];

    [Theory]
    [InlineData(1, StorageMode.Memory)]
    [InlineData(1, StorageMode.Log)]
    [InlineData(3, StorageMode.Log)]
    public void Replies_and_contents_match_those_of_small_lists(int nodes, StorageMode mode)
    {
        var random = new SeededRandom((ulong)nodes + (ulong)mode);
        LoopCluster large = LargeCollectionTests.Make(nodes, mode, new LargeCollections(rowBytesMin: 300));
        LoopCluster small = LargeCollectionTests.Make(nodes, mode, rows: null);
        for (int round = 0; round < 150; round++)
        {
            string[] commands = [.. Enumerable.Range(0, 1 + random.Below(4)).SelectMany(_ => RandomCommands(random, round))];
            if (random.Below(3) == 0)
                commands = ["MULTI", .. commands, "EXEC"];
            string[] reads = [.. Keys.SelectMany(static key => (string[])[$"LRANGE {key} 0 -1", $"PEXPIRETIME {key}"])];

            Run(large, commands).ShouldBe(Run(small, commands), $"round {round}");
            Run(large, reads).ShouldBe(Run(small, reads), $"round {round}");
        }
    }

    [Fact]
    public void Each_move_is_published_as_a_pop_and_a_push()
    {
        KeyEventLetters.TryParse("El", out KeyEventKinds kinds).ShouldBeTrue();
        var storage = new StorageOptions { SegmentBytes = 1 << 18, LargeRows = new LargeCollections(rowBytesMin: 300) };
        var cluster = new LoopCluster(3, shards: 1, options: new NodeOptions { KeyEvents = kinds }, storage: storage);
        cluster[0].CallPipelined(Fill("a", 0), Fill("b", 0));
        cluster.Elapse(200);
        cluster[1].Call("PSUBSCRIBE", "__keyevent@0__:*");
        cluster.Elapse(200);

        cluster[0].CallPipelined("LMOVE a b LEFT RIGHT", "LMOVE a b LEFT RIGHT", "RPOPLPUSH b a");
        cluster.Elapse(200);

        string[] words = cluster[1].TakeOutput().Split(' ');
        words.Index()
            .Where(static word => word.Item.StartsWith("__keyevent", StringComparison.Ordinal) && word.Item[^1] != '*')
            .Select(word => $"{word.Item.Split(':')[1]} {words[word.Index + 2]}")
            .ShouldBe(["lpop a", "rpush b", "lpop a", "rpush b", "rpop b", "lpush a"]);
    }

    /// <summary>
    /// Runs a pipeline and returns its replies. Time must pass, because a write that fills the log waits until a timer
    /// tick creates the next segment.
    /// </summary>
    private static string Run(LoopCluster cluster, string[] commands)
    {
        string replies = cluster[0].CallPipelined(commands);
        cluster.Elapse(200);
        return $"{replies} {cluster[0].TakeOutput()}".Trim();
    }

    private static string Fill(string key, int round) =>
        $"RPUSH {key} {string.Join(' ', Enumerable.Range(0, 30).Select(n => $"{key}-{round}-{n}".PadRight(20, 'x')))}";

    private static IEnumerable<string> RandomCommands(SeededRandom random, int round)
    {
        string from = Keys[random.Below(Keys.Length)], to = Keys[random.Below(Keys.Length)];
        return random.Below(12) switch
        {
            0 => [Fill(from, round)],
            1 => [$"PEXPIREAT {from} {1_900_000_000_000 + round}"],
            2 => [$"LINDEX {from} -1", $"LLEN {to}"],
            _ => Enumerable.Repeat(
                $"LMOVE {from} {to} {Ends[random.Below(2)]} {Ends[random.Below(2)]}", 1 + random.Below(40)),
        };
    }
}
