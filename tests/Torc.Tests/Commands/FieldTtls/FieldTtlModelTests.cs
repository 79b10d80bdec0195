using Torc.Base;
using Torc.Core.Feeds;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node;
using Torc.Node.Replication.Rows;
using Torc.Protocols.Resp;
using Torc.Storage;
using Torc.Tests.Commands.Indexes;
using Torc.Tests.Node.Feeds;
using Torc.Tests.Node.Feeds.Capture;
using Torc.Tests.Node.Replication.Paging;

namespace Torc.Tests.Commands.FieldTtls;

/// <summary>
/// Compares a hash with field TTLs with a naive model while it grows, expires and shrinks through all its forms.
/// Background expiry is off half of the time, so that commands also meet the expired fields.
/// </summary>
public sealed class FieldTtlModelTests
{
    private const int Steps = 1_500, StepsPerEpoch = 75;

    private const string Script = """
        local replies = {}
        for _, command in ipairs(ARGV) do
            local words = {}
            for word in string.gmatch(command, '%S+') do words[#words + 1] = word end
            replies[#replies + 1] = redis.call(unpack(words))
        end
        return replies
        """;

    private readonly HashSet<string> _forms = [];
    private readonly ReplayedKeys _replayed = new();
    private FeedClient _client = null!;
    private HashModel _model = null!;
    private SeededRandom _random = null!;
    private int _nodes;

    [Theory]
    [InlineData(1, "packed", "", 1)]
    [InlineData(1, "pages", "", 2)]
    [InlineData(3, "pages", "", 3)]
    [InlineData(4, "pages", "feed", 4)]
    [InlineData(3, "pages", "linearizable", 5)]
    [InlineData(3, "chunks", "", 6)]
    [InlineData(1, "tree", "", 7)]
    [InlineData(3, "tree", "", 8)]
    [InlineData(1, "tree", "feed", 9)]
    [InlineData(3, "tree", "linearizable", 10)]
    [InlineData(3, "packed", "level 9", 11)]
    [Trait("Category", "Long")]
    public void Every_form_answers_like_the_model(int nodes, string largestForm, string variant, int seed)
    {
        Start(nodes, largestForm, variant, seed);
        for (int step = 1; step <= Steps; step++)
        {
            string context = $"seed {seed}, step {step}";
            _client.Node = _random.Below(nodes);
            RunSome(grows: step % 500 < 380, context);
            if (step % StepsPerEpoch == 0)
                BeginNextEpoch(crashes: largestForm is "chunks" or "tree" && step % (4 * StepsPerEpoch) == 0);
            if (step % 15 == 0)
                CheckWholeHash(context);
            if (step % 110 == 0 && variant != "feed")
                Move();
            if (step % 10 == 0)
                _client.Cluster.Elapse(100);
            if (step % 50 == 0 && variant == "feed")
                _client.Read().ForEach(_replayed.Apply);
        }

        SetBackgroundExpiry(isOn: true);
        _client.Cluster.Elapse(10_000);
        CheckWholeHash("at the end");
        foreach (int node in _client.Cluster[0].ReplicasOf("h"))
            _client.Cluster.ShardOf(node).Expiry.LagMs.ShouldBe(0);
        _forms.ShouldContain(largestForm);
        _forms.Contains("expired").ShouldBe(largestForm != "packed");
        if (variant != "feed")
            return;
        _client.Read().ForEach(_replayed.Apply);
        _replayed.ShouldEqualStore(_client, "at the end");
    }

    private void Start(int nodes, string largestForm, string variant, int seed)
    {
        var storage = new StorageOptions
        {
            SegmentBytes = variant == "feed" ? 4 << 20 : 1 << 18,
            Mode = largestForm is "chunks" or "tree" ? StorageMode.Log : StorageMode.Memory,
            LargeRows = largestForm == "packed" && variant == "" ? null : new LargeCollections(rowBytesMin: 300),
        };
        var options = new NodeOptions
        {
            ChunkedRowBytesMin = 1_200,
            ChunkBytes = 512,
            Paging = largestForm == "tree" ? PagedCluster.Tiny : new() { RowBytesMin = int.MaxValue },
        };
        byte level = variant == "level 9" ? ClusterLevel.PagedRows : ClusterLevel.Newest;
        var cluster = new IndexedCluster(nodes, partitions: 2, shards: 1, storage, options, levelMax: level);
        _client = new FeedClient(cluster);
        _nodes = nodes;
        _random = new SeededRandom((ulong)seed);
        _model = new HashModel(_random.Fork("commands"), _client.Cluster.WallMs);
        _forms.Add("packed");
        if (variant == "feed")
            _client.Cluster.AddFeed("f", "", FeedValues.Both);
        if (variant == "linearizable")
            _client.Run("TORC.CLUSTER POLICY 0 linearizable").ShouldBe("OK");
    }

