using System.Globalization;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Kills;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Consistency;

/// <summary>
/// Tests transactions on keys with one hash tag, while the nodes are killed in turn. <c>TORC_KILL_TEST=full</c> runs
/// more kills.
/// </summary>
public sealed class TransferTests(ITestOutputHelper output)
{
    private const int Clients = 6;
    private static readonly TimeSpan BetweenKills = TimeSpan.FromSeconds(2);

    [SystemTheory]
    [InlineData(1)]
    [InlineData(3)]
    public void Transfers_are_atomic(int nodes)
    {
        int seed = Environment.TickCount;
        using TorcCluster cluster = TorcCluster.Start(nodes);
        using (RespClient bank = cluster[0].Connect())
        {
            for (int account = 0; account < TransferClient.Accounts; account++)
                bank.Text("SET", TransferClient.AccountAt(account), $"{TransferClient.Balance}").ShouldBe("OK");
        }
        TransferClient[] clients = [.. Enumerable.Range(0, Clients).Select(number => new TransferClient(number, cluster[number % nodes], seed))];
        foreach (TransferClient client in clients)
            client.Start();
        try
        {
            for (int kill = 0; kill < KillScale.Current.CounterTestKills; kill++)
            {
                Thread.Sleep(BetweenKills);
                NodeClient.KillAndRestart(cluster[kill % nodes], clients);
            }
            Thread.Sleep(BetweenKills);
        }
        finally
        {
            foreach (TransferClient client in clients)
                client.Stop();
        }
        Figures.Report(output, $"transfers on {nodes} nodes, seed {seed}: "
            + $"{clients.Sum(static client => client.Sent)} sent, "
            + $"{clients.Sum(static client => client.Answered)} answered, "
            + $"{clients.Sum(static client => client.Audits)} audits, {KillScale.Current.CounterTestKills} kills");
        clients.Select(static client => client.Problem).OfType<string>().ShouldBeEmpty($"seed {seed}");
        clients.ShouldAllBe(static client => client.Answered > 0 && client.Audits > 0);
        foreach (TorcNode node in cluster.Nodes)
        {
            using RespClient reader = node.Connect();
            TransferClient.SumOf(reader).ShouldBe(TransferClient.Accounts * TransferClient.Balance);
            foreach (TransferClient client in clients)
                int.Parse(reader.Text("GET", client.Counter)!, CultureInfo.InvariantCulture).ShouldBeInRange(client.Answered, client.Sent);
        }
    }
}
