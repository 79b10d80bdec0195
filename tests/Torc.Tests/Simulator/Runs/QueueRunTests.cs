using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Transactions.Homes;
using Torc.Simulator.Clients;
using Torc.Simulator.Faults;
using Torc.Simulator.Network;
using Torc.Simulator.Queues;
using Torc.Simulator.Runs;
using Torc.Storage;

namespace Torc.Tests.Simulator.Runs;

public sealed class QueueRunTests
{
    /// <summary>
    /// An envelope forwards transactions to the node that runs all transactions on a busy key. If that node does not
    /// reply, the sender either recovers the results from the replicas or cancels the envelope.
    /// </summary>
    [Fact]
    public void Under_faults_some_unanswered_envelopes_are_canceled_and_others_are_recovered()
    {
        RunResult result = SimulationRun.Run(RunPlan.Of(1, CommitProvocation.OfQueues(), durationMicros: 15_000_000));

        result.Violations.ShouldBeEmpty(RunReport.Violations(result));
        EnvelopeCounts envelopes = result.Envelopes;
        envelopes.Sent.ShouldBeGreaterThan(100);
        envelopes.Cancelled.ShouldBePositive();
        envelopes.Recovered.ShouldBePositive();
    }

    [Theory]
    [InlineData(5, 1, false)]
    [InlineData(5, 1, true)]
    [InlineData(3, 4, false)]
    [Trait("Category", "Long")]
    public void Thirty_clients_that_move_jobs_between_large_lists_wait_half_a_second_at_most(
        int nodes, int shards, bool isTagged)
    {
        var settings = new RunSettings
        {
            Nodes = nodes,
            Shards = shards,
            Partitions = 32,
            Storage = new StorageOptions { SegmentBytes = 1 << 22, LargeRows = new LargeCollections() },
            Network = new NetworkOptions { DelayMeanMicros = 1_000, SpikeChance = 0 },
            Faults = FaultOptions.None,
            Workload = new WorkloadOptions { Clients = 0 },
            Ordered = OrderedCommands.None,
            Queues = new QueueWorkload
            {
                Clients = 30,
                Lists = 5,
                JobsPerList = 3_000,
                JobBytes = 40,
                IsTagged = isTagged,
                HasLog = false,
                PeriodMicros = 100,
                StartMicros = 3_000_000,
                ReplyMicrosMax = 500_000,
            },
        };

        for (ulong seed = 1; seed <= 3; seed++)
        {
            RunResult result = SimulationRun.Run(RunPlan.Of(seed, settings, durationMicros: 5_000_000));

            result.Violations.ShouldBeEmpty($"seed {seed}");
            result.QueueMoves.ShouldBeGreaterThan(1_000);
        }
    }
}