    private void RunSome(bool grows, string context)
    {
        int way = _random.Below(10);
        (string Command, string Reply)[] drawn =
            [.. Enumerable.Range(0, way < 7 ? 1 : 4).Select(_ => _model.Next(grows))];
        string[] commands = [.. drawn.Select(static each => each.Command)];
        string replies = string.Join(' ', drawn.Select(static each => each.Reply));
        context += ": " + string.Join(" | ", commands);
        if (way < 8)
            _client.Run(commands).ShouldBe(replies, context);
        else if (way == 8)
            _client.Run(["MULTI", .. commands, "EXEC"]).ShouldEndWith($"QUEUED [{replies}]", customMessage: context);
        else
            FeedClient.Text(_client.Call(["EVAL", Script, "1", "h", .. commands])).ShouldBe($"[{replies}]", context);
    }

    private void BeginNextEpoch(bool crashes)
    {
        if (crashes)
        {
            int node = _random.Below(_nodes);
            _client.Cluster.Crash(node, _random);
            _client.Cluster.MakeCold(node, _random.Fork("disk"), missChance: 0.3);
        }
        SetBackgroundExpiry(_random.Chance(0.5));
        _model.TtlChance = _random.Below(5) switch { 0 => 0, 1 => 1, _ => 0.7 };
        _model.BeginNextEpoch();
        _client.Cluster.WallMs = _model.NowMs;
        _client.Cluster.Elapse(_nodes == 1 ? 0 : 1_000); // lets the nodes see that all clocks have jumped
    }

    private void SetBackgroundExpiry(bool isOn)
    {
        for (int node = 0; node < _nodes; node++)
            _client.Cluster[node].Node.DeletesExpired = isOn;
    }

    private void Move()
    {
        if (_model.Fields.Count == 0)
            return;
        if (_random.Chance(0.5))
            _client.Call("RESTORE", "other", "0", _client.Run("DUMP h")).Text.ShouldBe("OK");
        else
            _client.Run("COPY h other").ShouldBe("1");
        _client.Run("RENAME other h").ShouldBe("OK");
    }

    private void CheckWholeHash(string context)
    {
        (string, string)[] all = [.. _model.Fields.Select(static field => (field.Key, field.Value.Value)).Order()];
        FeedClient.Pairs(_client.Call("HGETALL", "h")).Order().ShouldBe(all, ignoreOrder: false, context);
        FeedClient.Pairs(_client.Call("HRANDFIELD", "h", "1000", "WITHVALUES"))
            .Order().ShouldBe(all, ignoreOrder: false, context);
        foreach (int count in (int[])[3, -3, -100])
        {
            var some = FeedClient.Pairs(_client.Call("HRANDFIELD", "h", $"{count}", "WITHVALUES"));
            some.ShouldBeSubsetOf(all, context);
            (count > 0 ? some.Distinct().Count() : some.Count)
                .ShouldBe(count > 0 || all.Length == 0 ? Math.Min(Math.Abs(count), all.Length) : -count, context);
        }
        _model.Fields.ContainsKey(_client.Run("HRANDFIELD h")).ShouldBe(all.Length > 0, context);
        List<(string, string)> scanned = [];
        for (string? cursor = null; cursor != "0";)
        {
            RespValue page = _client.Call("HSCAN", "h", cursor ?? "0", "COUNT", "50");
            scanned.AddRange(FeedClient.Pairs(page.Items[1]));
            cursor = page.Items[0].Text;
        }
        scanned.Distinct().Order().ShouldBe(all, ignoreOrder: false, context);
        CheckStoredForm(context);
    }

    private void CheckStoredForm(string context)
    {
        LargeRow? row = _client.Cluster.RowOf(_client.Cluster[0].ReplicasOf("h")[0], "h");
        if (row is not { IsLoaded: true } || HashHeader.Read(row.Header) is not { IsIndexed: true } header)
            return;
        _forms.Add(row.IsPaged ? "tree" : row.Manifest is null ? "pages" : "chunks");
        if (header.HasExpiredFields(_model.NowMs))
            _forms.Add("expired");
        byte[] value = [.. row.Header, .. new byte[row.ContentLength]];
        row.CopyContent(0, value.AsSpan(row.Header.Length));
        PackedCheck.IsValid(RowKind.Hash, value).ShouldBeTrue(context);
    }
}
