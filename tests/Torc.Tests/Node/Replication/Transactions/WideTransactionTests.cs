using Torc.Node;

namespace Torc.Tests.Node.Replication.Transactions;

public sealed class WideTransactionTests
{
    /// <summary>
    /// With CLIENT TRACKING, a transaction always holds (locks) its keys instead of running optimistically.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_transaction_can_hold_more_keys_than_the_limit_of_operations_per_shard(int nodes)
    {
        var cluster = new LoopCluster(nodes, shards: 1, options: new NodeOptions { OperationsMax = 100 });
        LoopNode client = cluster[0];
        string[] keys = [.. Enumerable.Range(0, 150 * nodes).Select(static key => $"k{key}")];
        Array.ForEach(keys, key => client.Call("SET", key, "v").ShouldBe("+OK"));
        client.CallPipelined("HELLO 3", "CLIENT TRACKING ON").ShouldEndWith("+OK");

        client.CallAndWait(["DEL", .. keys]).ShouldBe($":{keys.Length}");

        client.CallAndWait("INCR", keys[0]).ShouldBe(":1");
    }
}
