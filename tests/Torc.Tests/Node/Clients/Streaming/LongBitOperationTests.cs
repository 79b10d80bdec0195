using System.Text;
using Torc.Base;
using Torc.Tests.Node.Replication.Paging;

namespace Torc.Tests.Node.Clients.Streaming;

/// <summary>Tests BITOP on strings that are read piece by piece.</summary>
public sealed class LongBitOperationTests
{
    private static readonly Dictionary<string, Func<bool[], bool>> Model = new()
    {
        ["AND"] = static bits => !bits.Contains(false),
        ["OR"] = static bits => bits.Contains(true),
        ["XOR"] = static bits => bits.Count(static bit => bit) % 2 == 1,
        ["DIFF"] = static bits => bits[0] && !bits.AsSpan(1).Contains(true),
        ["DIFF1"] = static bits => !bits[0] && bits.AsSpan(1).Contains(true),
        ["ANDOR"] = static bits => bits[0] && bits.AsSpan(1).Contains(true),
        ["ONE"] = static bits => bits.Count(static bit => bit) == 1,
        ["NOT"] = static bits => !bits[0],
    };

    [Theory]
    [MemberData(nameof(LongCommandTests.Clusters), MemberType = typeof(LongCommandTests))]
    public void Every_operator_agrees_with_a_model(ValueForm form, int nodes)
    {
        var cluster = new StreamingCluster(form, nodes);
        var random = new SeededRandom((ulong)nodes);
        Dictionary<string, string> values = new() { ["missing"] = "" };
        foreach ((string key, int length) in ((string, int)[])[("long", 40_001), ("medium", 17_000), ("short", 333)])
            values[key] = Fill(cluster, key, length, random);
        string[] keys = [.. values.Keys];

        foreach ((string operation, Func<bool[], bool> model) in Model)
        {
            string[] sources = operation == "NOT" ? ["medium"]
                : [keys[random.Below(4)], random.Chance(0.5) ? "long" : "medium", keys[random.Below(4)]];
            string expected = Combine(model, Array.ConvertAll(sources, key => values[key]));
            long opened = OpenedCursors(cluster);

            cluster.Ask(["BITOP", operation, "result", .. sources]).ShouldBe($":{expected.Length}\r\n");

            OpenedCursors(cluster).ShouldBeGreaterThan(opened);
            (cluster.Ask("GET result") == $"${expected.Length}\r\n{expected}\r\n")
                .ShouldBeTrue($"BITOP {operation} {string.Join(' ', sources)}");
        }
        cluster.Loop.Elapse(100);
        cluster.OpenCursors.ShouldBe(0);
    }

    [Fact]
    public void The_result_replaces_its_own_source_and_its_TTL_and_survives_a_crash()
    {
        var cluster = new StreamingCluster(ValueForm.Paged, nodes: 3);
        string value = Fill(cluster, "a", 30_000, new SeededRandom(1));
        cluster.Ask("EXPIRE a 100").ShouldBe(":1\r\n");

        cluster.Ask("BITOP NOT a a").ShouldBe(":30000\r\n");
        cluster.Ask("BITOP NOT a a").ShouldBe(":30000\r\n");

        cluster.Loop.Crash(0, new SeededRandom(1));
        cluster.Ask("TTL a").ShouldBe(":-1\r\n");
        cluster.Ask("APPEND a end").ShouldBe(":30003\r\n");
        (cluster.Ask("GET a") == $"$30003\r\n{value}end\r\n").ShouldBeTrue();
    }

    [Fact]
    public void A_source_of_another_type_changes_nothing()
    {
        var cluster = new StreamingCluster(ValueForm.Pages, nodes: 1);
        Fill(cluster, "text", 30_000, new SeededRandom(1));
        cluster.Fill("set", "set");

        foreach (string command in (string[])["BITOP OR result text set", "SUNIONSTORE result set text"])
            cluster.Ask(command).ShouldStartWith("-WRONGTYPE");

        cluster.Ask("EXISTS result").ShouldBe(":0\r\n");
    }

    private static long OpenedCursors(StreamingCluster cluster) =>
        Enumerable.Range(0, cluster.Nodes).Sum(node => cluster.Loop.ShardOf(node).Cursors.OpenedTotal);

    private static string Fill(StreamingCluster cluster, string key, int length, SeededRandom random)
    {
        byte[] bytes = [.. Enumerable.Range(0, length).Select(_ => (byte)random.Below(256))];
        foreach (byte[] part in bytes.Chunk(4_000))
            cluster.Ask("APPEND", key, Encoding.Latin1.GetString(part)).ShouldStartWith(":");
        return Encoding.Latin1.GetString(bytes);
    }

    private static string Combine(Func<bool[], bool> model, string[] sources) =>
        string.Concat(Enumerable.Range(0, sources.Max(static source => source.Length)).Select(at =>
            (char)Enumerable.Range(0, 8).Sum(bit =>
                model(Array.ConvertAll(sources, source => at < source.Length && ((source[at] >> bit) & 1) == 1))
                    ? 1 << bit
                    : 0)));
}
