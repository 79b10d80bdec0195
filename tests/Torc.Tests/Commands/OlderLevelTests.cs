using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Tests.Node;

namespace Torc.Tests.Commands;

/// <summary>
/// Tests that the commands of Torc's first release keep working while a cluster is still at that release's cluster
/// level (feature version).
/// </summary>
public sealed class OlderLevelTests
{
    private const byte FirstReleaseLevel = 3;

    /// <summary>The commands and subcommands of the first release (commit c23edd0).</summary>
    private const string FirstReleaseCommands = """
        append asking auth client client|getname client|getredir client|help client|id client|info client|kill
        client|list client|no-evict client|no-touch client|reply client|setinfo client|setname client|tracking
        client|trackinginfo client|unblock cluster cluster|countkeysinslot cluster|getkeysinslot cluster|help
        cluster|info cluster|keyslot cluster|myid cluster|myshardid cluster|nodes cluster|shards cluster|slots command
        command|count command|docs command|getkeys command|getkeysandflags command|help command|info command|list
        config config|get config|help config|resetstat config|set copy dbsize decr decrby del echo exists expire
        expireat expiretime flushall flushdb get getdel getex getrange getset hello incr incrby incrbyfloat info keys
        lcs lolwut mget mset msetnx object object|encoding object|freq object|help object|idletime object|refcount
        persist pexpire pexpireat pexpiretime ping psetex pttl quit randomkey readonly readwrite rename renamenx reset
        scan select set setex setnx setrange strlen substr time torc.cluster torc.cluster|cancel torc.cluster|copies
        torc.cluster|help torc.cluster|join torc.cluster|keyspace torc.cluster|leave torc.cluster|plan
        torc.cluster|recover-voters torc.cluster|remove torc.cluster|replace torc.cluster|request torc.cluster|status
        torc.cluster|weight torc.consistency torc.repair torc.repair|help torc.repair|roots torc.repair|start
        torc.repair|status touch ttl type unlink
        """;

    [Fact]
    public void No_command_of_the_first_release_needs_a_later_level()
    {
        CommandTable table = new LoopCluster(1).Commands;
        foreach (string name in FirstReleaseCommands.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries))
            table.Public.Single(spec => spec.Name == name).MinClusterLevel.ShouldBeLessThanOrEqualTo(FirstReleaseLevel, name);
    }

    [Theory]
    [InlineData(ClusterLevel.Oldest)]
    [InlineData(FirstReleaseLevel)]
    [InlineData(ClusterLevel.PubSub - 1)]
    public void Tracking_can_be_turned_off_but_not_on(byte level)
    {
        LoopNode node = new LoopCluster(3, levelMax: level)[0];
        node.Call("CLIENT", "TRACKING", "OFF").ShouldBe("+OK");
        node.Call("CLIENT", "TRACKING", "ON").ShouldStartWith(
            $"-ERR CLIENT TRACKING ON requires cluster level 5, but the cluster is at level {level};");
        node.Call("CLIENT", "GETREDIR").ShouldBe(":-1");
    }
}
