using Torc.Base;

namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>Runs two clients at once, with their messages in random order.</summary>
internal static class Interleavings
{
    private const int Rounds = 120, HeadStartFramesMax = 40, TicksMax = 200;

    /// <summary>Checks that the clients always get the replies of one of the two serial orders.</summary>
    /// <remarks>Commands are separated by "|", and "@" stands for a key prefix that is new in each round.</remarks>
    public static void ShouldBeSerializable(string setup, string first, string second, int nodes = 3)
    {
        var cluster = new LoopCluster(nodes, shards: 1);
        var random = new SeededRandom(1);
        List<string> serial = [];
        for (int round = 0; round < Rounds; round++)
        {
            string prefix = $"r{round:000}";
            Send(cluster[0], setup, prefix);
            Await(cluster);
            cluster[0].TakeOutput().ShouldNotMatch("(^| )-");
            bool isSerial = round < 2;
            Send(cluster[round == 1 ? 1 : 0], round == 1 ? second : first, prefix);
            if (isSerial)
                Await(cluster);
            for (int frames = random.Below(HeadStartFramesMax); frames > 0; frames--)
                DeliverOneFrame(cluster, nodes, random);
            Send(cluster[round == 1 ? 0 : 1], round == 1 ? first : second, prefix);
            for (int frames = 0; frames < 5 * HeadStartFramesMax; frames++)
                DeliverOneFrame(cluster, nodes, random);
            Await(cluster);
            string replies = $"{cluster[0].TakeOutput()} | {cluster[1].TakeOutput()}"
                .Replace(prefix, "@", StringComparison.Ordinal);
            if (isSerial)
                serial.Add(replies);
            serial.ShouldContain(replies, $"round {round}");
        }
    }

    private static void DeliverOneFrame(LoopCluster cluster, int nodes, SeededRandom random)
    {
        int from = random.Below(nodes);
        cluster.Deliver(from, (from + 1 + random.Below(nodes - 1)) % nodes);
    }

    private static void Send(LoopNode node, string commands, string prefix) => node.Receive(
        System.Text.Encoding.ASCII.GetBytes(
            commands.Replace("@", prefix, StringComparison.Ordinal).Replace("|", "\r\n", StringComparison.Ordinal)
            + "\r\n"));

    private static void Await(LoopCluster cluster)
    {
        cluster.Run();
        for (int ticks = 0; !(cluster[0].IsIdle && cluster[1].IsIdle); ticks++)
        {
            ticks.ShouldBeLessThan(TicksMax);
            cluster.Elapse(20);
        }
    }
}
