using System.Globalization;
using Torc.Base;
using Torc.Protocols.Resp;

namespace Torc.Tests.Node.Clients.PubSub;

/// <summary>
/// Clients of four nodes subscribe and publish at random, and the deliveries are compared with a simple model.
/// </summary>
public sealed class BrokerModelTests
{
    private const int Nodes = 4;
    private static readonly string[] Channels = ["a", "b", "ab", "abc"];
    private static readonly string[] Patterns = ["a*", "*b", "?", "*"];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Each_client_receives_exactly_the_messages_that_it_subscribed_to(int seed)
    {
        var random = new SeededRandom((ulong)seed);
        var cluster = new LoopCluster(Nodes);
        var channels = new SortedSet<string>[Nodes];
        var patterns = new SortedSet<string>[Nodes];
        for (int node = 0; node < Nodes; node++)
        {
            (channels[node], patterns[node]) = ([], []);
            cluster[node].Call("HELLO", "3");
        }
        for (int step = 0; step < 600; step++)
        {
            int node = random.Below(Nodes);
            string channel = Channels[random.Below(Channels.Length)], pattern = Patterns[random.Below(Patterns.Length)];
            string context = $"seed {seed}, step {step}";
            switch (random.Below(6))
            {
                case 0:
                    cluster[node].Call("SUBSCRIBE", channel);
                    channels[node].Add(channel);
                    break;
                case 1:
                    cluster[node].Call("UNSUBSCRIBE", channel);
                    channels[node].Remove(channel);
                    break;
                case 2:
                    cluster[node].Call("PSUBSCRIBE", pattern);
                    patterns[node].Add(pattern);
                    break;
                case 3:
                    cluster[node].Call("PUNSUBSCRIBE", pattern);
                    patterns[node].Remove(pattern);
                    break;
                default:
                    string payload = step.ToString(CultureInfo.InvariantCulture);
                    int[] expected = [.. Enumerable.Range(0, Nodes).Select(other =>
                        (channels[other].Contains(channel) ? 1 : 0)
                        + patterns[other].Count(subscribed => Matches(subscribed, channel)))];
                    cluster[node].Receive(Command("PUBLISH", channel, payload));
                    cluster.Run();
                    string[] received = [.. Enumerable.Range(0, Nodes).Select(other => cluster[other].TakeOutput())];
                    received[node].ShouldStartWith($":{expected.Sum()}", customMessage: context);
                    received.Select(text => text.Split(" message ").Length + text.Split(" pmessage ").Length - 2).ShouldBe(expected, context);
                    received.Sum(text => text.Split($" ${payload.Length} {payload}").Length - 1).ShouldBe(expected.Sum(), context);
                    break;
            }
            cluster.Run();
        }
    }

    /// <summary>Publishers do not wait for replies, and messages between nodes are delivered at random times.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Messages_from_one_connection_arrive_once_and_in_order(int seed)
    {
        const int messages = 300;
        var random = new SeededRandom((ulong)seed);
        var cluster = new LoopCluster(Nodes);
        for (int node = 0; node < Nodes; node++)
        {
            cluster[node].Call("HELLO", "3");
            cluster[node].Call(["SUBSCRIBE", .. Channels]).ShouldNotBeEmpty();
        }
        var received = new string[Nodes];
        for (int step = 0; step < messages; step++)
        {
            for (int node = 0; node < Nodes; node++)
            {
                string channel = Channels[random.Below(Channels.Length)];
                cluster[node].Receive(Command("PUBLISH", channel, $"<{node} {step}>"));
                if (random.Below(3) == 0)
                    cluster.RunOnce();
                received[node] += cluster[node].TakeOutput();
            }
        }
        cluster.Run();
        for (int node = 0; node < Nodes; node++)
        {
            received[node] += cluster[node].TakeOutput();
            for (int from = 0; from < Nodes; from++)
            {
                int[] numbers = [.. received[node].Split($"<{from} ").Skip(1)
                    .Select(static rest => int.Parse(rest[..rest.IndexOf('>')], CultureInfo.InvariantCulture))];
                numbers.ShouldBe(Enumerable.Range(0, messages), $"seed {seed}: from {from} at {node}");
            }
        }
    }

    private static bool Matches(string pattern, string channel) => pattern switch
    {
        "a*" => channel[0] == 'a',
        "*b" => channel[^1] == 'b',
        "?" => channel.Length == 1,
        _ => true,
    };

    private static byte[] Command(params string[] words)
    {
        using var bytes = new ByteWriter();
        bytes.Command(words);
        return bytes.Written.ToArray();
    }
}
