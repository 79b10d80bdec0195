namespace Torc.SystemTests.Kills;

/// <summary>
/// The workload sizes of the tests that kill nodes: small by default, and large with <c>TORC_KILL_TEST=full</c>.
/// SingleKills and ClusterKills count kills of one node and of all nodes. The counter tests run increments and
/// transfers, and the watcher test runs an application that watches its configuration keys.
/// </summary>
internal sealed record KillScale(
    int Writes, int SingleKills, int ClusterKills, int CounterTestKills, int WatcherTestKills,
    int Transactions, int TransactionRounds)
{
    internal static bool IsFull => Environment.GetEnvironmentVariable("TORC_KILL_TEST") == "full";

    internal static KillScale Current { get; } = IsFull
        ? new KillScale(1_000_000, 100, 50, 40, 200, Transactions: 100_000, TransactionRounds: 50)
        : new KillScale(100_000, 10, 5, 3, 4, Transactions: 1_000, TransactionRounds: 4);
}
