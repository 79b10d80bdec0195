using System.Diagnostics;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults;

/// <summary>
/// Tests that a replica that has lost data catches up automatically. Clients read at ONE and QUORUM through every node,
/// and must never see a wrong or missing value. In the end, all replicas must have equal Merkle roots.
/// </summary>
public sealed class RepairTests(ITestOutputHelper output)
{
    private const int Keys = 6_000;
    private const int ValueBytes = 500;
    private const int FlippedBits = 10_000;

    [SystemFact]
    public void A_wiped_replica_catches_up_automatically()
    {
        using TorcCluster cluster = TorcCluster.Start(3, "--durability=os");
        var keys = new KnownKeys("wiped", Keys, ValueBytes);
        keys.Write(cluster[0]);
        ClusterMerkleRoots.WaitUntilEqual(cluster);
        using var readers = new Readers(cluster, keys);
        foreach (TorcNode wiped in new[] { cluster[1], cluster[2] })
        {
            wiped.Kill();
            Directory.Delete(wiped.Directory, recursive: true);
            var elapsed = Stopwatch.StartNew();
            wiped.Restart();
            WaitUntilInSync(wiped);
            Figures.Report(output, $"node {wiped.Id} wiped: in sync {elapsed.Elapsed.TotalSeconds:0.0} s "
                + $"after its start, {RepairedRows(wiped)} rows fetched");
            RepairedRows(wiped).ShouldBeGreaterThanOrEqualTo(Keys);
            ClusterMerkleRoots.WaitUntilEqual(cluster);
        }
        readers.Stop();
        readers.Problem.ShouldBeNull();
        readers.ReadCount.ShouldBeGreaterThan(Keys);
    }

    [SystemFact]
    public void A_replica_with_flipped_bits_is_repaired_automatically()
    {
        using TorcCluster cluster = TorcCluster.Start(3, "--segment-bytes=1mb");
        var keys = new KnownKeys("flipped", Keys, ValueBytes);
        keys.Write(cluster[0]);
        ClusterMerkleRoots.WaitUntilEqual(cluster);
        using var readers = new Readers(cluster, keys);
        TorcNode damaged = cluster[1];
        damaged.StopCleanly();
        FlipBits(damaged, new Random(1));
        var elapsed = Stopwatch.StartNew();
        damaged.Restart();
        WaitUntilRepaired(damaged);
        ClusterMerkleRoots.WaitUntilEqual(cluster);
        Figures.Report(output, $"{FlippedBits} bits flipped: in sync {elapsed.Elapsed.TotalSeconds:0.0} s "
            + $"after its start, {RepairedRows(damaged)} rows fetched");
        readers.Stop();
        readers.Problem.ShouldBeNull();
        readers.ReadCount.ShouldBeGreaterThan(Keys);
        CheckWithEachPeerDown(cluster, damaged, keys);
        CheckDamageIsRemoved(damaged, keys);
    }

    /// <summary>
    /// The node keeps running, and its low memory limit makes it read most records from the corrupted files.
    /// </summary>
    [SystemFact]
    [Trait(Nightly.Trait, Nightly.Slow)]
    public void Bits_that_flip_under_a_running_node_are_found_and_repaired()
    {
        using TorcCluster cluster = TorcCluster.Start(3, "--segment-bytes=1mb", "--shards=1", "--resident-bytes-max=4mb");
        var keys = new KnownKeys("running", 2 * Keys, 2 * ValueBytes);
        keys.Write(cluster[0]);
        ClusterMerkleRoots.WaitUntilEqual(cluster);
        TorcNode damaged = cluster[1];
        using var readers = new Readers(cluster, keys);
        FlipBits(damaged, new Random(2));
        WaitUntilRepaired(damaged);
        readers.Stop();
        readers.Problem.ShouldBeNull();
        keys.Check(damaged);
        WaitUntilInSync(damaged);
        ClusterMerkleRoots.WaitUntilEqual(cluster);
        CheckWithEachPeerDown(cluster, damaged, keys);
        CheckDamageIsRemoved(damaged, keys);
    }

    /// <summary>
    /// Checks that every key can be read through the repaired node while each other node is down in turn.
    /// </summary>
    private static void CheckWithEachPeerDown(TorcCluster cluster, TorcNode repaired, KnownKeys keys)
    {
        foreach (TorcNode other in cluster.Nodes.Where(node => node != repaired))
        {
            other.Kill();
            keys.Check(repaired);
            other.Restart();
            WaitUntilInSync(other);
        }
    }

    /// <summary>
    /// Checks that the node gets rid of its damaged log segment files. It has already copied their readable records to
    /// new segments, but deletes a file with unreadable live records only after a restart. A second restart must then
    /// find no damage.
    /// </summary>
    private static void CheckDamageIsRemoved(TorcNode node, KnownKeys keys)
    {
        node.StopCleanly();
        node.Restart();
        WaitUntilInSync(node);
        Wait.UntilHolds(() => node.Get("/metrics").ShouldNotMatch(@"(?m)^torc_segments_damaged(?:\{[^}]*\})? [1-9]"));
        keys.Check(node);
        node.StopCleanly();
        node.Restart();
        WaitUntilInSync(node);
        keys.Check(node);
        node.Process.Errors.ShouldNotContain("damaged data in");
    }

    private static void WaitUntilInSync(TorcNode node) =>
        Wait.UntilHolds(() => node.Get("/v1/node").ShouldContain("\"incompletePartitions\": 0"));

    private static void WaitUntilRepaired(TorcNode node)
    {
        Wait.UntilHolds(() => RepairedRows(node).ShouldBeGreaterThan(0));
        WaitUntilInSync(node);
    }

    private static long RepairedRows(TorcNode node)
    {
        using RespClient client = node.Connect();
        string line = client.Text("INFO", "repair")!.Split("\r\n")
            .Single(static line => line.StartsWith("torc_repair_rows_fetched:", StringComparison.Ordinal));
        return long.Parse(line.Split(':')[1], System.Globalization.CultureInfo.InvariantCulture);
    }

    /// <summary>
    /// Flips random bits in the used part of the node's segment files, but not in their hint (index) files.
    /// </summary>
    private static void FlipBits(TorcNode node, Random random)
    {
        string[] files = Directory.GetFiles(node.Directory, "segment-*.torc", SearchOption.AllDirectories);
        files.ShouldNotBeEmpty();
        (string File, long Used)[] used = [.. files.Select(static file => (file, (long)File.ReadAllBytes(file).AsSpan().LastIndexOfAnyExcept((byte)0) + 1))];
        long total = used.Sum(static file => file.Used);
        foreach ((string file, long bytes) in used.Where(static file => file.Used > 0))
        {
            using FileStream stream = File.Open(file, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
            for (long bit = FlippedBits * bytes / total; bit >= 0; bit--)
            {
                stream.Position = random.NextInt64(bytes);
                int before = stream.ReadByte();
                stream.Position--;
                stream.WriteByte((byte)(before ^ 1 << random.Next(8)));
            }
        }
    }
}
