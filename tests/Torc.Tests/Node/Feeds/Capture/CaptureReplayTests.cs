using Torc.Base;
using Torc.Core.Feeds;
using Torc.Node;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Rows;
using Torc.Protocols.Resp;
using Torc.Storage;
using Torc.Tests.Commands;
using Torc.Tests.Commands.Indexes;
using Torc.Tests.Node.Replication.Paging;

namespace Torc.Tests.Node.Feeds.Capture;

/// <summary>
/// Runs the same commands in database 0, which a feed covers, and in database 1. The replies must be equal, and the
/// feed's entries must rebuild database 0.
/// </summary>
public sealed class CaptureReplayTests
{
    private const string Script = """
        local replies, at = {}, 1
        while at <= #ARGV do
            replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, at + ARGV[at]))
            at = at + ARGV[at] + 1
        end
        return replies
        """;

    /// <summary>
    /// The write commands that have no example, because they need another server, a backup, or a database that keeps
    /// concurrent versions of a value (siblings).
    /// </summary>
    private static readonly string[] WithoutExample =
        ["migrate", "torc.put", "torc.restore|long", "torc.restore|nodes", "torc.restore|paged"];

    private readonly ReplayedKeys _replayed = new();
    private readonly Dictionary<string, string> _payloads = [];
    private FeedClient _client = null!;
    private int _number;

    private enum Form
    {
        Alone,
        Pipelined,
        Multi,
        Script,
    }

    /// <summary>
    /// The node count, value size and seed of each run. The seed rotates the form in which each example is sent, so the
    /// four seeds of <c>TORC_NIGHTLY=1</c> cover every form at every size.
    /// </summary>
    public static TheoryData<int, string, int> Runs => Environment.GetEnvironmentVariable("TORC_NIGHTLY") != "1"
        ? new() { { 4, "large", 2 }, { 1, "paged", 3 } }
        : new(from size in (string[])["small", "large", "paged"]
              from seed in Enumerable.Range(1, 4)
              select (seed % 2 == 1 ? 1 : size == "paged" ? 3 : 4, size, seed));

    [Fact]
    public void Every_write_command_has_an_example_that_makes_an_entry()
    {
        Start(nodes: 1, "small");
        foreach (string[] example in WriteExamples.All)
        {
            _number++;
            RunOnBoth(example[..^1], Form.Alone);
            _client.Read().ForEach(_replayed.Apply);
            string reply = RunOnBoth(example[^1..], Form.Alone);
            List<ReadEntry> entries = _client.Read();
            entries.ShouldNotBeEmpty($"{example[^1]} replied {reply}");
            entries.DistinctBy(static entry => entry["txn"]).Count().ShouldBe(1, example[^1]);
            entries.ForEach(_replayed.Apply);
        }
        _replayed.ShouldEqualStore(_client, "at the end");
        _client.Cluster.Commands.Public.Where(static spec => spec.IsWrite && !spec.Keys.IsNone)
            .Select(static spec => spec.Name).Except(WriteExamples.All.Select(example => SpecOf(example[^1]).Name))
            .ShouldBe(WithoutExample, ignoreOrder: true);
    }

    [Theory]
    [MemberData(nameof(Runs))]
    [Trait("Category", "Long")]
    public void Entries_rebuild_the_keys_and_replies_do_not_change(int nodes, string size, int seed)
    {
        var random = new SeededRandom((ulong)seed);
        Start(nodes, size);
        for (int step = 0; size != "small" && step < 60; step++)
            RunOnBoth([.. Enumerable.Range(0, 12).Select(_ => RandomWrite(random, grows: true))], Form.Pipelined);
        for (int node = 0; size == "paged" && node < nodes; node++)
            _client.Cluster.MakeCold(node, random.Fork($"disk {node}"), missChance: 0.3);
        bool wasPaged = false;
        foreach ((int index, string[] example) in WriteExamples.All.Index().OrderBy(_ => random.Next()))
        {
            _number++;
            _client.Node = random.Below(nodes);
            _client.Run($"TORC.CONSISTENCY WRITE {(random.Chance(0.3) ? "ALL" : "QUORUM")}").ShouldBe("OK");
            RunOnBoth(example, (Form)((index + seed) % 4));
            RunOnBoth([.. Enumerable.Range(0, 3).Select(_ => RandomWrite(random, grows: false))], (Form)random.Below(4));
            if (random.Chance(0.05))
                LetExpire(random);
            if (random.Chance(0.05))
                ShouldReplay($"seed {seed}, after {example[^1]}");
            wasPaged |= size == "paged" && _client.Cluster.RowOf(0, "z") is { IsPaged: true };
        }
        ShouldReplay($"seed {seed}");
        wasPaged.ShouldBe(size == "paged");
    }

