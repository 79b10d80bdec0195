using Torc.Tests.Node;

namespace Torc.Tests.Commands;

/// <summary>
/// Tests WAITAOF, which counts the replicas that are guaranteed to have a connection's writes on disk. The count
/// depends on the durability setting and the write consistency level.
/// </summary>
public sealed class WaitTests
{
    [Theory]
    [InlineData("log", "always", "QUORUM", "*2 :1 :1")]
    [InlineData("log", "always", "ALL", "*2 :1 :2")]
    [InlineData("log", "always", "ONE", "*2 :1 :0")]
    [InlineData("log", "everysec", "ALL", "*2 :0 :0")]
    [InlineData("log", "os", "ALL", "*2 :0 :0")]
    [InlineData("memory", "always", "ALL", "-ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.")]
    public void WAITAOF_counts_only_replicas_that_are_guaranteed_to_have_synced(string storage, string durability, string level, string reply)
    {
        var host = new TestHost();
        var cluster = new LoopCluster(3, nodeHost: new TestHost { Storage = host.Storage with { Mode = storage, Durability = durability } });
        cluster[0].CallPipelined($"TORC.CONSISTENCY WRITE {level}", "SET k v", "WAITAOF 1 2 0").ShouldBe("+OK +OK " + reply);
    }
}
