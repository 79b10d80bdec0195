using Torc.Simulator.Checkers;

namespace Torc.Tests.Simulator.Checkers;

public class DataLossLogTests
{
    [Fact]
    public void Finds_the_first_time_at_which_a_given_number_of_nodes_have_lost_data_at_once()
    {
        var losses = new DataLossLog();
        losses.Lost(1, 10);
        losses.Recovered(1, 20);
        losses.Lost(2, 30);
        losses.Lost(1, 40);

        losses.FirstSimultaneousLoss(1, 0).ShouldBe(10);
        losses.FirstSimultaneousLoss(1, 11).ShouldBe(30);
        losses.FirstSimultaneousLoss(2, 0).ShouldBe(40);
        losses.FirstSimultaneousLoss(3, 0).ShouldBe(long.MaxValue);
    }

    [Fact]
    public void Losses_before_the_given_start_time_are_skipped()
    {
        var losses = new DataLossLog();
        losses.Lost(1, 10);
        losses.Lost(2, 10);

        losses.FirstSimultaneousLoss(2, 11).ShouldBe(long.MaxValue);
        losses.Lost(2, 30);
        losses.FirstSimultaneousLoss(2, 11).ShouldBe(30);
    }
}
