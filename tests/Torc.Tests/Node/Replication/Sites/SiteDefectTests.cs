using Torc.Simulator.Runs;
using Torc.Tests.Node.Replication.Transactions.Commits;
using Kind = Torc.Node.Cluster.Messages.PeerMessageKind;

namespace Torc.Tests.Node.Replication.Sites;

/// <summary>
/// Each schedule delivers messages in a fixed order, and returns whether a consistency anomaly occurred. That must
/// happen only when the matching protocol bug (defect) is injected. The three sites (data centers) have nodes 0 and 3,
/// nodes 1 and 4, and node 2. An update travels in a chain from its proposer through another local replica (the
/// promiser), which promises to reject older writes, to an acceptor in another site.
/// </summary>
public sealed class SiteDefectTests
{
    private const int Third = 2;

    private static readonly Dictionary<Defect, Func<StagedCluster, bool>> Schedules = new()
    {
        [Defect.ChainBaseIgnored] = IncrementsOverwrittenValue,
        [Defect.ChainNotPromised] = LosesWriteBelowProposal,
        [Defect.ChainAcceptedAfterWipe] = AcceptsWithLostPromise,
        [Defect.SiteDecidesAlone] = static stage => AcceptsWithTwoLocks(stage, coordinator: 0, acceptor: Third),
        [Defect.SiteVoteNotAwaited] = static stage => AcceptsWithTwoLocks(stage, coordinator: Third, acceptor: 1),
        [Defect.SiteVoteAfterWipe] = AcceptsWithLostLock,
    };

    public static TheoryData<Defect> Defects => [.. Schedules.Keys];

    internal static bool Covers(Defect defect) => Schedules.ContainsKey(defect);

    [Theory]
    [MemberData(nameof(Defects))]
    public void An_anomaly_occurs_only_with_its_defect(Defect defect)
    {
        Schedules[defect](new StagedCluster([0, 1, 2, 3, 4], Defect.None, sites: 3)).ShouldBeFalse();
        Schedules[defect](new StagedCluster([0, 1, 2, 3, 4], defect, sites: 3)).ShouldBeTrue();
    }

    private static (int Proposer, int Promiser) FirstSite(StagedCluster stage) =>
        stage[0].ReplicasOf("a").First(static node => node % 3 == 0) == 0 ? (0, 3) : (3, 0);

    private static bool IsWrite(Kind kind) => kind is Kind.Write or Kind.Relay or Kind.PassedWrite;

    private static bool IncrementsOverwrittenValue(StagedCluster stage)
    {
        (int proposer, int promiser) = FirstSite(stage);
        stage.Delay((from, to, kind) => from == promiser && (to == proposer || to == Third) && IsWrite(kind));
        stage.Call(promiser, "SET a 5").ShouldBe("+OK");
        stage.Cluster.WallMs++;
        return stage.Call(proposer, "INCR a") != ":6";
    }

    private static bool LosesWriteBelowProposal(StagedCluster stage)
    {
        (int proposer, int promiser) = FirstSite(stage);
        stage.Delay(static (from, to, kind) =>
            (from % 3 == 1) != (to % 3 == 1) || (to == Third && kind == Kind.ProposalChain));
        stage.Call(1, "SET a 5");
        stage.Cluster.Elapse(300); // node 1 times out, and resends the SET directly to each remote replica
        stage.Call(proposer, "INCR a");
        stage.Delay((_, to, _) => to == Third || to == proposer);
        stage.Delay((from, to, kind) => (to == Third || to == proposer) && from != proposer && IsWrite(kind));
        stage.Heal();
        stage.Await(1, 500).ShouldBe("+OK");
        return stage.Call(promiser, "GET a") == "$1 1";
    }

    private static bool AcceptsWithLostPromise(StagedCluster stage)
    {
        (int proposer, int promiser) = FirstSite(stage);
        stage.Delay((from, to, kind) => from == proposer ? kind != Kind.ProposalChain : kind == Kind.ProposalChain);
        stage[proposer].ClockErrorMs = 2_000; // makes the proposal's timestamp look later than the wipe
        stage.Call(proposer, "INCR a");
        stage.Wipe(promiser, keepsSent: true);
        stage.Cluster.EndLink(promiser, (ushort)proposer);
        stage.Cluster.Elapse(1_000);
        return Answers(stage, Third, Kind.ProposalChain, Kind.WriteReply);
    }

    private static bool AcceptsWithTwoLocks(StagedCluster stage, int coordinator, int acceptor)
    {
        stage.Delay(static (_, _, kind) => kind == Kind.Prepare);
        stage.Exec(coordinator, "INCR a", "INCR b");
        stage.Cluster.Elapse(100);
        return Answers(stage, acceptor, Kind.Prepare, Kind.BallotReply);
    }

    private static bool AcceptsWithLostLock(StagedCluster stage)
    {
        stage.Delay(static (from, to, _) => from == 0 && to != 3);
        stage.Exec(0, "INCR a", "INCR b");
        stage.Wipe(3);
        stage.Cluster.EndLink(3, 0);
        stage.Cluster.Elapse(1_000);
        return Answers(stage, Third, Kind.Prepare, Kind.BallotReply);
    }

    /// <summary>Delivers only one kind of request to one node, and returns whether it gives that answer.</summary>
    private static bool Answers(StagedCluster stage, int node, Kind request, Kind answer)
    {
        bool hasAnswered = false;
        stage.Delay((from, to, kind) =>
        {
            hasAnswered |= from == node && kind == answer;
            return to != node || kind != request;
        });
        return hasAnswered;
    }
}
