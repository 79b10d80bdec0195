using Torc.Base;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Rows;
using Torc.Simulator.Defects;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Transactions;

/// <summary>
/// Tests transactions whose keys are on several shards of a node, as those of a job queue are. A dry run of a script
/// discovers its undeclared keys. A shard keeps a mirror (a cached copy) of another shard's large row, and updates it
/// by fetching diffs. Without a mirror, a transaction must fall back to holds (locks at each key's coordinator), which
/// these tests detect by counting Paxos Promise messages.
/// </summary>
public sealed class CrossShardTests
{
    private const int Shards = 4, Elements = 200;

    private readonly LoopCluster _cluster = new(
        3,
        shards: Shards,
        storage: new StorageOptions
        {
            SegmentBytes = 1 << 22,
            Mode = StorageMode.Memory,
            LargeRows = new LargeCollections(rowBytesMin: 300),
        });

    private readonly SentMessages _sent = new();

    public CrossShardTests() => _cluster[0].Interceptor = _sent;

    [Fact]
    public void A_pipeline_of_scripts_with_undeclared_keys_commits_as_one_batch()
    {
        const string AddJob = // without spaces, which separate the arguments
            "EVAL local\tid=redis.call('INCR',KEYS[1]);redis.call('HSET','job:'..id,'n',id);return(id) 1 id";

        string replies = Run(0, [.. Enumerable.Repeat(AddJob, 50)]);

        replies.ShouldBe(string.Join(' ', Enumerable.Range(1, 50).Select(static id => $":{id}")));
        _sent.Count(PeerMessageKind.Prepare).ShouldBeInRange(1, 2 * 3 * Shards, "a leading job may commit separately");
        Run(1, "HGET job:1 n", "HGET job:50 n", "DBSIZE").ShouldBe("$1 1 $2 50 :51");
    }

    [Fact]
    public void A_dry_run_does_not_mistake_a_stored_key_for_a_missing_one()
    {
        const string Script = "EVAL return(redis.call('INCRBY','n'..redis.call('INCR',KEYS[1]),1)) 1 id";
        Run(1, [.. Enumerable.Range(1, 20).Select(static id => $"SET n{id} {id * 10}")]);

        Run(0, [.. Enumerable.Repeat(Script, 20)])
            .ShouldBe(string.Join(' ', Enumerable.Range(1, 20).Select(static id => $":{(id * 10) + 1}")));
    }

    [Fact]
    public void A_dry_run_counts_no_errors()
    {
        const string Script = "EVAL return(redis.call('DEL',unpack(redis.call('SMEMBERS',ARGV[1])))) 1 id";
        for (int set = 0; set < 8; set++)
        {
            Run(0, $"SADD ids{set} member", "SET member v");
            Run(0, $"{Script} ids{set}").ShouldBe(":1");
        }

        _cluster[0].Node.Metrics.Errors.Total.ShouldBe(0);
    }

    [Fact]
    public void Repeated_moves_between_large_lists_of_two_shards_need_no_holds_and_copy_no_rows()
    {
        (string from, string to) = FillLists();
        // Disable direct reads between shards, so that mirror updates travel in messages that the test can measure.
        _cluster[0].Node.ShardLocks = null;
        for (int move = 0; move < 5; move++)
            Run(0, $"RPOPLPUSH {from} {to}");
        _sent.Count(PeerMessageKind.Promise).ShouldBePositive("the first moves use holds");
        _sent.Clear();

        for (int move = 5; move < 25; move++)
        {
            Run(1, $"LPUSH {from} new").ShouldBe($":{Elements - 4}");
            // Counted after LPUSH, whose own quorum read may send Promise messages.
            int promises = _sent.Count(PeerMessageKind.Promise);
            Run(0, $"RPOPLPUSH {from} {to}").ShouldBe($"$9 item-{move:D4}");
            _sent.Count(PeerMessageKind.Promise).ShouldBe(promises, "a move needs no holds");
        }

        _sent.LongestFetchReply.ShouldBeInRange(1, Elements * 9 / 2);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Mirrored_lists_match_a_model_while_other_nodes_change_and_replace_them(ulong seed)
    {
        var random = new SeededRandom(seed);
        (string first, string second) = FillLists();
        Dictionary<string, List<string>> model = new() { [first] = Items(), [second] = Items() };
        for (int step = 0; step < 400; step++)
        {
            (string from, string to) = random.Below(2) == 0 ? (first, second) : (second, first);
            int node = random.Below(3), index = random.Below(model[from].Count);
            switch (random.Below(40))
            {
                case 0:
                    model[from] = Items();
                    Run(node, $"DEL {from}", Push(from));
                    break;
                case 1: // Overflow the list's log of recent diffs, from which mirrors are updated.
                    Run(node, [.. Enumerable.Repeat($"LSET {from} {index} {new string('x', 700)}", 400)]);
                    Run(node, $"LSET {from} {index} {model[from][index]}").ShouldBe("+OK");
                    break;
                case 2 or 3 or 4 or 5:
                    model[from][index] = $"step-{step:D4}";
                    Run(node, $"LSET {from} {index} {model[from][index]}").ShouldBe("+OK");
                    break;
                case 6:
                    _cluster.Elapse(random.Below(4) * 4_000);
                    break;
                default:
                    Run(node / 2, $"RPOPLPUSH {from} {to}").ShouldBe($"$9 {model[from][^1]}", $"step {step}");
                    model[to].Insert(0, model[from][^1]);
                    model[from].RemoveAt(model[from].Count - 1);
                    break;
            }
        }

        foreach ((string key, List<string> items) in model)
            Run(2, $"LRANGE {key} 0 -1").ShouldBe($"*{items.Count} $9 {string.Join(" $9 ", items)}");
    }

    private static List<string> Items() => [.. Enumerable.Range(0, Elements).Reverse().Select(n => $"item-{n:D4}")];

    private static string Push(string key) => $"RPUSH {key} {string.Join(' ', Items())}";

    private (string First, string Second) FillLists()
    {
        string other = Enumerable.Range(0, 100).Select(static n => $"list{n}")
            .First(key => _cluster[0].ShardOf(key) != _cluster[0].ShardOf("list"));
        Run(0, Push("list"), Push(other)).ShouldBe($":{Elements} :{Elements}");
        return ("list", other);
    }

    private string Run(int node, params string[] commands)
    {
        string replies = _cluster[node].CallPipelined(commands);
        for (int ticks = 0; ticks < 100 && !_cluster[node].IsIdle; ticks++)
            _cluster.Elapse(20);
        return $"{replies} {_cluster[node].TakeOutput()}".Trim();
    }

    private sealed class SentMessages : FrameTampering
    {
        private readonly List<(PeerMessageKind Kind, int Bytes)> _messages = [];

        public int LongestFetchReply =>
            _messages.Max(static message => message.Kind == PeerMessageKind.FetchReply ? message.Bytes : 0);

        public int Count(PeerMessageKind kind) => _messages.Count(message => message.Kind == kind);

        public void Clear() => _messages.Clear();

        protected override void OnSent(in PeerMessage message) => _messages.Add((message.Kind, message.Body.Length));
    }
}
