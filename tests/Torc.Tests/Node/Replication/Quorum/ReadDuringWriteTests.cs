namespace Torc.Tests.Node.Replication.Quorum;

/// <summary>A key is written after a quorum read has taken the local row, and before a peer answers it.</summary>
public sealed class ReadDuringWriteTests
{
    private const int Reader = 1;

    private readonly LoopCluster _cluster = new(3);

    // The read may ask either peer, so each takes both roles.
    [Theory]
    [InlineData(0, 2)]
    [InlineData(2, 0)]
    public void A_read_does_not_return_a_SET_that_lost_to_an_acknowledged_one(int first, int second)
    {
        _cluster[Reader].Send("GET", "key").ShouldBeEmpty();
        // These writes also move the first writer's clock ahead of the second's.
        for (int write = 0; write < 3; write++)
        {
            _cluster[first].Send("SET", "key", "won").ShouldBeEmpty();
            Exchange(first);
            _cluster[first].TakeOutput().ShouldBe("+OK");
        }
        _cluster[second].Send("SET", "key", "lost").ShouldBeEmpty();
        _cluster.DropFrames(second, Reader);
        _cluster.DropFrames(second, first);

        Exchange(second);
        Exchange(first);

        _cluster[Reader].TakeOutput().ShouldBe("$3 won");
    }

    [Fact]
    public void A_read_takes_one_round_trip_if_the_newer_row_has_arrived_in_the_meantime()
    {
        _cluster[Reader].Send("GET", "key").ShouldBeEmpty();
        _cluster[0].Send("SET", "key", "new").ShouldBeEmpty();
        DeliverAll(0, 2);

        foreach (int peer in (int[])[0, 2])
        {
            DeliverAll(Reader, peer);
            DeliverAll(peer, Reader);
        }

        _cluster[Reader].TakeOutput().ShouldBe("$3 new");
    }

    private void Exchange(int peer)
    {
        while (_cluster.Deliver(Reader, peer) || _cluster.Deliver(peer, Reader))
        {
        }
    }

    private void DeliverAll(int from, int to)
    {
        while (_cluster.Deliver(from, to))
        {
        }
    }
}
