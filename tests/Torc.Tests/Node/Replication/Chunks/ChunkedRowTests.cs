using Torc.Base;
using Torc.Node.Replication.Rows;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Storage.Disk;
using Torc.Tests.Commands;
using Torc.Tests.Node.Replication.Paging;

namespace Torc.Tests.Node.Replication.Chunks;

/// <summary>
/// Tests collections that are too large for one log record, and are therefore stored in chunks. Later edits go to the
/// collection's journal, until a checkpoint rewrites the chunks.
/// </summary>
public sealed class ChunkedRowTests
{
    [Theory]
    [InlineData(1, StorageMode.Log)]
    [InlineData(1, StorageMode.Memory)]
    [InlineData(3, StorageMode.Log)]
    public void A_collection_grows_beyond_a_record_and_its_chunks_are_deleted_with_it(int nodes, StorageMode mode)
    {
        LoopCluster cluster = ChunkedCluster.Of(nodes, mode);
        cluster.FillHash("h", 30);
        cluster.Ask(nodes - 1, "HMGET", "h", "field0", "field29999").ShouldBe("*2 $6 value0 $10 value29999");
        cluster.ChunksOf(nodes - 1).ShouldBeGreaterThan(100);

        cluster.Ask(0, "DEL", "h").ShouldBe(":1");
        cluster.Elapse(8_000);

        cluster.ChunksOf(nodes - 1).ShouldBe(0);
    }

