using System.Net.Sockets;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults;

/// <summary>
/// Truncates or overwrites the tail of a replica's newest segment while the node is down. Recovery must not mistake
/// this for an ordinary crash, or a quorum of this replica and one that missed the writes would return nil for
/// acknowledged writes.
/// </summary>
public sealed class LostTailTests
{
    [SystemTheory]
    [InlineData(true, true)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [Trait(Nightly.Trait, Nightly.Slow)]
    public void A_replica_that_lost_its_log_tail_forms_no_quorum_with_a_stale_replica(bool stopCleanly, bool truncate)
    {
        using TorcCluster cluster = TorcCluster.Start(3, "--shards=1", "--durability=always");
        new KnownKeys("before", 1_000, 100).Write(cluster[0]);
        Stop(cluster[1], stopCleanly);
        var keys = new KnownKeys("acknowledged", 3_000, 100);
        // Writes may be refused until the other nodes detect that node 1 is down.
        Wait.UntilHolds(() => keys.Write(cluster[0]));
        Stop(cluster[0], stopCleanly);
        Stop(cluster[2], stopCleanly);
        string lost = DestroyTail(cluster[2], truncate);

        cluster[2].Start();
        cluster[1].Start();
        Wait.UntilHolds(() => cluster[2].Process.Errors.ShouldContain($"damaged data in shard 0, {lost} at offset "));
        foreach (int node in new[] { 1, 2 })
            Wait.Until($"node {node} to take commands", () => TakesCommands(cluster[node]), details: () => cluster[node].Process.Errors);
        int refused = 0;
        for (int round = 0; round < 20; round++)
        {
            foreach (int node in new[] { 1, 2 })
            {
                using RespClient client = cluster[node].Connect();
                for (int index = 0; index < keys.Count; index += 97)
                {
                    RespValue reply = client.Call("GET", keys.Key(index));
                    if (RespClient.IsError(reply))
                        refused++;
                    else
                        RespClient.TextOf(reply).ShouldBe(keys.Value(index), $"{keys.Key(index)} through node {node}");
                }
            }
        }
        refused.ShouldBeGreaterThan(0, "one in-sync replica is not a quorum");

        cluster[0].Start();
        cluster.WaitUntilReady();
        Wait.UntilHolds(() => cluster[2].Get("/v1/node").ShouldContain("\"incompletePartitions\": 0"));
        foreach (TorcNode reader in cluster.Nodes)
            keys.Check(reader);
    }

    [SystemFact]
    public void A_single_node_reports_a_lost_tail_and_serves_the_remaining_data()
    {
        using TorcCluster cluster = TorcCluster.Start(1, "--shards=1", "--durability=always");
        var keys = new KnownKeys("alone", 3_000, 100);
        keys.Write(cluster[0]);
        cluster[0].Kill();
        string lost = DestroyTail(cluster[0], truncate: true);
        cluster[0].Restart();
        Wait.UntilHolds(() => cluster[0].Process.Errors.ShouldContain($"damaged data in shard 0, {lost} at offset "));
        using RespClient client = cluster[0].Connect();
        client.Text("GET", keys.Key(0)).ShouldBe(keys.Value(0));
        client.Text("GET", keys.Key(keys.Count - 1)).ShouldBeNull();
        client.Text("SET", keys.Key(keys.Count - 1), "again").ShouldBe("OK");
    }

    /// <summary>
    /// Whether the node answers PING. Readiness cannot be used here, because one of the two running replicas is not in
    /// sync.
    /// </summary>
    private static bool TakesCommands(TorcNode node)
    {
        try
        {
            using RespClient client = node.Connect();
            return client.Text("PING") == "PONG";
        }
        catch (Exception error) when (error is SocketException or IOException)
        {
            return false;
        }
    }

    private static void Stop(TorcNode node, bool cleanly)
    {
        if (cleanly)
            node.StopCleanly();
        else
            node.Kill();
    }

    /// <summary>
    /// Truncates or zeroes the second half of the newest nonempty segment, and returns the file's name.
    /// </summary>
    private static string DestroyTail(TorcNode node, bool truncate)
    {
        const int headerBytes = 64;
        string newest = Directory.GetFiles(Path.Combine(node.Directory, "shard-00"), "segment-*.torc")
            .Order(StringComparer.Ordinal).Last(static file => UsedBytes(file) > headerBytes);
        int used = UsedBytes(newest);
        using FileStream file = File.OpenWrite(newest);
        if (truncate)
        {
            file.SetLength(used / 2);
        }
        else
        {
            file.Position = used / 2;
            file.Write(new byte[used - used / 2]);
        }
        return Path.GetFileName(newest);
    }

    /// <summary>Returns the file's length without trailing zeros.</summary>
    private static int UsedBytes(string file) => File.ReadAllBytes(file).AsSpan().LastIndexOfAnyExcept((byte)0) + 1;
}
