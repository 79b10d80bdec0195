using Torc.Storage;

namespace Torc.Tests.Node.Clients.Transactions;

public sealed class LongKeyNameTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_transaction_that_writes_a_key_whose_name_is_too_long_changes_nothing(int nodes)
    {
        var storage = new StorageOptions { Mode = StorageMode.Memory };
        LoopNode node = new LoopCluster(nodes, shards: 1, storage: storage)[0];
        string key = new('k', StorageOptions.KeyBytesMax + 1);
        node.CallAndWait("SET", "a", "old").ShouldBe("+OK");

        node.CallAndWait("RENAME", "a", key).ShouldContain("a key name can have 16777215 bytes");
        node.CallAndWait("MSET", "a", "new", key, "v").ShouldContain("a key name can have 16777215 bytes");

        node.CallAndWait("GET", "a").ShouldBe("$3 old");
    }
}
