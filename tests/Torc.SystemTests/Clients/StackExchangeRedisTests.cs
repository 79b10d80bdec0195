using System.Net;
using StackExchange.Redis;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Clients;

/// <summary>StackExchange.Redis in this process: with one node as its endpoint, and with all three.</summary>
[Collection(SharedClusterTests.Name)]
public sealed class StackExchangeRedisTests(SharedCluster shared)
{
    [SystemTheory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void Strings_and_expiry_work_through_one_node(int node)
    {
        using ConnectionMultiplexer connection = Connect(shared.Cluster[node]);
        IDatabase database = connection.GetDatabase();
        RedisKey key = $"{{se:{node}}}"; // A cluster client deletes many keys at once only when they share a slot.

        database.StringSet(key, "one", TimeSpan.FromMinutes(1)).ShouldBeTrue();
        database.StringSet(key, "two", when: When.NotExists).ShouldBeFalse();
        database.StringAppend(key, "!").ShouldBe(4);
        ((string?)database.StringGet(key)).ShouldBe("one!");
        database.KeyTimeToLive(key)!.Value.TotalSeconds.ShouldBeInRange(50, 60);
        database.KeyPersist(key).ShouldBeTrue();
        database.KeyTimeToLive(key).ShouldBeNull();
        database.StringIncrement($"{key}:count", 5).ShouldBe(5);
        database.KeyDelete([key, $"{key}:count"]).ShouldBe(2);
        database.StringGet(key).IsNull.ShouldBeTrue();
    }

    [SystemFact]
    public void A_lock_is_extended_and_released_with_the_conditional_commands_of_Redis_8()
    {
        using ConnectionMultiplexer connection = Connect(shared.Cluster[0]);
        IDatabase database = connection.GetDatabase();
        connection.GetServers()[0].Features.DeleteWithValueCheck.ShouldBeTrue();

        database.LockTake("se:lock", "mine", TimeSpan.FromMinutes(1)).ShouldBeTrue();
        database.LockExtend("se:lock", "other", TimeSpan.FromHours(9)).ShouldBeFalse();
        database.LockExtend("se:lock", "mine", TimeSpan.FromHours(1)).ShouldBeTrue();
        database.KeyTimeToLive("se:lock")!.Value.TotalMinutes.ShouldBeInRange(50, 60);
        database.LockRelease("se:lock", "other").ShouldBeFalse();
        database.LockRelease("se:lock", "mine").ShouldBeTrue();
        database.KeyExists("se:lock").ShouldBeFalse();
    }

    [SystemFact]
    public void Many_calls_in_flight_over_all_nodes_get_their_own_replies()
    {
        const int keys = 2_000;
        using ConnectionMultiplexer connection = Connect(shared.Cluster.Nodes);
        IDatabase database = connection.GetDatabase();

        Task<bool>[] writes = [.. Enumerable.Range(0, keys).Select(key => database.StringSetAsync($"se:many:{key}", key))];
        Task.WaitAll(writes);
        Task<RedisValue>[] reads = [.. Enumerable.Range(0, keys).Select(key => database.StringGetAsync($"se:many:{key}"))];
        Task.WaitAll(reads);

        reads.Select(static read => (int)read.Result).ShouldBe(Enumerable.Range(0, keys));
    }

    [SystemFact]
    public void Consumers_of_a_stream_share_its_entries_through_all_nodes()
    {
        const int entries = 12;
        RedisKey key = "se:stream";
        ConnectionMultiplexer[] connections = [.. shared.Cluster.Nodes.Select(static node => Connect(node))];
        IDatabase[] databases = [.. connections.Select(static connection => connection.GetDatabase())];
        IDatabase one = databases[0];

        one.StreamCreateConsumerGroup(key, "workers", StreamPosition.Beginning).ShouldBeTrue();
        RedisValue[] ids = [.. Enumerable.Range(0, entries).Select(number => databases[number % databases.Length].StreamAdd(key, "number", number))];
        StreamEntry[][] delivered = [.. databases.Select((database, consumer) =>
            database.StreamReadGroup(key, "workers", $"c{consumer}", StreamPosition.NewMessages, count: 3))];
        delivered.SelectMany(static entry => entry).Select(static entry => entry.Id).ShouldBe(ids[..9]);
        one.StreamAcknowledge(key, "workers", [.. delivered[0].Select(static entry => entry.Id)]).ShouldBe(3);

        StreamPendingInfo pending = one.StreamPending(key, "workers");
        (pending.PendingMessageCount, pending.LowestPendingMessageId, pending.Consumers.Length).ShouldBe((6, ids[3], 2));
        one.StreamPendingMessages(key, "workers", 10, "c1")
            .Select(static message => (message.MessageId, message.DeliveryCount))
            .ShouldBe(ids[3..6].Select(static id => (id, 1)));
        StreamAutoClaimResult claimed = one.StreamAutoClaim(key, "workers", "c0", 0, "0-0", count: 4);
        (claimed.NextStartId, claimed.DeletedIds.Length).ShouldBe((ids[7], 0));
        claimed.ClaimedEntries.Select(static entry => (int)entry["number"]).ShouldBe([3, 4, 5, 6]);

        StreamInfo stream = one.StreamInfo(key);
        (stream.Length, stream.LastGeneratedId, stream.ConsumerGroupCount, stream.FirstEntry.Id).ShouldBe((entries, ids[^1], 1, ids[0]));
        StreamGroupInfo group = one.StreamGroupInfo(key).ShouldHaveSingleItem();
        (group.Name, group.ConsumerCount, group.PendingMessageCount, group.EntriesRead, group.Lag).ShouldBe(("workers", 3, 6, 9, 3));
        one.StreamConsumerInfo(key, "workers").Select(static consumer => (consumer.Name, consumer.PendingMessageCount))
            .ShouldBe([("c0", 4), ("c1", 0), ("c2", 2)]);
        one.StreamTrim(key, 2).ShouldBe(10);
        one.KeyDelete(key).ShouldBeTrue();
        Array.ForEach(connections, static connection => connection.Dispose());
    }

    private static ConnectionMultiplexer Connect(params TorcNode[] nodes)
    {
        var options = new ConfigurationOptions { SyncTimeout = 20_000, ConnectTimeout = 10_000, AbortOnConnectFail = true };
        foreach (TorcNode node in nodes)
            options.EndPoints.Add(IPAddress.Loopback, node.Port);
        return ConnectionMultiplexer.Connect(options);
    }
}
