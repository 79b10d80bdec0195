using System.Text;

namespace Torc.Tests.Node.Replication.Quorum;

/// <summary>A key is written after a quorum read has taken the local row, and before a peer answers it.</summary>
public sealed class ReadDuringWriteTests
{
    private const int Reader = 1;

    private LoopCluster _cluster = new(3);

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

    // The second writer's first SET loses. Its next SET wins, but has reached only two of the five replicas.
    [Fact]
    public void With_five_replicas_a_lost_SET_is_not_returned_because_its_node_has_sent_a_newer_one()
    {
        int[] peers = [0, 2, 3, 4];
        foreach (int second in peers)
        {
            foreach (int witness in peers.Except([second]))
            {
                int[] others = [.. peers.Except([second, witness])];
                ReadDuringTwoSets(others[0], others[1], second, witness).ShouldBeOneOf("$3 won", "$4 next");
            }
        }
    }

    [Fact]
    public void With_five_replicas_a_read_of_a_key_that_one_node_keeps_setting_does_not_restart()
    {
        const int Writer = 0;
        const int RoundTrips = 4; // digests, two fetches and the repair
        _cluster = new LoopCluster(5, replicas: 5);
        _cluster[Reader].Send("GET", "key").ShouldBeEmpty();
        for (int hop = 0; hop < 2 * RoundTrips; hop++)
        {
            _cluster[Writer].ReceiveFrom(_cluster[Writer].Connect(), Encoding.ASCII.GetBytes($"SET key {hop}\r\n"));
            for (int node = 1; node < 5; node++)
                DeliverAll(Writer, node);
            _cluster.Hop();
        }

        _cluster[Reader].TakeOutput().ShouldStartWith("$1 ");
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

    private string ReadDuringTwoSets(int first, int helper, int second, int witness)
    {
        _cluster = new LoopCluster(5, replicas: 5);
        _cluster[Reader].Send("GET", "key").ShouldBeEmpty();
        _cluster[first].ClockErrorMs = 1;
        _cluster[first].Send("SET", "key", "won").ShouldBeEmpty();
        DeliverAll(first, helper);
        DeliverAll(helper, first);
        Exchange(first);
        _cluster[first].TakeOutput().ShouldBe("+OK");

        _cluster[second].Send("SET", "key", "lost").ShouldBeEmpty();
        _cluster.DropFrames(second, Reader);
        DeliverAll(second, witness);
        DeliverAll(Reader, second);
        _cluster[second].ClockErrorMs = 2;
        _cluster[second].ReceiveFromOther("SET key next\r\n"u8);
        DeliverAll(second, Reader);
        Exchange(witness);

        _cluster.Run();
        _cluster.Elapse(100);
        return _cluster[Reader].TakeOutput();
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
