using System.Globalization;
using System.Text;
using Torc.Base;
using Torc.Core.Feeds;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Rows;
using Torc.Protocols.Resp;
using Torc.Storage;
using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Node.Feeds.Capture;

/// <summary>
/// A consumer follows the rules in docs/reference/feed-entries.md to copy a list that is too long for an entry, while
/// other clients push and pop.
/// </summary>
public sealed class ListCopyTests
{
    private static readonly string Padding = new('x', 100);

    private readonly List<(Session Session, LoopNode Node)> _writers = [];
    private FeedClient _client = null!;
    private SeededRandom _random = null!;
    private List<string> _copy = [];
    private string? _readVersion = ""; // null while the key is known to be gone
    private int _pushed, _skipped, _reads;

    [Theory]
    [InlineData(1, "QUORUM", false, 1)]
    [InlineData(3, "QUORUM", false, 2)]
    [InlineData(4, "QUORUM", false, 3)]
    [InlineData(4, "ALL", false, 4)]
    [InlineData(3, "QUORUM", true, 5)]
    public void The_copy_neither_loses_nor_repeats_an_element(int nodes, string level, bool readsRanges, int seed)
    {
        Start(nodes, seed);
        _client.Run($"TORC.CONSISTENCY WRITE {level}");
        for (int round = 0; round < 30; round++)
        {
            _client.Node = _random.Below(nodes);
            if (round % 6 == 5)
                Replace(deletesFirst: round % 12 == 5);
            StartWrites();
            foreach (ReadEntry entry in _client.Read())
                Apply(entry, readsRanges);
            foreach (ReadEntry entry in _client.Read())
                Apply(entry, readsRanges);
            _copy.ShouldBe(Elements(_client.Call("LRANGE", "k", "0", "-1")), $"seed {seed}, round {round}");
        }
        _reads.ShouldBeGreaterThan(5);
        _skipped.ShouldBeGreaterThan(_reads, "the reads should have included later changes");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_read_between_two_changes_of_one_commit_has_the_version_of_the_first(int nodes)
    {
        Start(nodes, seed: 1);
        _client.Read();
        string[] pop = ["EVAL", "return redis.call('LPOP', KEYS[1])", "1", "k"];
        string[] read = ["EVAL", "return redis.call('TORC.FEED', 'VERSION', KEYS[1])", "1", "k"];

        List<RespValue> replies = _client.Pipeline([pop, pop, read, pop]);

        string[] versions = [.. _client.Read().Skip(1).Select(static entry => entry["version"]!)];
        versions[0][..16].ShouldBe(versions[1][..16], "the pops should have shared a commit");
        replies[2].Text.ShouldBe(versions[0]);
        string.CompareOrdinal(versions[0], versions[1]).ShouldBeLessThan(0);
        _client.Run("TORC.FEED VERSION k", "TORC.FEED VERSION kx").ShouldBe($"{versions[1][..16]}ffff nil");
    }

    private static List<string> Elements(RespValue list) => [.. list.Items.Select(FeedClient.Text)];

    private static int Index(string digits) => int.Parse(digits, CultureInfo.InvariantCulture);

    private void Start(int nodes, int seed)
    {
        var storage = new StorageOptions
        {
            SegmentBytes = 1 << 20,
            Mode = StorageMode.Memory,
            LargeRows = new LargeCollections(),
        };
        _random = new SeededRandom((ulong)seed);
        _client = new FeedClient(new IndexedCluster(nodes, storage: storage));
        for (int node = 0; node < nodes; node++)
            _writers.Add((_client.Cluster[node].Connect(), _client.Cluster[node]));
        Replace(deletesFirst: false);
        FeedDefinition feed = _client.Cluster.AddFeed("f", "k", FeedValues.New);
        byte[][] arguments = ["k"u8.ToArray(), Encoding.ASCII.GetBytes($"{feed.Id}")];
        _client.Cluster[0].ShardTurn(
            0, shard => shard.Background.Run(0, CaptureCommands.Snapshot, arguments, static _ => { }));
        _client.Cluster.Elapse(100);
    }

    /// <summary>Replaces the list with another long one, which gives a truncated entry.</summary>
    private void Replace(bool deletesFirst)
    {
        _client.Call(["RPUSH", "next", .. Enumerable.Range(0, 600).Select(_ => $"{_pushed++}{Padding}")]);
        _client.Run("RENAME next k").ShouldBe("OK");
        if (deletesFirst)
            _client.Run("LPOP k", "DEL k");
    }

    /// <summary>Sends pushes and pops from every node, and delivers only some of their messages.</summary>
    private void StartWrites()
    {
        foreach ((Session session, LoopNode node) in _writers)
        {
            IEnumerable<string> commands = Enumerable.Range(0, 5).Select(_ => _random.Below(4) switch
            {
                0 => "LPOP k\r\n",
                1 => "RPOP k\r\n",
                2 => $"LPUSH k {_pushed++}\r\n",
                _ => $"RPUSH k {_pushed++}\r\n",
            });
            node.ReceiveFrom(session, Encoding.ASCII.GetBytes(string.Concat(commands)));
        }
        for (int hops = _random.Below(4); hops > 0; hops--)
            _client.Cluster.Hop();
    }

    private void Apply(ReadEntry entry, bool readsRanges)
    {
        if (_readVersion is null ? entry["type"] != "none" : string.CompareOrdinal(entry["version"], _readVersion) <= 0)
        {
            _skipped++;
            return;
        }
        _readVersion ??= "";
        if (entry["type"] == "none" || entry["reset"] is not null)
            _copy = [];
        else if (entry["truncated"] is not null)
            ReadList(readsRanges);
        foreach (int index in entry.With("del:").Select(static field => Index(field.Name)).OrderDescending())
            _copy.RemoveAt(index);
        foreach ((string index, string element) in entry.With("new:"))
            _copy.Insert(Index(index), element);
    }

    private void ReadList(bool readsRanges)
    {
        _reads++;
        if (_client.Run("EXISTS k") == "1")
            StartWrites();
        string[] read = readsRanges ? ["COPY", "k", "scratch"] : ["LRANGE", "k", "0", "-1"];
        RespValue results = _client.Pipeline([["MULTI"], ["TORC.FEED", "VERSION", "k"], read, ["EXEC"]])[^1];
        _readVersion = results.Items[0].IsNull ? null : results.Items[0].Text;
        _copy = readsRanges ? [] : Elements(results.Items[1]);
        while (readsRanges && Elements(_client.Call("LPOP", "scratch", "200")) is { Count: > 0 } range)
            _copy.AddRange(range);
    }
}
