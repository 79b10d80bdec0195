using Torc.Commands;
using Torc.Node.Replication.Transactions.Homes;
using Torc.Protocols.Resp;
using Torc.Scripts;
using Kind = Torc.Node.Cluster.Messages.PeerMessageKind;

namespace Torc.Tests.Node.Replication.Transactions.Commits;

/// <summary>
/// Fault scenarios for <see cref="StagedDefectTests"/>. Each returns true if the misbehavior in its name occurred. An
/// envelope is a message that carries transactions from the client's node (the origin) to the shard that runs all
/// transactions on their keys (the home). Node 1 is the origin. Each scenario runs with several numberings of the
/// nodes, and in some of them node 0 is the home.
/// </summary>
internal static class EnvelopeSchedules
{
    /// <summary>
    /// The other replicas commit the transaction, but their replies never reach the home, which times out. If the home
    /// reports the transaction as not run, the origin runs it a second time.
    /// </summary>
    public static bool RunsUndecidedEnvelopeAgain(StagedCluster stage)
    {
        stage[1].Node.Configure(stage.Cluster.Options with { OperationTimeoutMs = 20_000 }, RespLimits.Default);
        stage.Delay(static (_, to, kind) => to == 0 && kind != Kind.Envelope);
        return Increment(stage) + stage.Await(1, 6_000) == "*1 :2";
    }

    /// <summary>
    /// The origin gives up on a delayed envelope, records it as canceled, and reruns the transaction. The envelope
    /// arrives after that record has expired. The home allows so much clock skew that it does not reject the envelope
    /// as too old.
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
