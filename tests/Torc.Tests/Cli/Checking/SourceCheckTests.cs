using System.Globalization;
using System.Reflection;
using System.Text;
using Torc.Cli.Checking;
using Torc.Cli.Client;
using Torc.Cli.Migration;
using Torc.Core.Rows;
using Torc.Protocols.Resp;
using Torc.Services.Migration;
using Torc.Tests.Architecture;

namespace Torc.Tests.Cli.Checking;

/// <summary>Plants what a test cannot put into a real Redis: other modules, and values of gigabytes.</summary>
public sealed class SourceCheckTests : IDisposable
{
    private readonly TrialNode _node = new();
    private readonly Findings _findings = new();
    private readonly DataSummary _data = new();

    private IEnumerable<string> Found =>
        _findings.Sorted.Select(static finding => $"{finding.Rule.Id} {finding.Subject}");

    public void Dispose() => _node.Dispose();

    [Theory]
    [InlineData("graphdata", 100, "missing-type graphdata")]
    [InlineData("string", 513L << 20, "over-limit string size")]
    [InlineData("MBbloom--", 513L << 20, "over-limit MBbloom-- size")]
    [InlineData("ReJSON-RL", 513L << 20, "near-limit ReJSON-RL size")]
    [InlineData("TSDB-TYPE", 2L << 30, "over-limit TSDB-TYPE size")]
    [InlineData("stream", 2L << 30, "transfer stream size")]
    [InlineData("zset", 100L << 30, "")]
    [InlineData("string", 33 << 20, "over-limit name of a large key", 70_000)]
    [InlineData("string", 1, "", 70_000)]
    [InlineData("string", 1, "over-limit key name", 16 << 20)]
    public void Types_and_sizes_are_found(string type, long bytes, string expected, int nameBytes = 1)
    {
        SourceChannel source = Source(command => command[0] switch
        {
            "scan" => new object[] { "0", new object[] { new string('k', nameBytes) } },
            "type" => type,
            "pttl" => -1L,
            _ => bytes,
        });

        new KeyCheck(source, _node, _data, _findings).Run(new InfoFields("db0:keys=1,expires=0"), fraction: 1);

        string.Join(", ", Found).ShouldBe(expected);
    }

    [Fact]
    public void Modules_indexes_scripts_and_settings_are_found()
    {
        SourceChannel source = Source(static command => string.Join(' ', command) switch
        {
            "module list" => new object[] { new[] { "name", "graph" }, new[] { "name", "ReJSON" } },
            "ft._list" => new[] { "places" },
            "ft.info places" =>
                new object[] { "attributes", new object[] { new[] { "type", "TAG" }, new[] { "type", "GEOSHAPE" } } },
            "slowlog get 128" => new object[] { new object[] { 1L, 1L, 5_100_000L, new[] { "EVALSHA", "abc", "0" } } },
            "config get import-mode" => new[] { "import-mode", "yes" },
            "config get port" => new[] { "port", "0" },
            "command info psync" => new object?[] { null },
            "acl list" => new[] { "user default on nopass ~* &* +@all", "user graph on +graph.query" },
            _ => Array.Empty<object>(),
        });
        var info = new InfoFields(string.Join("\r\n",
            "server_name:valkey", "maxmemory_policy:allkeys-lru", "role:slave", "master_link_status:down",
            "cmdstat_graph.query:calls=3,failed_calls=0", "cmdstat_graph.delete:calls=1,failed_calls=1",
            "cmdstat_trimslots:calls=1", "cmdstat_cluster|reset:calls=1", "cmdstat_get:calls=1"));

        new ServerCheck(source, _node, _findings).Run(info);

        Found.ShouldBe(
        [
            "missing-command GRAPH.QUERY", "missing-feature ACL rules", "missing-feature GEOSHAPE field",
            "missing-feature import-mode", "administration CLUSTER RESET", "administration TRIMSLOTS", "module graph",
            "near-limit script time", "transfer PSYNC", "transfer replica", "preparation compatibility",
            "preparation info-cluster-enabled", "preparation maxmemory-policy", "preparation port",
            "preparation search indexes", "preparation search-flush-drops-indexes", "preparation users",
        ]);
    }

    [Fact]
    public void No_query_of_the_source_is_a_write() => SourceChannel.Queries.ShouldAllBe(
        static name => !RecordedCommand.Table.Public.Single(s => s.Name == name).IsWrite);

    [Fact]
    public void The_estimate_matches_the_example_of_the_sizing_guide()
    {
        _data.Keys = 100_000_000;
        _data.AddBytes(RowKind.Stream, 200e9);
        _data.AddBytes(RowKind.Hash, 50e9);
        _data.Add(new KeyName(0, []), RowKind.String, 200, weight: 100e6);

        SizeEstimate estimate = SizeEstimate.Of(_data, nodes: 6), chosen = SizeEstimate.Of(_data, nodes: null);

        estimate.MemoryBytesMin.ShouldBe(2 * 915_000_000L);
        estimate.DiskBytes.ShouldBeInRange(345_000_000_000, 350_000_000_000);
        estimate.MemoryBytes.ShouldBe(513_400_000_000);
        chosen.MemoryBytes.ShouldBeLessThanOrEqualTo(SizeEstimate.NodeMemoryBytesMax);
        SizeEstimate.Of(_data, chosen.Nodes - 1).MemoryBytes.ShouldBeGreaterThan(SizeEstimate.NodeMemoryBytesMax);
    }

    [Fact]
    public void The_manual_lists_every_rule_with_its_severity()
    {
        string page = Repository.Read("docs/operations/checking.md");
        Rule[] rules = [.. typeof(Rules).GetFields(BindingFlags.Static | BindingFlags.NonPublic)
            .Select(static field => (Rule)field.GetValue(null)!)];

        rules.ShouldNotBeEmpty();
        rules.ShouldAllBe(rule => page.Contains($"| `{rule.Id}` | {rule.Severity} |"));
    }

    private static SourceChannel Source(Func<string[], object?> answer) =>
        new(new FakeSource(answer), int.MaxValue, CancellationToken.None);

    private sealed class FakeSource(Func<string[], object?> answer) : ICommandChannel
    {
        public RespValue[] Call(CommandBatch batch) => [.. Parse(batch.Bytes).Select(command => Parse(
            Encoding.UTF8.GetBytes(Encode(answer([.. command.Items.Select(static word => word.Text)]))))[0])];

        public void Dispose()
        {
        }

        private static string Encode(object? reply) => reply switch
        {
            string text => $"${text.Length}\r\n{text}\r\n",
            long number => string.Create(CultureInfo.InvariantCulture, $":{number}\r\n"),
            object?[] items => $"*{items.Length}\r\n{string.Concat(items.Select(Encode))}",
            _ => "$-1\r\n",
        };

        private static List<RespValue> Parse(ReadOnlySpan<byte> bytes)
        {
            List<RespValue> values = [];
            var reader = new RespReplyReader();
            while (reader.Read(ref bytes, out RespValue? value, out _) == ReplyOutcome.Reply)
                values.Add(value!);
            return values;
        }
    }
}
