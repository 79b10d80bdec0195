using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Primitives;
using Torc.Base;
using Torc.Extensions;
using Torc.SystemTests.Configuration;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Kills;

/// <summary>
/// Repeatedly kills the node from which an application watches its configuration, while the keys are changed through
/// another node.
/// </summary>
public sealed class WatcherKillTests(ITestOutputHelper output)
{
    private const int Keys = 50;

    [SystemFact]
    public void An_application_always_gets_the_latest_values_and_never_loses_a_key()
    {
        using TorcCluster cluster = TorcCluster.Start(3, "--durability=os");
        var random = new SeededRandom(1);
        Dictionary<string, string?> written = [];
        List<double> quietMs = [], afterKillMs = [];
        ConcurrentQueue<string> gaps = [];
        Write(cluster[0], "Steady", "there");
        using var configuration = (ConfigurationRoot)new ConfigurationBuilder()
            .AddTorc(cluster.HostsAndPorts.Replace(' ', ','), "shop:", ProviderTests.UseLongStartTimeout).Build();
        using IDisposable reloads = ChangeToken.OnChange(configuration.GetReloadToken, () =>
        {
            if (configuration["Steady"] is null)
                gaps.Enqueue("a reload lacked a key that was there all the time");
        });

        for (int kill = 0; kill < KillScale.Current.WatcherTestKills; kill++)
        {
            TorcNode? watched = null;
            Wait.Until("the program has one node", () => (watched = cluster.Nodes.Where(HasWatcher).ToArray() is [var only] ? only : null) is not null);
            TorcNode other = cluster[(watched!.Id + 1 + random.Below(2)) % 3];
            quietMs.Add(MeasurePropagation(other, $"before {kill}"));
            Change(other);
            watched.Kill();
            Change(other);
            afterKillMs.Add(MeasurePropagation(other, $"after {kill}"));
            watched.Restart();
            cluster.WaitUntilReady();
        }

        gaps.ShouldBeEmpty();
        Figures.Report(output, $"median and maximum time for a changed flag to reach an application: {MedianAndMax(quietMs)}; "
            + $"right after each of {afterKillMs.Count} kills of its node: {MedianAndMax(afterKillMs)}");

        void Write(TorcNode node, string name, string? value)
        {
            using RespClient client = node.Connect();
            Wait.Until("a write is taken", () => !client.Call(value is null ? ["DEL", $"shop:{name}"] : ["SET", $"shop:{name}", value]).IsError);
            written[name] = value;
        }

        void Change(TorcNode node)
        {
            for (int change = 0; change < 5; change++)
                Write(node, $"Key{random.Below(Keys)}", random.Chance(0.3) ? null : $"{random.Below(1_000_000)}");
        }

        // Wait for all values, because a watcher's update is not a snapshot: a key that was written just before the
        // flag may arrive in the next update.
        double MeasurePropagation(TorcNode node, string value)
        {
            Write(node, "Flag", value);
            var since = Stopwatch.StartNew();
            Wait.Until("the program has all values", () => written.All(pair => configuration[pair.Key] == pair.Value));
            return since.Elapsed.TotalMilliseconds;
        }
    }

    private static bool HasWatcher(TorcNode node)
    {
        using RespClient client = node.Connect();
        return client.Text("CLIENT", "LIST")!.Contains("cmd=torc.watch", StringComparison.Ordinal);
    }

    private static string MedianAndMax(List<double> ms) => $"{ms.Order().ElementAt(ms.Count / 2):0} and {ms.Max():0} ms";
}
