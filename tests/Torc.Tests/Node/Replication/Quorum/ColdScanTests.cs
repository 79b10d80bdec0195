using System.Text;
using Torc.Base;
using Torc.Core.Maps;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Storage.Disk;
using Torc.Tests.Node.Replication.Expiry;
using Torc.Tests.Node.Replication.Paging;
using Torc.Tests.Node.Replication.Transactions;

namespace Torc.Tests.Node.Replication.Quorum;

/// <summary>Scans of keys that are only on disk read the starts of their records, and not their values.</summary>
public sealed class ColdScanTests
{
    private const int KeysPerKind = 20, Keys = 5 * KeysPerKind, StartBytesMax = 1_000, SmallKeys = 10_000;

    private static readonly string Value = new('v', 10_000);

    [Theory]
    [InlineData("KEYS *", Keys)]
    [InlineData("KEYS hash:*", KeysPerKind)]
    [InlineData("SCAN 0 COUNT 10000", Keys)]
    [InlineData("SCAN 0 COUNT 10000 TYPE string", 3 * KeysPerKind)]
    [InlineData("SCAN 0 COUNT 10000 MATCH *:7 TYPE list", 1)]
    [InlineData("RANDOMKEY", 1)]
    public void A_quorum_reads_no_values(string scan, int found)
    {
        LoopCluster cluster = OpenCold(nodes: 3);
        long before = BytesRead(cluster);

        KeysIn(cluster.Pipeline(0, scan)).Length.ShouldBe(found);

        (BytesRead(cluster) - before).ShouldBeInRange(1, 2 * (scan == "RANDOMKEY" ? 40 : Keys) * StartBytesMax);
    }

    [Theory]
    [InlineData(1, ClusterLevel.Newest, "KEYS [phl]*", 3 * KeysPerKind)]
    [InlineData(1, ClusterLevel.Newest, "SCAN 0 COUNT 10000 MATCH none:* TYPE hash", 0)]
    [InlineData(3, ClusterLevel.Feeds, "KEYS *", Keys)]
    public void One_replica_and_an_older_cluster_read_less_too(int nodes, byte level, string scan, int found)
    {
        LoopCluster cluster = OpenCold(nodes, level);
        long before = BytesRead(cluster);

        KeysIn(cluster.Pipeline(0, scan)).Length.ShouldBe(found);

        long peerBytes = nodes == 1 ? 0 : Keys * (Value.Length + 5_000); // an older peer reads entire records
        (BytesRead(cluster) - before).ShouldBeInRange(1, (Keys * StartBytesMax) + peerBytes);
    }

    [Fact]
    public void A_stale_replica_on_disk_neither_revives_nor_hides_keys()
    {
        LoopCluster cluster = OpenCold(nodes: 3);
        cluster.Cut(0, 2);
        cluster.Cut(1, 2);
        cluster.Pipeline(0, "SET plain:1 v PX 1").ShouldBe("+OK");
        cluster.Pipeline(0, "SET plain:1new v").ShouldBe("+OK");
        cluster.Elapse(40);
        foreach (int node in (int[])[0, 1])
        {
            cluster.DropFrames(node, 2);
            cluster.Heal(node, 2);
        }
        cluster.Kill(1);

        KeysIn(cluster.Pipeline(2, "KEYS plain:1*")).ShouldBe(
            [.. Enumerable.Range(10, 10).Select(static number => $"plain:{number}"), "plain:1new"], ignoreOrder: true);
    }

