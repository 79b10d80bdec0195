using Torc.Base;
using Torc.Node;

namespace Torc.Tests.Node.Replication.Paxos;

/// <summary>
/// A SET through one node and an INCR through another race for a key, and the third node crashes at a random moment.
/// No other SET competes, so the SET must be acknowledged, and the replies must agree with the final value.
/// <c>TORC_NIGHTLY=1</c> runs more seeds.
/// </summary>
public sealed class WriteRaceCrashTests
{
    private const int Victim = 2, RacesPerSeed = 200, StepsMax = 100_000;
    private static readonly ulong Seeds = Environment.GetEnvironmentVariable("TORC_NIGHTLY") == "1" ? 400UL : 10UL;
    private static readonly (int From, int To)[] Links = [(0, 1), (0, 2), (1, 0), (1, 2), (2, 0), (2, 1)];
    private static readonly double[] Speeds = [0.02, 0.2, 1, 1];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Long")]
    public void The_set_is_acknowledged_and_takes_effect_once(bool usesOneRound)
    {
        List<string> violations = [];
        for (ulong seed = 0; seed < Seeds; seed++)
        {
            NodeOptions options = usesOneRound ? new NodeOptions() : LoopCluster.TwoRounds;
            var cluster = new LoopCluster(3, shards: 1, options: options);
            var random = new SeededRandom(seed);
            for (int race = 0; race < RacesPerSeed; race++)
            {
                if (Race(cluster, random, $"key{race}") is { } violation)
                    violations.Add($"seed {seed}, race {race}: {violation}");
                cluster.RestartLinks(Victim);
                cluster.Elapse(100);
            }
        }
        violations.Take(5).ShouldBeEmpty($"{violations.Count} violations");
    }

    private static string? Race(LoopCluster cluster, SeededRandom random, string key)
    {
        cluster[random.Below(2)].CallAndWait("SET", key, "10").ShouldBe("+OK");
        int old = random.Chance(0.8) ? 10 : 11;
        if (old == 11)
            cluster[random.Below(2)].CallAndWait("INCR", key).ShouldBe(":11");
        cluster.Elapse(20);

        (string set, string increment) = SendBoth(cluster, random, key);
        cluster.Elapse(100);
        string value = cluster[random.Below(2)].CallAndWait("GET", key);

        bool isRight = set == "+OK" && (increment.StartsWith("-TIMEOUT", StringComparison.Ordinal)
            ? value is "$2 20" or "$2 21"
            : (increment == ":21" && value == "$2 21") || (increment == $":{old + 1}" && value == "$2 20"));
        return isRight ? null : $"the value was {old}; SET 20 gave {set}, INCR gave {increment}, and GET gave {value}";
    }

    private static (string Set, string Increment) SendBoth(LoopCluster cluster, SeededRandom random, string key)
    {
        string[][] commands = [["SET", key, "20"], ["INCR", key]];
        int[] sendSteps = [random.Below(40), random.Below(40)];
        int crashStep = random.Below(200);
        string[] replies = ["", ""];
        double[] speeds = [.. Links.Select(_ => Speeds[random.Below(Speeds.Length)])];
        for (int step = 0; step <= crashStep || replies.Contains(""); step++)
        {
            step.ShouldBeLessThan(StepsMax);
            if (step == crashStep)
                cluster.Kill(Victim);
            int link = random.Below(Links.Length);
            if (random.Chance(speeds[link]) && cluster.AreLinked(Links[link].From, Links[link].To))
                cluster.Deliver(Links[link].From, Links[link].To);
            if (random.Chance(0.03))
                speeds[link] = Speeds[random.Below(Speeds.Length)];
            if (random.Chance(0.01))
                TickWithoutDelivery(cluster);
            for (int node = 0; node < replies.Length; node++)
            {
                bool isDue = step == sendSteps[node];
                replies[node] += isDue ? cluster[node].Send(commands[node]) : cluster[node].TakeOutput();
            }
        }
        return (replies[0], replies[1]);
    }

    private static void TickWithoutDelivery(LoopCluster cluster)
    {
        Array.ForEach(Links, link => cluster.Cut(link.From, link.To));
        cluster.Elapse(20);
        Array.ForEach(Links, link => cluster.Heal(link.From, link.To));
    }
}
