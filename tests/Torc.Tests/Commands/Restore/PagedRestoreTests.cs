using System.Text;
using Torc.Base;
using Torc.Cli.Restore;
using Torc.Commands.Migration;
using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Streams;
using Torc.Core.Rows.Trees;
using Torc.Node;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Protocols.Resp;
using Torc.Services.Migration;
using Torc.Storage;
using Torc.Tests.Node;
using Torc.Tests.Node.Replication.Chunks;
using Torc.Tests.Node.Replication.Paging;

namespace Torc.Tests.Commands.Restore;

/// <summary>
/// Tests restore, import and export of paged collections. Such a value is stored as trees of pages ("nodes"), a journal
/// of recent edits, and a manifest that refers to both. A flat value is a single byte array instead. The "root" of a
/// cluster or backup is a checksum of all its keys and values.
/// </summary>
public sealed class PagedRestoreTests
{
    private const int Elements = 300;

    private static readonly string[] Keys = ["hash", "set", "sorted", "list", "stream", "series", "array"];

    private static readonly string[] CheckCommands =
    [
        "HGET hash field7", "HSET hash new value", "HLEN hash", "PEXPIRETIME hash", "SISMEMBER set member9",
        "SREM set member9", "SCARD set", "ZSCORE sorted member7", "ZRANGE sorted 0 -1 WITHSCORES", "LRANGE list 0 -1",
        "XADD stream 999-1 a 1", "XRANGE stream - +", "XPENDING stream group", "TS.RANGE series - +",
        "HPEXPIRETIME hash FIELDS 2 field7 field299", "ARSCAN array 0 99999", "ARINSERT array next",
    ];

    public static TheoryData<string> Defects => [.. TreeDefects.All.Keys];

    [Theory]
    [InlineData(0)]
    [InlineData(1 << 20)]
    public void Paged_values_with_journals_are_restored_as_trees_or_in_one_piece(int flatBytesMax)
    {
        LoopCluster source = Source(), target = Cluster(3);
        target.MakeCold(1, new SeededRandom(1), missChance: 0.5);
        using SavedCluster saved = source.Open(source.BackUpLog(0));
        saved.InMemoryBytesMax = flatBytesMax;

        foreach (SavedValue value in saved.Values(0, 0))
        {
            (value.PagedContent is not null).ShouldBe(flatBytesMax == 0);
            if (value.Head.Kind == RowKind.Stream)
                StreamGroups.NamesIn(value.Bytes, value.PagedContent?.Pieces() ?? []).Single().ShouldBe("group"u8.ToArray());
            if (value.PagedContent is null)
                target.Load(value, isLong: true).ShouldBe("+OK");
            else
                Upload(target, value);
        }

        source.RootOf(0).ShouldBe(saved.Root());
        ShouldBeCopyOf(target, source);
    }

    [Theory]
    [InlineData("CF.RESERVE key 4000", "CF.ADD key item#")]
    [InlineData("CMS.INITBYDIM key 500 3", "CMS.INCRBY key item# #")]
    [InlineData("TOPK.RESERVE key 50 100 3 0.9", "TOPK.INCRBY key item# #")]
    [InlineData("TDIGEST.CREATE key", "TDIGEST.ADD key #")]
    [InlineData("FT.SUGADD key first 1", "FT.SUGADD key word# # PAYLOAD p#")]
    public void A_paged_module_value_is_restored_if_it_is_valid_and_the_level_fits(string create, string add)
    {
        LoopCluster source = Cluster(1), target = Cluster(3), old = Cluster(1, levelMax: 9);
        source.Do(create);
        for (int at = 0; at < Elements; at++)
            source.Do(add.Replace("#", $"{at}", StringComparison.Ordinal));
        source.Elapse(5_000);

        foreach (SavedValue value in ValuesOf(source, flatBytesMax: 0))
        {
            value.PagedContent.ShouldNotBeNull();
            var wrong = TestValue.Of(value.Head.Kind, TestTree.Of(TreeLayout.MainOf(value.Head.Kind), [1, 7, 0]));
            Send(target, wrong).ShouldStartWith("ERR");
            Upload(target, value);
            Should.Throw<Exception>(() => Upload(old, value)).Message.ShouldContain("requires cluster level 10");
        }

        target.Ask(1, "DUMP", "key").ShouldBe(source.Ask(0, "DUMP", "key"));
    }

