using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Paging;
using Torc.Storage;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Replication.Paging;

/// <summary>
/// Tests RENAME and COPY of a paged list, which is stored as an on-disk B+ tree and a journal of recent edits. Disk
/// reads are delayed so that copying a 1 MB list takes minutes, as a list of many gigabytes would.
/// </summary>
public sealed class PagedRenameTests
{
    private const int Elements = 2_000, MsPerRead = 60, ReadsMax = 5_000;

    private static readonly PagingOptions Paging = new()
    {
        RowBytesMin = 4_000,
        UnpagedBytesMax = 8_000,
        Shape = new TreeShape(LeafBytesMax: 96, ChildrenMax: 16),
    };

    private LoopCluster _cluster = null!;

    [Theory]
    [InlineData(1)]
    [InlineData(4_000)]
    public void A_rename_to_another_partition_that_takes_minutes_succeeds_under_writes(int pushedBytes)
    {
        Start(residentBytes: 1, partitions: 2);
        SlowDown(0, 1, 2);
        string reply = _cluster[0].Send("RENAME", "l", "old"), pushes = "";

        for (int read = 0; read < ReadsMax && reply == ""; read++)
        {
            if (read % 10 == 0 && _cluster[1].IsIdle)
                pushes += " " + _cluster[1].Send("RPUSHX", "l", ChunkedCluster.Text(pushedBytes, (ulong)read));
            ReadOnce(0, 1, 2);
            _cluster.Elapse(MsPerRead);
            reply = _cluster[0].TakeOutput();
            pushes += " " + _cluster[1].TakeOutput();
        }
        SpeedUp(0, 1, 2);

        reply.ShouldBe("+OK");
        pushes += " " + _cluster[1].TakeOutput();
        pushes.ShouldNotContain("-");
        int length = pushes.Split([' ', ':'], StringSplitOptions.RemoveEmptyEntries).Max(int.Parse);
        length.ShouldBeGreaterThan(Elements + 140, "the list takes writes for more than a minute");
        _cluster.Ask(2, "LLEN", "old").ShouldBe($":{length}");
        _cluster.Ask(2, "LINDEX", "old", "777").ShouldBe($"$500 {ChunkedCluster.Text(500, 777)}");
        _cluster.Ask(2, "EXISTS", "l").ShouldBe(":0");
    }

    [Fact]
    public void A_copy_that_takes_minutes_sends_the_journal_again()
    {
        Start(residentBytes: 1 << 26);
        int slow = _cluster[0].ReplicasOf("other")[2], client = (slow + 1) % 3, writer = (slow + 2) % 3, pushes = 0;
        ChunkId chunk = _cluster.RowOf(client, "l")!.Manifest!.Journal[^1];
        _cluster[slow].HeldReads = new(); // also delays each step in which the replica verifies the copied tree
        string reply = _cluster[client].Send("COPY", "l", "other");

        // Keep writing, because an idle list would get a checkpoint that empties its journal.
        for (; pushes < 500 && reply == ""; pushes++)
        {
            _cluster.Ask(writer, "RPUSH", "l", "x").ShouldStartWith(":");
            if (pushes % 4 == 0)
                ReadOnce(slow);
            _cluster.Elapse(500);
            reply = _cluster[client].TakeOutput();
        }

        reply.ShouldBe(":1");
        pushes.ShouldBeGreaterThan(140, "replicas keep an unused chunk for a minute");
        _cluster.RowOf(client, "l")!.Manifest!.Journal.ShouldContain(chunk);
        _cluster.Ask(client, "LINDEX", "other", "2001").ShouldBe($"$500 {ChunkedCluster.Text(500, 2_001)}");
    }

    [Fact]
    public void A_copy_does_not_wait_for_a_replica_whose_disk_has_stopped()
    {
        Start(residentBytes: 1 << 26);
        int stopped = _cluster[0].ReplicasOf("other")[2], client = (stopped + 1) % 3;
        SlowDown(stopped);

        _cluster.Ask(client, "COPY", "l", "other").ShouldBe(":1");

        _cluster.Ask(client, "LLEN", "other").ShouldBe($":{Elements + 40}");
    }

    /// <summary>Creates a list whose last 40 elements are only in its journal, if memory allows.</summary>
    private void Start(long residentBytes, int partitions = 1)
    {
        _cluster = ChunkedCluster.Of(3, residentBytes: residentBytes, paging: Paging, partitions: partitions);
        Push(0, Elements);
        _cluster.Elapse(5_000);
        Push(Elements, 40);
    }

    private void Push(int first, int count)
    {
        foreach (int[] seeds in Enumerable.Range(first, count).Chunk(20))
            _cluster.Ask(0, ["RPUSH", "l", .. seeds.Select(static seed => ChunkedCluster.Text(500, (ulong)seed))])
                .ShouldStartWith(":");
    }

    private void SlowDown(params int[] nodes)
    {
        foreach (int node in nodes)
        {
            _cluster[node].Disks[0].IsCached = static () => false;
            _cluster[node].HeldReads = new();
        }
    }

    /// <summary>Completes the reads that are waiting now, but none that they cause.</summary>
    private void ReadOnce(params int[] nodes)
    {
        foreach (int node in nodes)
        {
            Queue<(int Shard, ColdRead Read)> held = _cluster[node].HeldReads!;
            for (int count = held.Count; count > 0 && held.TryDequeue(out (int Shard, ColdRead Read) next); count--)
                _cluster[node].Read(next.Shard, next.Read);
        }
    }

    private void SpeedUp(params int[] nodes)
    {
        foreach (int node in nodes)
        {
            Queue<(int Shard, ColdRead Read)> held = _cluster[node].HeldReads!;
            _cluster[node].Disks[0].IsCached = static () => true;
            _cluster[node].HeldReads = null;
            while (held.TryDequeue(out (int Shard, ColdRead Read) next))
                _cluster[node].Read(next.Shard, next.Read);
        }
        _cluster.Elapse(3_000);
    }
}
