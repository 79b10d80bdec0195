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
    private const int ChangesOfKey = 5;
    private const int CutConnections = 15;
    private const int HeadStartMsMax = 20;

    [SystemFact]
    public void A_named_increment_is_made_once_though_its_answer_was_lost()
    {
        int seed = Environment.TickCount;
        var random = new Random(seed);
        using TorcCluster cluster = TorcCluster.Start(3);
        int madeBefore = 0;
        for (int round = 0; round < CutConnections; round++)
        {
            TorcNode first = cluster[round % 3], second = cluster[(round + 1) % 3];
            madeBefore += Retry($"cut:{round}", first, second, cluster[(round + 2) % 3], random, static () => { }, $"seed {seed}, round {round}");
        }
        int madeBeforeKill = 0;
        for (int kill = 0; kill < KillScale.Chosen.KillsOfCounters; kill++)
        {
            TorcNode first = cluster[kill % 3], second = cluster[(kill + 1) % 3];
            madeBeforeKill += Retry($"killed:{kill}", first, second, cluster[(kill + 2) % 3], random, first.Kill, $"seed {seed}, kill {kill}");
            first.Restart();
            Thread.Sleep(IncrementTests.HeardOf);
        }
        Figures.Report(output, $"retries with request IDs, seed {seed}: applied before the retry were "
            + $"{madeBefore} of {Keys * ChangesOfKey * CutConnections} after a disconnect, and {madeBeforeKill} of "
            + $"{Keys * ChangesOfKey * KillScale.Chosen.KillsOfCounters} after a kill; none twice");
        madeBefore.ShouldBeGreaterThan(0);
    }

    /// <summary>
    /// Sends INCRs with request IDs to new keys, disconnects without reading the replies, and retries them. Returns how
    /// many had been applied before the retry.
    /// </summary>
    private static int Retry(string name, TorcNode first, TorcNode second, TorcNode third, Random random, Action thenLose, string details)
    {
        using RespClient again = second.Connect(), reader = third.Connect();
        using (RespClient lost = first.Connect())
        {
            Append(lost, name);
            lost.Flush();
            Thread.Sleep(random.Next(HeadStartMsMax));
            thenLose();
        }
        int madeBefore = Values(reader, name).Sum();
        string[] answers = SendAll(again, name);
        for (int key = 0; key < Keys; key++)
        {
            string[] ofKey = answers[(key * ChangesOfKey)..((key + 1) * ChangesOfKey)];
            ofKey.Order().ShouldBe(Enumerable.Range(1, ChangesOfKey).Select(Text), $"key {key}, {details}");
        }
        SendAll(reader, name).ShouldBe(answers, $"sent a third time, {details}");
        Values(again, name).ShouldAllBe(static value => value == ChangesOfKey, details);
        return madeBefore;
    }

    private static void Append(RespClient client, string name)
    {
        for (int key = 0; key < Keys; key++)
        {
            for (int change = 0; change < ChangesOfKey; change++)
                client.Append("TORC.REQUEST", $"{name}:{change}", "INCR", $"{name}:{key}");
        }
    }

    private static string[] SendAll(RespClient client, string name)
    {
        Append(client, name);
        client.Flush();
        return [.. Enumerable.Range(0, Keys * ChangesOfKey).Select(_ => RespClient.TextOf(client.ReadReply()) ?? "nil")];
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