    [Fact]
    public void Trees_reshaped_by_removals_pass_validation()
    {
        LoopCluster source = Source(), target = Cluster(3);
        for (int at = 0; at < Elements; at += 3)
            source.Do($"HDEL hash field{at}", $"SREM set member{at}", $"ZADD sorted -{at % 5} member{at}");
        source.Do("ZREMRANGEBYRANK sorted 20 150", "LTRIM list 40 -30", "XTRIM stream MAXLEN 170");
        source.Do("XDEL stream 20-201", "TS.DEL series 0 20000");

        foreach (SavedValue value in ValuesOf(source, flatBytesMax: 0))
            Upload(target, value);

        ShouldBeCopyOf(target, source);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1 << 20)]
    public void Pending_blocks_are_restored_only_from_cluster_level_10_on(int flatBytesMax)
    {
        LoopCluster source = Source(), target = Cluster(3), old = Cluster(1, levelMax: 9);
        source.Do("XREADGROUP GROUP group other STREAMS stream >", "XACK stream group 10-101 20-201");
        new StreamHeader(source.RowOf(0, "stream")!.Header).HasPendingBlocks.ShouldBeTrue();

        foreach (SavedValue value in ValuesOf(source, flatBytesMax))
        {
            if (value.PagedContent is null)
                target.Load(value, isLong: true).ShouldBe("+OK");
            else
                Upload(target, value);
            if (value.Head.Kind != RowKind.Stream)
                continue;
            string error = value.PagedContent is null
                ? old.Load(value, isLong: true)
                : Should.Throw<Exception>(() => Upload(old, value)).Message;
            error.ShouldContain("requires cluster level 10");
        }

        ShouldBeCopyOf(target, source);
    }

    [Fact]
    public void Values_in_insertion_order_are_converted_to_trees_with_the_same_checksum()
    {
        LoopCluster source = Cluster(1, new PagingOptions()), target = Cluster(3);
        Fill(source, 0, Elements);

        foreach (SavedValue value in ValuesOf(source, flatBytesMax: 0))
            Upload(target, value);

        source.RowOf(0, "hash")!.IsOrderedByName.ShouldBeFalse();
        Keys.ShouldAllBe(key => target.RowOf(2, key)!.IsPaged);
        ShouldBeCopyOf(target, source);
    }

    [Fact]
    public void A_log_truncated_at_an_earlier_offset_restores_the_values_of_that_time()
    {
        LoopCluster source = Source();
        (long end, string root) = (source.BackUpLog(0).Shard.EndOffset, source.RootOf(0));
        Fill(source, 2 * Elements, 3 * Elements);
        source.Elapse(30_000);

        using SavedCluster saved = source.Open(source.BackUpLog(0).UpTo(end));
        saved.InMemoryBytesMax = 0;

        saved.Root().ShouldBe(root);
        source.RootOf(0).ShouldNotBe(root);
    }

    [Fact]
    public void A_transaction_on_paged_values_is_in_a_backup_entirely_or_not_at_all()
    {
        LoopCluster source = Source();
        (long start, string before) = (source.BackUpLog(0).Shard.EndOffset, source.RootOf(0));
        source.Do("MULTI", "HSET hash field8 other", "RPUSH list last", "EXEC");
        LogBackup log = source.BackUpLog(0);
        HashSet<string> roots = [];

        for (long end = start; end < log.Shard.EndOffset + 32; end += 32)
        {
            using SavedCluster saved = source.Open(log.UpTo(Math.Min(end, log.Shard.EndOffset)));
            roots.Add(saved.Root());
        }

        roots.ShouldBe([before, source.RootOf(0)], ignoreOrder: true);
    }

    [Fact]
    public void A_cluster_without_paging_accepts_only_flat_values_without_the_name_order_flag()
    {
        const byte Level = ClusterLevel.PagedRows - 1;
        LoopCluster source = Source(), target = Cluster(1, levelMax: Level);
        ContentRoot root = default;
        SavedValue withTtls = ValuesOf(source, flatBytesMax: 1 << 20).Single(value => value.Head.Kind == RowKind.Hash);
        target.Load(withTtls, isLong: true).ShouldContain("field TTLs requires cluster level 10");
        source.Do([.. Enumerable.Range(0, Elements).Select(static at => $"HPERSIST hash FIELDS 1 field{at}")]);
        SavedValue array = ValuesOf(source, flatBytesMax: 1 << 20).Single(value => value.Head.Kind == RowKind.Array);
        target.Load(array, isLong: true).ShouldContain("an array requires cluster level 10");
        source.Do("DEL array");

        foreach (SavedValue value in ValuesOf(source, flatBytesMax: 1 << 20))
        {
            NameOrder.IsOrderedByName(value.Head.Kind, value.Bytes).ShouldBeFalse();
            target.Load(value, isLong: true).ShouldBe("+OK");
            root += ContentRoot.Of(value, Level);
        }

        target.RootOf(0).ShouldEndWith(root.HashText);
        ValueLimits limits = ValueLimits.Of(new Channel(target).CallOrThrow(0, "TORC.RESTORE", "TARGET"));
        foreach (SavedValue value in ValuesOf(source, flatBytesMax: 0))
        {
            limits.WhyRefused(value)!.ShouldContain("level 9");
            Should.Throw<MigrationException>(() => Upload(target, value));
        }
        byte[] flagged = [.. NameOrder.WithFlag(RowKind.Set, [2]), 1, (byte)'a'];
        target.Load(new SavedValue([1], new ValueHead(RowKind.Set, 0), flagged))
            .ShouldBe("-" + RestoreCommands.InvalidValueError);
    }

    [Fact]
    public void A_replica_that_missed_the_tree_nodes_fetches_them()
    {
        LoopCluster source = Source(), target = Cluster(3);

        foreach (SavedValue value in ValuesOf(source, flatBytesMax: 0))
        {
            ValueTrees trees = value.PagedContent!.ForUpload();
            target.Cut(0, 2);
            new Channel(target).CallOrThrow(0, ["TORC.RESTORE", "NODES", value.Key, .. trees.Nodes]);
            target.DropFrames(0, 2);
            target.Heal(0, 2);
            target.Elapse(10_000);
            Commit(target, value, trees.Manifest()).Integer.ShouldBe(1);
        }

        ShouldBeCopyOf(target, source);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1 << 20)]
    public void A_large_JSON_document_is_restored_as_fragments_and_exported_as_text(int flatBytesMax)
    {
        LoopCluster source = Cluster(1), target = Cluster(3), old = Cluster(1, levelMax: 9);
        string text = $"{{\"z\":[{string.Join(',', Enumerable.Range(0, 5_000))}],\"a\":1}}";
        source.Do($"JSON.SET json $ {text}", "JSON.SET json .a 2");
        source.Elapse(5_000);
        source.Do("JSON.SET json .a 1");
        old.Do($"JSON.SET json $ {text}");

        RestoreValuesOfLevel10(source, target, old, flatBytesMax);

        target.RootOf(2).ShouldBe(source.RootOf(0));
        Export(target, ReadLimits.ForCommandLine).ShouldBe(Export(old, ReadLimits.ForCommandLine));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1 << 20)]
    public void A_paged_vector_set_is_restored_with_its_graph(int flatBytesMax)
    {
        LoopCluster source = Cluster(1), target = Cluster(3), old = Cluster(1, levelMax: 9);
        for (int at = 0; at < 60; at++)
            source.Do($"VADD v VALUES 2 {at} 20 e{at} M 4");
        source.Elapse(5_000);
        source.Do("VREM v e7");

        RestoreValuesOfLevel10(source, target, old, flatBytesMax);

        target.RootOf(2).ShouldBe(source.RootOf(0));
        Export(target, ReadLimits.ForCommandLine).ShouldBe(Export(source, ReadLimits.ForCommandLine));
    }

    [Fact]
    public void An_import_splits_a_JSON_document_that_exceeds_a_record()
    {
        LoopCluster target = Cluster(1);
        var limits = ValueLimits.Of(new Channel(target).CallOrThrow(0, "TORC.RESTORE", "TARGET"));
        byte[] text = Encoding.ASCII.GetBytes($"[{string.Join(',', Enumerable.Range(0, 30_000))}]");
        var original = new SavedValue("json"u8.ToArray(), new ValueHead(RowKind.Json, 0), text);

        SavedValue split = limits.ForImport(original);

        limits.ExceededSetting(original).ShouldBe("segment-bytes");
        limits.ExceededSetting(split).ShouldBeNull();
        ValueFingerprint.Of(split, nowMs: 0).ShouldBe(ValueFingerprint.Of(original, nowMs: 0));
        Upload(target, split);
        target.Ask(0, "JSON.GET", "json", "[-1]").ShouldBe("$5 29999");
    }

    [Fact]
    public void A_manifest_is_refused_if_a_node_is_missing_or_its_totals_are_wrong()
    {
        LoopCluster target = Cluster(1);
        var channel = new Channel(target);
        byte[] list = [4, 1, (byte)'a', 1, (byte)'b'];
        var value = new SavedValue("list"u8.ToArray(), new ValueHead(RowKind.List, 0), list);
        var trees = ValueTrees.Of(RowKind.List, list);
        byte[] leaf = trees.Nodes.Single();
        var roots = Torc.Core.Rows.Trees.TreeAudit.ReadManifest(trees.Manifest())!.Manifest!.Trees!;

        Commit(target, value, trees.Manifest()).Text.ShouldContain("cannot get or store all pages");
        channel.CallOrThrow(0, "TORC.RESTORE", "NODES", value.Key, leaf);
        byte[] miscounted =
            ValueTrees.ManifestOf(RowKind.List, [6], roots with { Main = roots.Main with { Count = 3 } }, 4);
        foreach (byte[] manifest in (byte[][])[miscounted, ValueTrees.ManifestOf(RowKind.List, [6], roots, 4), [7, 1], []])
            Commit(target, value, manifest).Text.ShouldBe(RestoreCommands.InvalidValueError);

        target.Ask(0, "EXISTS", "list").ShouldBe(":0");
    }

    /// <summary>
    /// The valid variant is sent first. This shows that the defect causes the refusal, and that having just validated a
    /// similar value does not make the server skip the check.
    /// </summary>
    [Theory]
    [MemberData(nameof(Defects))]
    public void A_tree_with_a_defect_is_refused_and_the_key_keeps_its_value(string defect)
    {
        LoopCluster target = Cluster(1);
        Send(target, TreeDefects.All[defect](false)).ShouldBe("1");
        string root = target.RootOf(0);

        Send(target, TreeDefects.All[defect](true)).ShouldBe(RestoreCommands.InvalidValueError);

        root.ShouldStartWith(":1 ");
        target.RootOf(0).ShouldBe(root);
    }

    [Fact]
    public void Oversized_consumer_groups_are_refused_without_being_read() =>
        Send(Cluster(1), TreeDefects.Stream() with { ContentLength = 1L << 31 })
            .ShouldContain("consumer groups of this stream are too large");

    [Fact]
    public void A_value_can_be_uploaded_again_and_no_validation_task_remains_afterward()
    {
        LoopCluster target = Cluster(1);

        foreach (int waitMs in (int[])[0, 10_000, 10_000])
        {
            Send(target, TreeDefects.Stream()).ShouldBe("1");
            target.Elapse(waitMs);
        }

        target.Ask(0, "XLEN", "key").ShouldBe(":2");
        target.ShardOf(0).Chunks.Owners.SelectMany(static owner => owner.Tasks).ShouldBeEmpty();
    }

    [Fact]
    public void An_export_in_pieces_produces_the_same_file_and_reports_an_oversized_stream()
    {
        LoopCluster source = Source();
        var tiny = new ReadLimits(AssembledBytesMax: 1_000, SingleReadBytesMax: 500, PieceBytes: 333);
        source.Do("DEL series");
        Fill(source, 2 * Elements, 10 * Elements, "hash", "set", "sorted", "list", "stream");

        Should.Throw<MigrationException>(() => Export(source, tiny)).Message.ShouldMatch("stream.* its limit is 1000");
        source.Do("DEL stream");

        Export(source, tiny).ShouldBe(Export(source, ReadLimits.ForCommandLine));
    }

    [Theory]
    [InlineData(true, 4, null)]
    [InlineData(true, 5, "changed during each of 5 attempts")]
    [InlineData(false, 1, "changed while it was being read")]
    public void A_large_value_that_changes_is_exported_again_if_the_output_can_be_truncated(
        bool canTruncate, int changes, string? error)
    {
        LoopCluster source = Source();
        source.Do("DEL hash set sorted stream series");
        for (int i = 0; i < 100; i++)
            source.Do("RPUSH list" + string.Concat(Enumerable.Repeat(" " + new string('x', 100), 40)));
        var tiny = new ReadLimits(AssembledBytesMax: 1_000, SingleReadBytesMax: 500, PieceBytes: 10_000);
        var channel = new Channel(source)
        {
            BeforeCall = commands =>
            {
                // At this offset, a part of the value is already in the file.
                if (commands.Contains("\r\n300000\r\n", StringComparison.Ordinal) && changes-- > 0)
                    source.Do("RPUSH list another");
            },
        };

        if (error is null)
            Export(channel, tiny, canTruncate).ShouldBe(Export(source, ReadLimits.ForCommandLine));
        else
            Should.Throw<MigrationException>(() => Export(channel, tiny, canTruncate)).Message.ShouldContain(error);
        changes.ShouldBeLessThanOrEqualTo(0);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1 << 20)]
    public void A_backup_is_exported_like_its_cluster(int flatBytesMax)
    {
        LoopCluster source = Source();

        string file = Export(canTruncate: true, exporter =>
        {
            foreach (SavedValue value in ValuesOf(source, flatBytesMax))
                exporter.WriteKey(0, value);
        });

        file.ShouldStartWith($"{Keys.Length} keys");
        file.ShouldBe(Export(source, ReadLimits.ForCommandLine));
    }

    private static LoopCluster Cluster(
        int nodes, PagingOptions? paging = null, byte levelMax = ClusterLevel.Newest) => new(
        nodes, partitions: 1, shards: 1, levelMax: levelMax,
        options: new NodeOptions { ChunkedRowBytesMin = 1_200, ChunkBytes = 512, Paging = paging ?? PagedCluster.Tiny },
        storage: new StorageOptions
        {
            SegmentBytes = 1 << 18,
            LargeRows = new LargeCollections(rowBytesMin: 300),
            CompactionLiveRatioMax = 0,
        });

    private static LoopCluster Source()
    {
        LoopCluster source = Cluster(1, PagedCluster.Tiny with { MemoryBytesMax = long.MaxValue });
        Fill(source, 0, Elements);
        source.Elapse(5_000);
        Fill(source, Elements, Elements + 7);
        source.Do("HDEL hash field3", "ZREM sorted member3", "LPOP list", "XDEL stream 5-1");
        Keys.ShouldAllBe(key => source.RowOf(0, key)!.IsPaged);
        Keys.ShouldContain(key => source.RowOf(0, key)!.Manifest!.JournalBytes > 0);
        return source;
    }

    private static void Fill(LoopCluster cluster, int start, int end, params string[] keys)
    {
        var random = new SeededRandom((ulong)end);
        for (int at = start; at < end; at++)
        {
            string[] commands =
            [
                $"HSET hash field{at} value{at}", $"SADD set member{at} another-member{at}",
                $"RPUSH list the-element{at}", $"HPEXPIREAT hash {1_950_000_000_000 + (at % 7)} FIELDS 1 field{at / 2}",
                $"ZADD sorted {at % 17} member{at}", $"XADD stream {at / 10}-{at + 1} text value{at}",
                $"TS.ADD series {(at * 1_000) + random.Below(999)} {random.Below(int.MaxValue)}.{random.Below(99_999)}",
                at % 2 == 0 ? $"ARINSERT array value{at}" : $"ARSET array {at * 9} value{at}",
            ];
            cluster.Do([.. commands.Where(command => keys is [] || keys.Contains(command.Split(' ')[1]))]);
        }
        if (start > 0)
            return;
        cluster.Do("XGROUP CREATE stream group 0", "XREADGROUP GROUP group reader COUNT 3 STREAMS stream >");
        cluster.Do("PEXPIREAT hash 1900000000000");
    }

    private static IEnumerable<SavedValue> ValuesOf(LoopCluster cluster, int flatBytesMax)
    {
        using SavedCluster saved = cluster.Open(cluster.BackUpLog(0));
        saved.InMemoryBytesMax = flatBytesMax;
        foreach (SavedValue value in saved.Values(0, 0))
            yield return value;
    }

    /// <summary>
    /// Asserts that the target has the source's data, both now and after unused tree nodes have been deleted.
    /// </summary>
    private static void ShouldBeCopyOf(LoopCluster target, LoopCluster source)
    {
        string root = source.RootOf(0);
        root.ShouldStartWith($":{Keys.Length} ");
        foreach (int waitMs in (int[])[0, 150_000])
        {
            target.Elapse(waitMs);
            Enumerable.Range(0, 3).Select(node => target.RootOf(node)).ShouldAllBe(found => found == root);
        }
        foreach (string command in CheckCommands)
            target.Ask(1, command.Split(' ')).ShouldBe(source.Ask(0, command.Split(' ')), command);
    }

    /// <summary>Restores all values into a current cluster, and checks that an older cluster refuses them.</summary>
    private static void RestoreValuesOfLevel10(
        LoopCluster source, LoopCluster target, LoopCluster old, int flatBytesMax)
    {
        foreach (SavedValue value in ValuesOf(source, flatBytesMax))
        {
            (value.PagedContent is not null).ShouldBe(flatBytesMax == 0);
            if (value.PagedContent is null)
                target.Load(value, isLong: true).ShouldBe("+OK");
            else
                Upload(target, value);
            string error = value.PagedContent is null
                ? old.Load(value, isLong: true)
                : Should.Throw<Exception>(() => Upload(old, value)).Message;
            error.ShouldContain("requires cluster level 10");
        }
    }

    private static void Upload(LoopCluster cluster, SavedValue value) =>
        new PagedUpload(new Channel(cluster).Call, 0, value).Run();

    /// <summary>Uploads the trees and their manifest, and returns the error or integer reply to the manifest.</summary>
    private static string Send(LoopCluster cluster, TestValue trees)
    {
        var value = new SavedValue("key"u8.ToArray(), new ValueHead(trees.Kind, 0), []);
        foreach (byte[] node in trees.Nodes)
            new Channel(cluster).CallOrThrow(0, "TORC.RESTORE", "NODES", value.Key, node);
        RespValue reply = Commit(cluster, value, trees.Manifest());
        return reply.IsError ? reply.Text : $"{reply.Integer}";
    }

    private static RespValue Commit(LoopCluster cluster, SavedValue value, byte[] manifest)
    {
        using CommandBatch batch =
            new CommandBatch().Add("TORC.RESTORE", "PAGED", value.Key, value.Head.Encode(), manifest);
        return Enumerable.Range(0, 100).Select(_ => new Channel(cluster).Call(batch)[0])
            .First(static reply => reply.IsError || reply.Integer != 0);
    }

    private static string Export(LoopCluster cluster, ReadLimits limits) =>
        Export(new Channel(cluster), limits, canTruncate: false);

    private static string Export(Channel channel, ReadLimits limits, bool canTruncate) =>
        Export(canTruncate, exporter => exporter.WriteCluster(channel, [0], static _ => { }, limits));

    private static string Export(bool canTruncate, Action<Exporter> export)
    {
        using var file = new MemoryStream();
        using var writer =
            new RdbWriter(bytes => file.Write(bytes.Span), isForValkey: false, canTruncate ? file.SetLength : null);
        var exporter = new Exporter(writer);
        export(exporter);
        writer.Finish();
        return $"{exporter.Keys} keys: {Encoding.Latin1.GetString(file.ToArray())}";
    }

    private sealed class Channel(LoopCluster cluster) : ICommandChannel
    {
        public Action<string>? BeforeCall { get; init; }

        public RespValue[] Call(CommandBatch batch)
        {
            BeforeCall?.Invoke(Encoding.Latin1.GetString(batch.Bytes));
            cluster[0].Receive(batch.Bytes);
            cluster.Run();
            for (int step = 0; step < 10_000 && !cluster[0].IsIdle; step++)
                cluster.Elapse(20);
            ReadOnlySpan<byte> output = cluster[0].TakeOutputBytes();
            var replies = new RespValue[batch.Count];
            for (int index = 0; index < replies.Length; index++)
            {
                new RespReplyReader().Read(ref output, out RespValue? reply, out _).ShouldBe(ReplyOutcome.Reply);
                replies[index] = reply!;
            }
            return replies;
        }

        public void Dispose()
        {
        }
    }
}