    /// <summary>The position is relative to the key, which follows the version and precedes the row's flags.</summary>
    [Theory]
    [InlineData(3, 0, 0x01)] // the name
    [InlineData(3, 6, 0x03)] // the type
    [InlineData(3, 11, 0x01)] // the expiry time
    [InlineData(3, -4, 0x01)] // the version
    [InlineData(1, 0, 0x01)]
    [InlineData(1, 6, 0x03)]
    [InlineData(1, 11, 0x01)]
    public void A_corrupt_start_is_detected(int nodes, int position, byte bits)
    {
        LoopCluster cluster = OpenCold(nodes);
        Corrupt(cluster[0].Disks[0], "ttl:13", position, bits);

        string reply = cluster.Pipeline(0, "SCAN 0 COUNT 10000 MATCH ttl:* TYPE string");

        if (nodes == 1)
            reply.ShouldStartWith("-DAMAGED");
        else
            KeysIn(reply).ShouldBe(Enumerable.Range(0, KeysPerKind).Select(static n => $"ttl:{n}"), ignoreOrder: true);
        cluster.ShardOf(0).Store.LastDamage.ShouldNotBeNull();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_rare_pattern_does_not_read_every_key(int nodes)
    {
        LoopCluster cluster = OpenWithSmallKeys(nodes);
        long before = Reads(cluster);

        AssertSmallKeysAreFound(cluster);

        (Reads(cluster) - before).ShouldBeInRange(1, SmallKeys / 5);
    }

    [Fact]
    public void A_postponed_search_is_made_by_a_later_read()
    {
        LoopCluster cluster = OpenWithSmallKeys(nodes: 1);
        long before = Reads(cluster);
        int searches = 0;
        cluster[0].HeldReads = new();

        cluster[0].Call("KEYS", "small:123*").ShouldBeEmpty();
        while (cluster[0].HeldReads!.TryDequeue(out (int Shard, ColdRead Read) held))
        {
            if (held.Read.HasSearch && ++searches <= 3)
                held.Read.PostponeSearch();
            cluster[0].Read(held.Shard, held.Read);
        }

        KeysIn(cluster[0].TakeOutput()).ShouldBe(SmallKeysOf("small:123"), ignoreOrder: true);
        (Reads(cluster) - before).ShouldBeInRange(1, SmallKeys / 5);
    }

    [Fact]
    public void A_repeated_pattern_sees_later_writes_and_deletes()
    {
        LoopCluster cluster = OpenWithSmallKeys(nodes: 3);
        AssertSmallKeysAreFound(cluster);

        cluster.Pipeline(0, "DEL small:1234").ShouldBe(":1");
        cluster.Pipeline(0, "SET small:123new v").ShouldBe("+OK");
        PushToDisk(cluster);

        KeysIn(cluster.Pipeline(0, "KEYS small:123*")).ShouldBe(
            SmallKeysOf("small:123").Except(["small:1234"]).Append("small:123new"), ignoreOrder: true);
        KeysIn(cluster.Pipeline(0, "KEYS small:321*")).ShouldBe(SmallKeysOf("small:321"), ignoreOrder: true);
    }

    [Theory]
    [InlineData("corrupt")]
    [InlineData("unreadable")]
    [InlineData("deleted")]
    public void A_bad_hint_file_hides_no_keys(string fault)
    {
        LoopCluster cluster = OpenWithSmallKeys(nodes: 1);
        CrashableDisk disk = cluster[0].Disks[0];
        DiskFileInfo[] hints = [.. disk.List().Where(static file => file.Name.StartsWith("hint"))];
        hints.ShouldNotBeEmpty();
        foreach (DiskFileInfo hint in hints)
        {
            if (fault == "corrupt")
                Corrupt(disk, "small:1234", position: 0, bits: 1, hint.Name);
            else if (fault == "unreadable")
                disk.FailReads(hint.Name, hint.Length - 1, 1);
            else
                disk.Delete(hint.Name);
        }

        AssertSmallKeysAreFound(cluster);
    }

    private static void AssertSmallKeysAreFound(LoopCluster cluster)
    {
        for (int repetition = 0; repetition < 2; repetition++)
            KeysIn(cluster.Pipeline(0, "KEYS small:123*")).ShouldBe(SmallKeysOf("small:123"), ignoreOrder: true);
    }

    private static IEnumerable<string> SmallKeysOf(string prefix) =>
        Enumerable.Range(0, SmallKeys).Select(static number => $"small:{number}").Where(key => key.StartsWith(prefix));

    private static LoopCluster OpenWithSmallKeys(int nodes)
    {
        LoopCluster cluster = ExpiringCluster.Open(nodes, mode: StorageMode.Log);
        cluster.Repeat("SET small:# v", SmallKeys);
        for (int node = 0; node < nodes; node++)
            cluster.MakeCold(node, new SeededRandom(1), missChance: 1);
        PushToDisk(cluster);
        return cluster;
    }

    private static long Reads(LoopCluster cluster) => cluster.Nodes().Sum(static node => node.Disks[0].Calls.Reads);

    private static LoopCluster OpenCold(int nodes, byte level = ClusterLevel.Newest)
    {
        LoopCluster cluster = ExpiringCluster.Open(nodes, mode: StorageMode.Log, levelMax: level);
        string[] writes =
        [
            $"SET plain:# {Value}", $"SET ttl:# {Value} EX 9000", $"SET expire:# {Value}", "EXPIRE expire:# 9000",
            $"HSET hash:# f {Value}", "HSET hash:# g 1", $"RPUSH list:#{new string('k', 400)}:# {Value}",
        ];
        for (int number = 0; number < KeysPerKind; number++)
            Array.ForEach(writes, write => cluster.Repeat(write, count: 1, from: number));
        for (int node = 0; node < nodes; node++)
            cluster.MakeCold(node, new SeededRandom(1), missChance: 1);
        PushToDisk(cluster);
        return cluster;
    }

    private static void PushToDisk(LoopCluster cluster)
    {
        cluster.Elapse(2_000);
        cluster.Pipeline(0, "SELECT 1");
        for (int number = 0; number < 100; number++)
            cluster.Repeat($"SET filler:# {Value}", count: 1, from: number);
        cluster.Pipeline(0, "SELECT 0");
        cluster.Elapse(2_000);
    }

    private static long BytesRead(LoopCluster cluster) =>
        cluster.Nodes().Sum(static node => node.Disks[0].Calls.BytesRead);

    private static string[] KeysIn(string reply) => [.. reply.Split(' ').Where(static word => word.Contains(':'))];

    private static void Corrupt(CrashableDisk disk, string key, int position, byte bits, string files = "segment")
    {
        foreach (DiskFileInfo info in disk.List().Where(file => file.Name.StartsWith(files)))
        {
            using IDiskFile file = disk.Open(info.Name);
            byte[] bytes = new byte[info.Length];
            file.Read(0, bytes).ShouldBe(DiskOutcome.Done);
            if (bytes.AsSpan().IndexOf(Encoding.ASCII.GetBytes(key)) is >= 0 and int at)
                file.Write(at + position, [(byte)(bytes[at + position] ^ bits)]).ShouldBe(DiskOutcome.Done);
        }
    }
}
