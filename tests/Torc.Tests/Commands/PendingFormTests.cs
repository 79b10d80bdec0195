using System.Text.RegularExpressions;
using Torc.Base;
using Torc.Commands;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Streams;
using Torc.Node;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Node;
using Torc.Tests.Node.Replication.Chunks;
using Torc.Tests.Node.Replication.Paging;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Commands;

/// <summary>
/// Runs random commands on consumer groups with many pending entries, in each form that a stream can take. The expected
/// replies come from a node at cluster level 9, which keeps the stream packed and all pending entries inline.
/// </summary>
public sealed partial class PendingFormTests
{
    private const int Steps = 900;
    private const byte InlineLevel = ClusterLevel.PendingBlocks - 1;

    /// <summary>Only an entry that was released, or claimed with a TIME near 0, has been idle for this long.</summary>
    private const long LongIdleMs = 1_000_000_000;

    private readonly LoopCluster _model = new(1, partitions: 1, shards: 1, levelMax: InlineLevel);
    private LoopCluster _cluster = null!;
    private SeededRandom _random = null!;
    private int _lastId, _sequences = 1;

    public enum Form
    {
        Packed,
        InPages,
        Chunked,
        Paged,
    }

    [Theory]
    [InlineData(Form.Packed, 1, 1)]
    [InlineData(Form.InPages, 3, 2)]
    [InlineData(Form.Chunked, 3, 3)]
    [InlineData(Form.Paged, 1, 4)]
    [InlineData(Form.Paged, 3, 5)]
    [InlineData(Form.Paged, 3, 6)]
    [Trait("Category", "Long")]
    public void Replies_do_not_depend_on_the_form(Form form, int nodes, int seed)
    {
        Start(form, nodes, seed, ClusterLevel.Newest);
        _sequences = seed % 2 == 0 ? 1_000 : 1; // many IDs of one millisecond have the same key in a tree
        RunOnBoth(0, "PEXPIREAT x 1900000000000");
        for (int step = 1; step <= Steps; step++)
        {
            RunRandom(_random.Below(nodes));
            if (step % 300 == 100 && form >= Form.Chunked)
                _cluster.Crash(_random.Below(nodes), _random);
            if (step % 300 == 100 && form == Form.Paged)
                _cluster.MakeCold(0, _random, missChance: 0.3);
            if (step % 300 == 200)
                Array.ForEach(["COPY x y", "DEL x", "RENAME y x"], command => RunOnBoth(0, command));
            if (step == Steps / 2)
                DumpAndRestore();
        }

        RunOnBoth(0, "XINFO STREAM x FULL COUNT 0");
        if (form != Form.Packed)
            CheckReplicas(nodes, form);
    }

    [Fact]
    public void Groups_stay_inline_until_the_cluster_is_upgraded_and_then_move_in_steps()
    {
        Start(Form.Paged, nodes: 1, seed: 7, InlineLevel);
        for (int batch = 0; batch < 12; batch++)
            Deliver(0, "g0", "c0", count: 100);
        HasBlocks().ShouldBeFalse();

        _cluster.LevelMax = ClusterLevel.Newest;
        _cluster.Crash(0, _random);
        RunOnBoth(0, "XACK x g0 1");

        InlineCount().ShouldBeInRange(100, 1_000, "one edit has no room for all entries");
        for (int id = 1; id < 5; id++)
            RunOnBoth(0, $"XACK x g1 {id}");
        InlineCount().ShouldBeLessThan(10, "writes to another group move them too");
        for (int step = 0; step < 100; step++)
            RunRandom(0);
        RunOnBoth(0, "XINFO STREAM x FULL COUNT 0");
    }

    [Fact]
    public void A_replica_that_was_down_catches_up_with_the_blocks()
    {
        Start(Form.Paged, nodes: 3, seed: 8, ClusterLevel.Newest);
        _cluster.Elapse(40);
        _cluster.Kill(2);
        _cluster.Elapse(5_000);
        for (int step = 0; step < 200; step++)
            RunRandom(_random.Below(2));

        _cluster.StartOn(2, _cluster[2].Disks[0].CrashClone(_random, new()));
        _cluster.RestartLinks(2);

        CheckReplicas(nodes: 3, Form.Paged);
    }

