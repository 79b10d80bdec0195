namespace Torc.Tests.Commands.Indexes;

/// <summary>Tests the setting search-flush-drops-indexes, which is enabled only on node 1.</summary>
public sealed class FlushTests
{
    private readonly IndexedCluster _cluster = new(3);

    public FlushTests()
    {
        _cluster.Fill(4);
        _cluster.Ask(0, IndexedCluster.Create).ShouldBe("+OK");
        _cluster.Ask(0, "FT.ALIASADD alias i").ShouldBe("+OK");
        _cluster.Configure(1, options => options with { FlushDropsIndexes = true });
    }

    [Theory]
    [InlineData("FLUSHDB", "+OK")]
    [InlineData("SELECT 1|FLUSHALL", "+OK")]
    [InlineData("MULTI|FLUSHDB|DBSIZE|EXEC", "*2 +OK :0")]
    [InlineData("EVAL return(redis.call('FLUSHDB')) 0", "+OK")]
    public void A_flush_drops_the_indexes_and_the_keys(string commands, string lastReply)
    {
        commands.Split('|').Select(command => _cluster.Ask(1, command)).ToArray()[^1].ShouldBe(lastReply);

        _cluster.Ask(2, "DBSIZE").ShouldBe(":0");
        _cluster.Count(2, index: "alias").ShouldStartWith("-No such index");
        _cluster.Ask(2, IndexedCluster.Create).ShouldBe("+OK");
    }

    [Fact]
    public void The_indexes_stay_by_default_and_when_another_database_is_flushed()
    {
        _cluster.Ask(1, "SELECT 1").ShouldBe("+OK");
        _cluster.Ask(1, "FLUSHDB").ShouldBe("+OK");
        _cluster.Count(2).ShouldBe("4");
        _cluster.Ask(0, "FLUSHDB").ShouldBe("+OK");
        _cluster.Count(2).ShouldBe("0");
    }

    [Fact]
    public void A_user_who_may_not_drop_an_index_deletes_nothing()
    {
        _cluster.Ask(0, "ACL SETUSER ada on >secret ~mine:* +@all").ShouldBe("+OK");
        _cluster.Ask(1, "AUTH ada secret").ShouldBe("+OK");

        _cluster.Ask(1, "FLUSHDB").ShouldStartWith("-NOPERM");

        _cluster.Count(2).ShouldBe("4");
    }
}