    private void Start(int nodes, string size)
    {
        var storage = new StorageOptions
        {
            SegmentBytes = 4 << 20,
            Mode = size == "paged" ? StorageMode.Log : StorageMode.Memory,
            LargeRows = size == "small" ? null : new LargeCollections(rowBytesMin: 300),
        };
        var options = new NodeOptions
        {
            ChunkedRowBytesMin = 1_200,
            ChunkBytes = 512,
            Paging = PagedCluster.Tiny with { MemoryBytesMax = 1 << 20 },
        };
        _client = new FeedClient(
            new IndexedCluster(nodes, partitions: 4, shards: size == "large" ? 2 : 1, storage, options));
        _client.Run("RPUSH k a b", "BF.ADD bf a", "CF.ADD cf a");
        _payloads["<dump>"] = _client.Run("DUMP k");
        _payloads["<filter>"] = FeedClient.Text(_client.Call("BF.SCANDUMP", "bf", "0").Items[1]);
        _payloads["<cuckoo>"] = FeedClient.Text(_client.Call("CF.SCANDUMP", "cf", "0").Items[1]);
        _client.Run("DEL k bf cf");
        _client.Cluster.AddFeed("f", "", FeedValues.Both);
    }

    private string RandomWrite(SeededRandom random, bool grows)
    {
        string command = random.Below(20) switch
        {
            0 => LargeCollectionTests.RandomStringCommand(random),
            < 3 => PagedCommandTests.RandomSeriesCommand(random, ++_number),
            < 6 => LargeCollectionTests.RandomStreamCommand(random, ++_number),
            _ => LargeCollectionTests.RandomCommand(random, grows),
        };
        return SpecOf(command).IsWrite ? command : RandomWrite(random, grows);
    }

    /// <summary>
    /// Expires a key and a hash field, and writes to them before the background sweep can remove them.
    /// </summary>
    private void LetExpire(SeededRandom random)
    {
        long deadlineMs = _client.Cluster.WallMs + 2_000;
        string[] commands =
        [
            $"COPY {"hszlxta"[random.Below(7)]} e REPLACE", $"PEXPIREAT e {deadlineMs}",
            $"HSETEX h3 PXAT {deadlineMs} FIELDS 1 f{random.Below(2)} v",
        ];
        RunOnBoth(commands, Form.Alone);
        _client.Cluster.WallMs = deadlineMs;
        RunOnBoth(["LPUSH e v", $"HSET h3 f{random.Below(2)} w"], (Form)random.Below(4));
        _client.Cluster.Elapse(1_000); // lets the nodes see that all clocks have jumped
    }

    private void ShouldReplay(string context)
    {
        _client.Read().ForEach(_replayed.Apply);
        _replayed.ShouldEqualStore(_client, context);
    }

    private CommandSpec SpecOf(string command)
    {
        string[] words = command.ToLowerInvariant().Split(' ');
        CommandSpec spec = _client.Cluster.Commands.Find(words[0]).ShouldNotBeNull(command);
        return spec.Subcommands.FirstOrDefault(other => other.Name == $"{words[0]}|{words[1]}") ?? spec;
    }

    private string RunOnBoth(string[] commands, Form form)
    {
        string expected = RunIn(database: 1, commands, form);
        RunIn(database: 0, commands, form).ShouldBe(expected, $"{form}: {string.Join("; ", commands)}");
        return expected;
    }

    private string RunIn(int database, string[] commands, Form form)
    {
        _client.Run($"SELECT {database}");
        _payloads["<database>"] = $"{database + 2}";
        string[][] calls = Array.ConvertAll(commands, command => Array.ConvertAll(
            command.Replace("#", $"{_number}", StringComparison.Ordinal).Split(' '),
            word => _payloads.GetValueOrDefault(word, word)));
        IEnumerable<string> counted = calls.SelectMany(static call => call.Prepend($"{call.Length}"));
        List<RespValue> replies = form switch
        {
            Form.Alone => [.. calls.Select(_client.Call)],
            Form.Pipelined => _client.Pipeline(calls),
            Form.Multi => _client.Pipeline([["MULTI"], .. calls, ["EXEC"]]),
            _ => [_client.Call(["EVAL", Script, "0", .. counted])],
        };
        return string.Join(' ', replies.Select(FeedClient.Text));
    }
}
