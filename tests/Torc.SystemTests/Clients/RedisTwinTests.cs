using System.Diagnostics;
using System.Text;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Clients;

/// <summary>
/// Tests that a pipelining client gets the same replies from three nodes as from redis-server, both right after
/// startup, when some nodes are slower than others, and while one node is repeatedly paused.
/// </summary>
public sealed class RedisTwinTests(ITestOutputHelper output)
{
    private const int PausesMsMax = 1_500;
    private const int PausedNode = 2;

    private static readonly TimeSpan TestDuration = TimeSpan.FromSeconds(8);

    [SystemTheory]
    [InlineData("os", 3)]
    [InlineData("always", 1)]
    public void Pipeline_replies_match_Redis(string durability, int shards)
    {
        int seed = Random.Shared.Next();
        var pipelines = new RandomPipeline(seed);
        using var redis = new RedisServer();
        using RespClient reference = redis.Connect();
        using TorcCluster cluster = TorcCluster.Prepare(3, $"--durability={durability}", $"--shards={shards}");
        foreach (TorcNode node in cluster.Nodes)
            node.Start();
        using RespClient one = ConnectWhenWritable(cluster[0]), other = ConnectWhenWritable(cluster[1]);

        (int same, int indeterminate) = (0, 0);
        using var ended = new ManualResetEventSlim();
        Task pauses = Task.Run(() => PauseUntil(ended, cluster[PausedNode], new Random(seed)));
        var elapsed = Stopwatch.StartNew();
        while (elapsed.Elapsed < TestDuration)
        {
            string[][] commands = pipelines.Next();
            string[] answers = Run((same + indeterminate) % 2 == 0 ? one : other, commands), expected = Run(reference, commands);
            if (answers.Any(IsIndeterminate))
            {
                indeterminate++;
                pipelines.SwitchKeys();
                continue;
            }
            int different = Enumerable.Range(0, commands.Length).FirstOrDefault(at => answers[at] != expected[at], -1);
            if (different >= 0)
                throw new ShouldAssertException(DescribeMismatch(seed, commands, answers, expected, different));
            same++;
        }
        ended.Set();
        pauses.GetAwaiter().GetResult();

        output.WriteLine($"seed {seed}: {same} pipelines with the same replies, {indeterminate} with a TIMEOUT or the like");
        same.ShouldBeGreaterThan(5 * indeterminate);
    }

    /// <summary>
    /// Connects as soon as the node accepts a write. Like a real client, this does not wait for <c>/readyz</c>.
    /// </summary>
    private static RespClient ConnectWhenWritable(TorcNode node)
    {
        RespClient? client = null;
        Wait.Until($"node {node.Id} to take writes", () =>
        {
            if (!RespClient.TryConnect(node.Port, out client))
                return false;
            if (!client.Call("SET", "first", "1").IsError)
                return true;
            client.Dispose();
            return false;
        });
        return client!;
    }

    private static void PauseUntil(ManualResetEventSlim ended, TorcNode node, Random random)
    {
        while (!ended.Wait(random.Next(PausesMsMax)))
        {
            node.Process.Signal(Signals.Pause);
            ended.Wait(random.Next(PausesMsMax) / (1 + random.Next(20)));
            node.Process.Signal(Signals.Continue);
        }
    }

    private static string[] Run(RespClient client, string[][] commands)
    {
        foreach (string[] command in commands)
            client.Append(command);
        client.Flush();
        return [.. commands.Select(_ => TextOf(client.ReadReply()))];
    }

    /// <summary>
    /// Formats a reply for comparison. Errors are reduced to their code, because the messages differ.
    /// </summary>
    private static string TextOf(RespValue reply) => reply.Kind switch
    {
        RespKind.Array => string.Join(',', reply.Items.Select(TextOf)),
        RespKind.Error => $"-{Encoding.UTF8.GetString(reply.Bytes.Span).Split(' ')[0]}",
        _ => $"{reply.Kind} {RespClient.TextOf(reply)}",
    };

    private static bool IsIndeterminate(string answer) => answer is "-TIMEOUT" or "-UNAVAILABLE" or "-BUSY";

    /// <summary>Describes a mismatch, along with the preceding commands on the same keys.</summary>
    private static string DescribeMismatch(int seed, string[][] commands, string[] answers, string[] expected, int different)
    {
        IEnumerable<string> before = Enumerable.Range(0, different + 1)
            .Where(at => commands[at].Intersect(commands[different][1..]).Any())
            .TakeLast(12)
            .Select(at => $"{at}: {string.Join(' ', commands[at])} -> {answers[at]} (redis: {expected[at]})");
        return $"seed {seed}, the reply to command {different} of {commands.Length} differs from Redis:" +
            $"{Environment.NewLine}{string.Join(Environment.NewLine, before)}";
    }
}