    /// <summary>Matches idle and delivery times, which differ because only one cluster waits for its disk.</summary>
    [GeneratedRegex(@":\d{13}|(?<=idle |inactive ):\d+|(?<=\$\d+ (c\d|v) ):\d+(?= :)")]
    private static partial Regex Times();

    private void Start(Form form, int nodes, int seed, byte level)
    {
        _random = new SeededRandom((ulong)seed);
        var options = new NodeOptions { Families = new CommandOptions { InlinePendingMax = 8 } };
        if (form >= Form.Chunked)
            options = options with { ChunkedRowBytesMin = 1_200, ChunkBytes = 512 };
        if (form == Form.Paged)
            options = options with { Paging = PagedCluster.Tiny };
        _cluster = new LoopCluster(
            nodes, partitions: 2, shards: 1, levelMax: level, options: options,
            storage: form == Form.Packed
                ? null
                : new StorageOptions { SegmentBytes = 1 << 19, LargeRows = new LargeCollections(rowBytesMin: 300) });
        RunOnBoth(0, "XGROUP CREATE x g0 0 MKSTREAM");
        RunOnBoth(0, "XGROUP CREATE x g1 0");
        for (int batch = 0; batch < 6; batch++)
            Deliver(0, $"g{batch / 4}", $"c{batch % 3}", count: 100);
    }

    private void Deliver(int node, string group, string consumer, int count)
    {
        RunOnBoth(node, ["MULTI", .. Enumerable.Range(0, count).Select(_ => $"XADD x {Id(++_lastId)} f v"), "EXEC"]);
        RunOnBoth(node, $"XREADGROUP GROUP {group} {consumer} COUNT {2 * count} STREAMS x >");
    }

    private void RunRandom(int node)
    {
        if (_random.Chance(0.15))
            Deliver(node, $"g{_random.Below(2)}", $"c{_random.Below(4)}", 1 + _random.Below(60));
        else if (_random.Chance(0.15))
            RunOnBoth(node, "MULTI", NextCommand(), NextCommand(), NextCommand(), "EXEC");
        else
            RunOnBoth(node, NextCommand());
    }

    private string NextCommand()
    {
        int first = Math.Max(_lastId - _random.Below(1_500), 1);
        int count = 1 + _random.Below(_random.Chance(0.2) ? 150 : 5);
        int stride = _random.Chance(0.3) ? 1 + _random.Below(40) : 1;
        string ids = string.Join(' ', Enumerable.Range(0, count).Select(index => Id(first + (index * stride))));
        string group = $"g{_random.Below(2)}", consumer = $"c{_random.Below(4)}", from = Id(first);
        string to = Pick("+", Id(first + 99));
        string policy = Pick("KEEPREF", "DELREF", "ACKED"), idle = Pick("0", $"{LongIdleMs}");
        return _random.Below(40) switch
        {
            < 6 => $"XACK x {group} {ids}",
            < 8 => $"XACKDEL x {group} {policy} IDS {count} {ids}",
            < 10 => $"XDELEX x {policy} IDS {count} {ids}",
            < 14 => $"XCLAIM x {group} {consumer} {idle} {ids} {Pick("FORCE", "JUSTID", $"TIME {_random.Below(9)}")}",
            < 17 => $"XAUTOCLAIM x {group} {consumer} {idle} {from} COUNT {count}",
            < 20 => $"XNACK x {group} {Pick("SILENT", "FAIL")} IDS {count} {ids}{Pick("", " FORCE")}",
            < 23 => $"XREADGROUP GROUP {group} {consumer} COUNT {count} STREAMS x {Pick("0", from)}",
            < 26 => $"XREADGROUP GROUP {group} {consumer} COUNT {count} CLAIM {idle} STREAMS x >",
            < 28 => $"XPENDING x {group}",
            < 32 => $"XPENDING x {group} IDLE {idle} {from} {to} {count} {Pick("", consumer)}".TrimEnd(),
            32 => Pick("XINFO GROUPS x", $"XINFO CONSUMERS x {group}", "XINFO STREAM x", "XINFO STREAM x FULL"),
            33 => $"XREVRANGE x {Pick("+", from)} - COUNT 3",
            34 => $"XTRIM x MINID {Id(Math.Max(first - 1_000, 0))} {policy}",
            35 => $"XADD x {policy} MAXLEN {Pick("=", "~")} {1_000 + _random.Below(500)} {Id(++_lastId)} f v",
            36 => $"XGROUP SETID x {group} {from}",
            37 when _random.Chance(0.3) => $"XGROUP DELCONSUMER x {group} {consumer}",
            38 when _random.Chance(0.1) => "XGROUP DESTROY x g0",
            _ => "XGROUP CREATE x g0 0",
        };
    }

