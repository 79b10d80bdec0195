using Torc.Commands.Restore.Reading;
using Torc.Storage;
using Torc.Tests.Node;

namespace Torc.Tests.Commands.Restore;

/// <summary>Backups that are taken while a transaction on several partitions commits.</summary>
public sealed class SavedCommitsTests
{
    private const string Before = "a=0 b=0 c=0 d=0 e=0 f=0", After = "a=1 b=1 c=1 d=1 e=1 f=1";

    [Theory]
    [InlineData(3, 1)]
    [InlineData(3, 2)]
    [InlineData(5, 1)]
    [InlineData(5, 2)]
    public void A_backup_after_any_message_has_all_of_a_transaction_or_none(int nodes, int shards)
    {
        LoopCluster cluster = Cluster(nodes, shards);
        List<string> restored = [];

        string reply = cluster[0].Send(MSet(After));
        foreach (LogBackup[] logs in BackupsAfterEachMessage(cluster, nodes))
        {
            restored.Add(cluster.Strings(logs));
            reply += cluster[0].TakeOutput();
            if (reply.Length > 0)
                restored[^1].ShouldBe(After);
        }

        reply.ShouldBe("+OK");
        restored.Distinct().ShouldBe([Before, After]);
    }

    [Fact]
    public void An_acknowledged_transaction_is_restored_although_later_logs_have_reused_its_commit_record()
    {
        LoopCluster cluster = Cluster(nodes: 5, shards: 1, replicas: 1);
        cluster[0].Send(MSet(After));
        LogBackup[] logs = BackupsAfterEachMessage(cluster, 5).First(_ => cluster[0].TakeOutput() == "+OK");
        ushort commitPartition;
        using (SavedCluster saved = cluster.Open(logs))
            commitPartition = saved.Logs.SelectMany(static log => log.PreparedBatches).First().Batch.RecordPartition;
        string tag = "abcdef".Select(static key => $"{key}").First(key => cluster[0].PartitionOf(key) == commitPartition);
        int node = cluster[0].ReplicasOf(tag)[0];
        cluster.Elapse(200);
        cluster.Do("SELECT 1", string.Join(' ', MSet(Before)));
        cluster.Elapse(200);

        logs[node] = cluster.BackUpLog(node);

        cluster.Strings(logs).ShouldBe(After);
    }

    private static LoopCluster Cluster(int nodes, int shards, int replicas = 3)
    {
        var storage = new StorageOptions { SegmentBytes = 1 << 17, ResidentBytesMax = 1 << 22 };
        var cluster = new LoopCluster(nodes, shards: shards, storage: storage, replicas: replicas);
        cluster.Do(string.Join(' ', MSet(Before)));
        cluster.Elapse(200);
        return cluster;
    }

    private static string[] MSet(string values) => ["MSET", .. values.Split(' ', '=')];

    private static IEnumerable<LogBackup[]> BackupsAfterEachMessage(LoopCluster cluster, int nodes)
    {
        IEnumerable<int> all = Enumerable.Range(0, nodes), shards = Enumerable.Range(0, cluster.ShardCount);
        do
        {
            yield return [.. all.SelectMany(node => shards.Select(shard => cluster.BackUpLog(node, shard)))];
        }
        while (all.Any(from => all.Any(to => cluster.Deliver(from, to))));
    }
}