    [Theory]
    [InlineData("FLUSHALL")]
    [InlineData("PEXPIRE", "h", "100")]
    [InlineData("SET", "h", "short")]
    public void Chunks_written_before_a_restart_are_also_deleted(params string[] command)
    {
        LoopCluster cluster = ChunkedCluster.Of(1);
        cluster.FillHash("h", 10);
        cluster.Restart();
        cluster.Elapse(10_000);
        cluster.ChunksOf(0).ShouldBeGreaterThan(30);

        cluster.Ask(0, command).ShouldNotStartWith("-");
        cluster.Elapse(10_000);

        cluster.ChunksOf(0).ShouldBe(0);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_idle_stream_is_rewritten_only_if_that_frees_space(bool isTrimmed)
    {
        const int Entries = 150, EntryBytes = 8_000, AddedEntries = 30;
        LoopCluster cluster = ChunkedCluster.Of(1);
        ulong seed = 0;
        Append(Entries, []);
        cluster.Elapse(10_000);

        Append(AddedEntries, isTrimmed ? ["MAXLEN", $"{Entries}"] : []);
        cluster.Elapse(100);
        JournalBytes().ShouldBeGreaterThan(AddedEntries * EntryBytes);
        cluster.Elapse(10_000);

        (JournalBytes() < EntryBytes).ShouldBe(isTrimmed, $"the journal has {JournalBytes()} bytes");
        cluster.Restart();
        cluster.Ask(0, "XLEN", "s").ShouldBe($":{(isTrimmed ? Entries : Entries + AddedEntries)}");

        long JournalBytes() => cluster.RowOf(0, "s")!.Manifest!.JournalBytes;

        void Append(int count, string[] options)
        {
            for (int i = 0; i < count; i++)
            {
                string value = ChunkedCluster.Text(EntryBytes, ++seed);
                cluster.Ask(0, ["XADD", "s", .. options, "*", "field", value]).ShouldStartWith("$");
            }
        }
    }

    /// <summary>
    /// Exercises checkpoints, journals and chunk cleanup for every data type, with a restart every 250 commands.
    /// </summary>
    [Fact]
    public void Chunked_rows_match_unchunked_rows_across_restarts()
    {
        var random = new SeededRandom(11);
        LoopCluster chunked = LargeCollectionTests.Make(1, StorageMode.Log, new LargeCollections(rowBytesMin: 300)),
            unchunked = LargeCollectionTests.Make(1, StorageMode.Memory, null);
        for (int step = 1; step <= 6_000; step++)
        {
            string command = (step % 4) switch
            {
                0 => LargeCollectionTests.RandomStringCommand(random),
                1 => LargeCollectionTests.RandomStreamCommand(random, step),
                _ => LargeCollectionTests.RandomCommand(random, step / 1_500 % 2 == 0)
            };
            if (!command.StartsWith("TTL", StringComparison.Ordinal))
                chunked.Ask(0, command.Split(' ')).ShouldBe(unchunked.Ask(0, command.Split(' ')), $"step {step}: {command}");
            if (step % 250 == 0)
                chunked.Restart();
            else if (step % 110 == 0)
                chunked.Elapse(3_000);
        }
        chunked.ChunksOf(0).ShouldBePositive();
    }

    /// <summary>Simulates a power loss at many disk writes, while a list grows through several checkpoints.</summary>
    [Fact]
    public void A_crash_loses_no_synced_element()
    {
        LoopCluster cluster = ChunkedCluster.Of(1);
        var random = new SeededRandom(3);
        List<(CrashableDisk Image, int Synced)> crashes = [];
        int pushed = 0;
        cluster[0].Disks[0].BeforeMutation = disk => crashes.Add((disk.CrashClone(random, CrashOptions.Draw(random)), pushed));
        for (; pushed < 20; pushed++)
        {
            cluster.Ask(0, "RPUSH", "l", ChunkedCluster.Text(20_000, (ulong)pushed)).ShouldBe($":{pushed + 1}");
            cluster.Elapse(600);
        }
        cluster[0].Disks[0].BeforeMutation = null;

        foreach ((CrashableDisk image, int synced) in crashes.Where(static (crash, index) => crash.Synced > 0 && index % 3 == 0))
        {
            cluster.StartOn(0, image);
            cluster.Elapse(500);
            cluster.Ask(0, "LLEN", "l").ShouldBeOneOf($":{synced}", $":{synced + 1}");
            cluster.Ask(0, "LINDEX", "l", $"{synced - 1}").ShouldBe($"$20000 {ChunkedCluster.Text(20_000, (ulong)synced - 1)}");
        }
        crashes.Count.ShouldBeGreaterThan(40);
    }

    [Fact]
    public void A_script_that_fetches_a_chunked_row_writes_only_its_changes()
    {
        LoopCluster cluster = ChunkedCluster.Of(3);
        cluster.FillHash("h", 10);
        const string Script = "for i = 1, 100 do "
            + "redis.call('HSET', 'h', 'field' .. i, redis.call('HGET', 'h', 'field' .. (i - 1))) end "
            + "return redis.call('INCR', 'runs')";

        cluster.Ask(1, "EVAL", Script, "0").ShouldBe(":1");

        cluster.Ask(2, "HMGET", "h", "field100", "field101").ShouldBe("*2 $6 value0 $8 value101");
    }

    [Fact]
    public void Collections_that_exceed_memory_stay_on_disk_until_they_are_used()
    {
        LoopCluster cluster = ChunkedCluster.Of(1, residentBytes: 2 << 20);
        for (int key = 0; key < 8; key++)
            cluster.FillHash($"h{key}", 10);
        cluster.Elapse(15_000);
        cluster.StoreOf(0).Statistics.LargeRows.ShouldBeLessThan(4);

        for (int key = 0; key < 8; key++)
            cluster.Ask(0, "HGET", $"h{key}", "field9999").ShouldBe("$9 value9999");
    }

    /// <summary>
    /// The replica at index 0 becomes the key's coordinator when it returns, and the replica at index 2 does not.
    /// </summary>
    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void A_replica_that_was_down_fetches_only_the_differences(int replicaIndex)
    {
        LoopCluster cluster = ChunkedCluster.Of(3);
        int away = cluster[0].ReplicasOf("h")[replicaIndex], other = (away + 1) % 3;
        cluster.FillHash("h", 40);
        cluster.Elapse(4_000);
        cluster.Kill(away);
        for (int field = 0; field < 400; field++)
            cluster.Ask(other, "HSET", "h", $"field{field * 100}", "changed").ShouldBe(":0");
        long sent = cluster.BytesSent;

        cluster.RestartLinks(away);
        cluster.Ask(away, "HINCRBY", "h", "count", "1").ShouldBe(":1");
        cluster.Elapse(1_000);

        (cluster.BytesSent - sent).ShouldBeLessThan(150_000, "the hash has 850,000 bytes");
        cluster.Ask(away, "TORC.CONSISTENCY", "READ", "ONE").ShouldBe("+OK");
        cluster.Ask(away, "HMGET", "h", "field39900", "count").ShouldBe("*2 $7 changed $1 1");
    }

    [Fact]
    public void A_wiped_replica_catches_up_on_a_collection_that_keeps_changing()
    {
        LoopCluster cluster = ChunkedCluster.Of(3);
        cluster.FillHash("h", 20);
        cluster.Kill(2);
        cluster.RestartEmpty(2, losesIdentity: false);
        for (int count = 1; count <= 100; count++)
        {
            cluster.Ask(0, "HINCRBY", "h", "count", "1").ShouldBe($":{count}");
            cluster.Elapse(20);
        }

        cluster.Kill(0);
        cluster.Kill(1);

        cluster.Ask(2, "TORC.CONSISTENCY", "READ", "ONE").ShouldBe("+OK");
        cluster.Ask(2, "HMGET", "h", "field19999", "count").ShouldBe("*2 $10 value19999 $3 100");
    }

    [Fact]
    public void Unreadable_chunks_give_DAMAGED_until_the_disk_recovers()
    {
        LoopCluster cluster = ChunkedCluster.Of(1, residentBytes: 1);
        cluster.FillHash("h", 40);
        cluster.Elapse(15_000);
        cluster.Ask(0, "EXISTS", "h").ShouldBe(":1");
        CrashableDisk disk = cluster[0].Disks[0];
        foreach (DiskFileInfo file in disk.List())
            disk.FailReads(file.Name, 0, file.Length);

        cluster.Ask(0, "HGET", "h", "field1").ShouldStartWith("-DAMAGED");

        disk.HealReads();
        cluster.Elapse(3_000);
        cluster.Ask(0, "HGET", "h", "field1").ShouldBe("$6 value1");
    }
}