    private string Id(int number) => $"{number / _sequences}-{number % _sequences}";

    private string Pick(params string[] choices) => choices[_random.Below(choices.Length)];

    /// <summary>Lets time pass first, so that both clusters order the deliveries of different calls alike.</summary>
    private void RunOnBoth(int node, params string[] commands)
    {
        _cluster.Elapse(20);
        _model.Elapse(20);
        foreach (string command in commands)
        {
            string reply = _cluster.Ask(node, command.Split(' ')), expected = _model.Ask(0, command.Split(' '));
            Times().Replace(reply, "").ShouldBe(Times().Replace(expected, ""), command);
        }
    }

    private void DumpAndRestore()
    {
        foreach (LoopCluster cluster in (LoopCluster[])[_cluster, _model])
        {
            string length = cluster.Ask(0, "XLEN", "x");
            byte[] reply = AwaitBytes(cluster, [.. "DUMP"u8], [.. "x"u8]);
            byte[] dump = reply[(Array.IndexOf(reply, (byte)'\n') + 1)..^2];
            AwaitBytes(cluster, [.. "RESTORE"u8], [.. "x"u8], [.. "0"u8], dump, [.. "REPLACE"u8])
                .ShouldBe("+OK\r\n"u8.ToArray());
            cluster.Ask(0, "XLEN", "x").ShouldBe(length);
        }
    }

    private static byte[] AwaitBytes(LoopCluster cluster, params byte[][] command)
    {
        byte[] reply = cluster[0].CallForBytes(command);
        for (int waitedMs = 0; !cluster[0].IsIdle && waitedMs < 20_000; waitedMs += 20)
            cluster.Elapse(20);
        return [.. reply, .. cluster[0].TakeOutputBytes()];
    }

    private void CheckReplicas(int nodes, Form form)
    {
        _cluster.Elapse(60_000);
        for (int node = 0; node < nodes; node++)
        {
            RunOnBoth(node, "XINFO GROUPS x");
            LargeRow row = _cluster.RowOf(node, "x")!;
            row.IsPaged.ShouldBe(form == Form.Paged);
            var flat = new RowView(new Version(1, 0), row.Flattened.ToArray());
            new StreamView(flat).HasPendingBlocks.ShouldBeTrue();
            PackedCheck.IsValid(RowKind.Stream, flat.Value.ToArray()).ShouldBeTrue();
            row.Checksum.ShouldBe(LargeRow.ChecksumOf(flat));
            row.Checksum.ShouldBe(_cluster.RowOf(0, "x")!.Checksum);
        }
    }

    private bool HasBlocks() => new StreamHeader(_cluster.RowOf(0, "x")!.Header).HasPendingBlocks;

    private int InlineCount()
    {
        _cluster.RowOf(0, "x")!.View(new Version(1, 0), out RowView row);
        StreamGroups groups = new StreamView(row).GroupList;
        groups.MoveNext().ShouldBeTrue();
        using StreamGroup group = groups.Open();
        return group.Inline.Count;
    }
}
