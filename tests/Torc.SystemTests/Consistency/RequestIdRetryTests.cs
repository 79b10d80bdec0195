using System.Globalization;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Kills;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Consistency;

/// <summary>
/// A client sends writes with request IDs (TORC.REQUEST), loses its connection or its node before it reads the replies,
/// and retries them through another node. Each write must be applied exactly once.
/// </summary>
public sealed class RequestIdRetryTests(ITestOutputHelper output)
{
    private const int Keys = 40;
    private const int IncrementsPerKey = 5;
    private const int CutConnections = 15;
    private const int HeadStartMsMax = 20;

    [SystemFact]
    public void An_INCR_with_a_request_ID_is_applied_once_when_retried_after_a_lost_reply()
    {
        int seed = Environment.TickCount;
        var random = new Random(seed);
        using TorcCluster cluster = TorcCluster.Start(3);
        int appliedBefore = 0;
        for (int round = 0; round < CutConnections; round++)
        {
            TorcNode first = cluster[round % 3], second = cluster[(round + 1) % 3];
            appliedBefore += Retry($"cut:{round}", first, second, cluster[(round + 2) % 3], random, static () => { }, $"seed {seed}, round {round}");
        }
        int appliedBeforeKill = 0;
        for (int kill = 0; kill < KillScale.Current.CounterTestKills; kill++)
        {
            TorcNode first = cluster[kill % 3], second = cluster[(kill + 1) % 3];
            appliedBeforeKill += Retry($"killed:{kill}", first, second, cluster[(kill + 2) % 3], random, first.Kill, $"seed {seed}, kill {kill}");
            first.Restart();
            Thread.Sleep(IncrementTests.GossipDelay);
        }
        Figures.Report(output, $"retries with request IDs, seed {seed}: applied before the retry were "
            + $"{appliedBefore} of {Keys * IncrementsPerKey * CutConnections} after a disconnect, and {appliedBeforeKill} of "
            + $"{Keys * IncrementsPerKey * KillScale.Current.CounterTestKills} after a kill; none twice");
        appliedBefore.ShouldBeGreaterThan(0);
    }

    /// <summary>
    /// Sends INCRs with request IDs to new keys, disconnects without reading the replies, and retries them. Returns how
    /// many had been applied before the retry.
    /// </summary>
    private static int Retry(string name, TorcNode first, TorcNode second, TorcNode third, Random random, Action injectFault, string details)
    {
        using RespClient retrying = second.Connect(), reader = third.Connect();
        using (RespClient lost = first.Connect())
        {
            Append(lost, name);
            lost.Flush();
            Thread.Sleep(random.Next(HeadStartMsMax));
            injectFault();
        }
        int appliedBefore = Values(reader, name).Sum();
        string[] answers = SendAll(retrying, name);
        for (int key = 0; key < Keys; key++)
        {
            string[] ofKey = answers[(key * IncrementsPerKey)..((key + 1) * IncrementsPerKey)];
            ofKey.Order().ShouldBe(Enumerable.Range(1, IncrementsPerKey).Select(Text), $"key {key}, {details}");
        }
        SendAll(reader, name).ShouldBe(answers, $"sent a third time, {details}");
        Values(retrying, name).ShouldAllBe(static value => value == IncrementsPerKey, details);
        return appliedBefore;
    }

    private static void Append(RespClient client, string name)
    {
        for (int key = 0; key < Keys; key++)
        {
            for (int change = 0; change < IncrementsPerKey; change++)
                client.Append("TORC.REQUEST", $"{name}:{change}", "INCR", $"{name}:{key}");
        }
    }

    private static string[] SendAll(RespClient client, string name)
    {
        Append(client, name);
        client.Flush();
        return [.. Enumerable.Range(0, Keys * IncrementsPerKey).Select(_ => RespClient.TextOf(client.ReadReply()) ?? "nil")];
    }

    private static int[] Values(RespClient client, string name)
    {
        for (int key = 0; key < Keys; key++)
            client.Append("GET", $"{name}:{key}");
        client.Flush();
        RespValue[] replies = [.. Enumerable.Range(0, Keys).Select(_ => client.ReadReply())];
        return [.. replies.Select(static reply => int.Parse(RespClient.TextOf(reply) ?? "0", CultureInfo.InvariantCulture))];
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
