using Torc.Base;
using Torc.Core.Maps;

namespace Torc.Tests.Node.Clients.Sessions;

/// <summary>
/// Tests the order in which other clients see a connection's pipelined commands on different keys, while messages
/// arrive in random order. Most tests also run with the pipeline order "key", which orders only commands on the same
/// key, to show that their schedules can produce the anomaly.
/// </summary>
public sealed class CrossKeyOrderTests
{
    private const int Rounds = 150;

    public static TheoryData<int, int, PipelineOrder> Clusters(int shardsOfThree) => new()
    {
        { 3, shardsOfThree, PipelineOrder.Bulk },
        { 3, shardsOfThree, PipelineOrder.Key },
        { 5, 2, PipelineOrder.Strict },
        { 5, 2, PipelineOrder.Bulk },
        { 5, 2, PipelineOrder.Key },
    };

    [Theory]
    [MemberData(nameof(Clusters), 1)]
    public void The_next_holder_of_a_lock_sees_the_update_before_the_unlock(int nodes, int shards, PipelineOrder order)
    {
        var race = new Race(nodes, shards, order);
        int stale = Enumerable.Range(0, Rounds).Count(round =>
        {
            // Updating a large hash takes two round trips, so the unlock can overtake it even on the same links.
            string padding = new('x', round % 3 == 0 ? 20_000 : 1);
            race.Prepare($"SET lock{round} first", $"HSET hash{round} n 1 padding {padding}");
            race.Start($"HSET hash{round} n 2", $"DEL lock{round}");
            race.Repeat($"SET lock{round} second NX", until: "+OK");
            return race.Ask($"HGET hash{round} n") != "$1 2";
        });

        (stale > 0).ShouldBe(order == PipelineOrder.Key, $"{stale} stale reads");
    }

    [Theory]
    [MemberData(nameof(Clusters), 2)]
    public void A_worker_finds_the_job_whose_ID_it_has_popped(int nodes, int shards, PipelineOrder order)
    {
        var race = new Race(nodes, shards, order);
        int missing = Enumerable.Range(0, Rounds).Count(round =>
        {
            race.Prepare();
            race.Start($"HSET job{round} data x", $"LPUSH queue{round} 7");
            race.Repeat($"RPOP queue{round}", until: "$1 7");
            return race.Ask($"EXISTS job{round}") != ":1";
        });

        (missing > 0).ShouldBe(order == PipelineOrder.Key, $"{missing} missing jobs");
    }

    [Theory]
    [InlineData(PipelineOrder.Bulk, 7, false)]
    [InlineData(PipelineOrder.Bulk, 8, true)]
    [InlineData(PipelineOrder.Strict, 8, false)]
    public void Only_a_bulk_load_of_eight_or_more_calls_of_one_command_may_be_reordered(PipelineOrder order, int calls, bool overlaps)
    {
        var race = new Race(nodes: 5, shards: 2, order);
        int missing = Enumerable.Range(0, Rounds).Count(round =>
        {
            race.Prepare();
            race.Start([.. Enumerable.Range(0, calls).Select(call => $"INCR n{round}.{call}")]);
            race.Repeat($"GET n{round}.{calls - 1}", until: "$1 1");
            return race.Ask($"EXISTS {KeysOf(round, calls)}") != $":{calls}";
        });

        (missing > 0).ShouldBe(overlaps, $"{missing} rounds were out of order");
    }

    [Fact]
    public void A_bulk_load_stays_between_the_commands_around_it()
    {
        const int calls = 10;
        var race = new Race(nodes: 5, shards: 2, PipelineOrder.Bulk);
        for (int round = 0; round < Rounds; round++)
        {
            race.Prepare();
            IEnumerable<string> load = Enumerable.Range(0, calls).Select(call => $"INCR n{round}.{call}");
            // Without the PING, the INCRs would be committed together with the SADD instead of as a bulk load.
            race.Start([$"SADD begun{round} x", "PING", .. load, $"SET ready{round} 1"]);
            race.Repeat($"GET n{round}.0", until: "$1 1");
            race.Ask($"EXISTS begun{round}").ShouldBe(":1");
            race.Repeat($"GET ready{round}", until: "$1 1");
            race.Ask($"EXISTS {KeysOf(round, calls)}").ShouldBe($":{calls}");
        }
    }

    [Theory]
    [InlineData("MGET", PipelineOrder.Bulk)]
    [InlineData("MGET", PipelineOrder.Key)]
    [InlineData("EXISTS", PipelineOrder.Bulk)]
    [InlineData("EXISTS", PipelineOrder.Key)]
    public void A_multi_key_read_sees_all_of_an_MSET_or_none(string read, PipelineOrder order)
    {
        string[] atomicReplies = read == "MGET" ? ["*2 $-1 $-1", "*2 $1 1 $1 1"] : [":0", ":2"];
        var race = new Race(nodes: 4, shards: 2, order);
        int torn = Enumerable.Range(0, Rounds).Count(round =>
        {
            race.Prepare();
            race.Start($"MSET a{round} 1 b{round} 1");
            return race.Repeat($"{read} a{round} b{round}", until: atomicReplies[1]).Except(atomicReplies).Any();
        });

        (torn > 0).ShouldBe(order == PipelineOrder.Key, $"{torn} torn reads");
    }

    private static string KeysOf(int round, int calls) =>
        string.Join(' ', Enumerable.Range(0, calls).Select(call => $"n{round}.{call}"));

    /// <summary>
    /// A writer on node 0 and an observer on node 1. Each round makes a different random set of links slow.
    /// </summary>
    private sealed class Race(int nodes, int shards, PipelineOrder order)
    {
        private const int StepsMax = 1_000_000, StepsPerTick = 2_000;

        private readonly LoopCluster _cluster = new(nodes, shards: shards, order: order);
        private readonly SeededRandom _random = new(1);
        private double[] _speeds = [];
        private int _steps;

        /// <summary>Finishes the previous round, runs the setup commands, and chooses new link speeds.</summary>
        public void Prepare(params string[] commands)
        {
            for (_cluster.Run(); !_cluster[0].IsIdle;)
                _cluster.Elapse(20);
            _cluster[0].TakeOutput().ShouldNotContain("-");
            _cluster[0].CallPipelined(commands).ShouldNotContain("-");
            _speeds = [.. Enumerable.Range(0, nodes * nodes).Select(_ => _random.Chance(0.3) ? 0.02 : 1)];
            _steps = 0;
        }

        public void Start(params string[] pipeline) => _cluster[0].SendPipelined(pipeline);

        /// <summary>Repeats the observer's command until it gets the given reply, and returns all replies.</summary>
        public List<string> Repeat(string command, string until)
        {
            List<string> replies = [Ask(command)];
            while (replies[^1] != until)
                replies.Add(Ask(command));
            return replies;
        }

        public string Ask(string command)
        {
            string reply = _cluster[1].Send(command.Split(' '));
            for (; reply.Length == 0; reply = _cluster[1].TakeOutput())
            {
                (++_steps).ShouldBeLessThan(StepsMax, $"{command} is stuck");
                int link = _random.Below(nodes * nodes);
                if (_random.Chance(_speeds[link]))
                    _cluster.Deliver(link / nodes, link % nodes);
                if (_steps % StepsPerTick == 0)
                    _cluster.Elapse(20);
            }
            return reply;
        }
    }
}
