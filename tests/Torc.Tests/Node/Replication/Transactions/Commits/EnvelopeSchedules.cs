using Torc.Commands;
using Torc.Node.Replication.Transactions.Homes;
using Torc.Protocols.Resp;
using Torc.Scripts;
using Kind = Torc.Node.Cluster.Messages.PeerMessageKind;

namespace Torc.Tests.Node.Replication.Transactions.Commits;

/// <summary>
/// The schedules of <see cref="StagedDefectTests"/> for envelopes. Each returns whether its anomaly occurred. An
/// envelope carries transactions from the client's node (the origin) to the shard that runs all transactions on their
/// keys (the home). Node 1 is the origin, and in some role assignments node 0 is the home.
/// </summary>
internal static class EnvelopeSchedules
{
    /// <summary>
    /// The peers commit along with their votes, but the home receives no vote, and times out before the origin.
    /// </summary>
    public static bool RunsUndecidedEnvelopeAgain(StagedCluster stage)
    {
        stage[1].Node.Configure(stage.Cluster.Options with { OperationTimeoutMs = 20_000 }, RespLimits.Default);
        stage.Delay(static (_, to, kind) => to == 0 && kind != Kind.Envelope);
        return Increment(stage) + stage.Await(1, 6_000) == "*1 :2";
    }

    /// <summary>
    /// The envelope arrives after the record of its cancellation has expired. The home allows so much clock skew that
    /// it does not reject the envelope as too old.
    /// </summary>
    public static bool RunsEnvelopeAfterItsCancellationExpired(StagedCluster stage)
    {
        const int DelayMs = RequestRecord.LifetimeMs + 10_000;
        stage.Delay(static (_, _, kind) => kind == Kind.Envelope);
        (Increment(stage) + stage.Await(1, DelayMs)).ShouldBe("*1 :1");
        stage[0].Node.Configure(stage.Cluster.Options with { ClockSkewMsMax = DelayMs }, RespLimits.Default);
        stage.Heal();
        return stage.Call(1, "GET a") != "$1 1";
    }

    /// <summary>A script exceeds the limit of its origin, but not that of the home.</summary>
    public static bool AppliesLimitsOfHome(StagedCluster stage)
    {
        var strict = new CommandOptions { Scripts = new ScriptLimits { StepsMax = 100 } };
        stage[1].Node.Configure(stage.Cluster.Options with { Families = strict }, RespLimits.Default);
        stage.Cluster.RouteTo("a", isBusy: true, "a");
        return stage[1].Call("EVAL", "for i = 1, 2000 do end return 1", "1", "a") == ":1";
    }

    private static string Increment(StagedCluster stage)
    {
        stage.Cluster.RouteTo("a", isBusy: true, "a");
        return stage.Exec(1, "INCR a");
    }
}
