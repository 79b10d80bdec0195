using Torc.Core.Maps;
using Torc.Core.Topology;
using Torc.Services.Health;

namespace Torc.Tests.Services.Health;

public sealed class WorkLogTests
{
    private readonly WorkLog _log = new();
    private readonly List<Work> _ended = [];

    public WorkLogTests() => _log.Ended += _ended.Add;

    [Fact]
    public void Progress_of_a_topology_change_is_relative_to_its_initial_partition_moves()
    {
        ClusterMap map = VerdictTests.Map(4);
        _log.ObserveMap(map, 1);
        _log.All.ShouldBeEmpty();

        map = ChangePlanner.Plan(map, new ChangeRequest.Leave([3])).FirstMap!;
        int[] moving = [.. Enumerable.Range(0, map.PartitionCount).Where(partition => map.MoveOf(partition) is not null)];
        _log.ObserveMap(map, 10);
        _log.ObserveMap(map = ChangeSteps.Complete(ChangeSteps.Begin(map, moving), moving[..5]), 20);
        _log.All.ShouldBe([new Work(Work.Change, "Leave of node 3", 10) { Total = moving.Length, Done = 5 }]);

        _log.ObserveMap(ChangeSteps.Finish(ChangeSteps.Complete(map, moving[5..])), 30);
        _ended.ShouldBe([new Work(Work.Change, "Leave of node 3", 10) { Total = moving.Length, Done = moving.Length, EndedMs = 30 }]);
        _log.All.ShouldBe(_ended);
    }

    [Fact]
    public void Catching_up_counts_the_rows_received_since_it_started()
    {
        _log.ObserveRepairs(new RepairObservation { Rows = 100 }, false, 1);
        _log.ObserveRepairs(new RepairObservation { Rows = 110, CatchingUp = 8 }, false, 2);
        _log.ObserveRepairs(new RepairObservation { Rows = 150, CatchingUp = 2 }, false, 3);
        _log.All.ShouldBe([new Work(Work.CatchUp, "Catching up", 2) { Total = 8, Done = 6, Rows = 50 }]);
    }

    [Fact]
    public void Repairs_that_finish_between_samples_are_logged_and_only_the_newest_are_kept()
    {
        for (int repair = 1; repair <= 20; repair++)
            _log.ObserveRepairs(new RepairObservation(false, 4, 4, 1, repair, 0), hasRequestEnded: true, repair);
        _log.ObserveRepairs(new RepairObservation(false, 4, 4, 1, 20, 0), hasRequestEnded: false, 21);
        (_ended.Count, _log.All.Count).ShouldBe((20, WorkLog.EndedMax));
        _log.All[0].ShouldBe(new Work(Work.Repair, "Repair", 20) { Total = 4, Done = 4, Skipped = 1, Rows = 1, EndedMs = 20 });
    }
}
