using System.Collections.Concurrent;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Users;

/// <summary>
/// Sends the same ACL and AUTH commands to Torc and to Debian's redis-server, and requires identical replies.
/// </summary>
public sealed class AclDifferentialTests
{
    private const int Clients = 8, CallsPerClient = 1_250;

    [SystemFact]
    public void Ten_thousand_random_ACL_commands_get_the_same_replies_as_from_Redis()
    {
        int seed = Environment.GetEnvironmentVariable("TORC_NIGHTLY") == "1" ? Random.Shared.Next(1 << 30) : 1;
        using var redis = new RedisServer();
        using TorcCluster cluster = TorcCluster.Start(1, "--durability=os");
        using RespClient redisAdmin = redis.Connect(), torcAdmin = cluster[0].Connect();
        // DEBUG is left out because Torc, unlike Redis, describes its forms as subcommands.
        (string Name, int Arity)[] commands = [.. CommandsOf(redisAdmin).Intersect(CommandsOf(torcAdmin))
            .Where(static command => command.Name != "debug").Order()];
        var mismatches = new ConcurrentQueue<string>();
        var replies = new ConcurrentDictionary<string, int>();

        Thread[] clients = [.. Enumerable.Range(0, Clients).Select(client => new Thread(() =>
        {
            var calls = new RandomUserCommands(seed + client, [$"ada{client}", $"bob{client}"], commands);
            using RespClient redisClient = redis.Connect(), torcClient = cluster[0].Connect();
            for (int sent = 0; sent < CallsPerClient && mismatches.IsEmpty; sent++)
            {
                string[] call = calls.Next();
                (string expected, string actual) = (Reply(redisClient, call), Reply(torcClient, call));
                replies.AddOrUpdate(
                    $"{call[0]} {expected.Split(' ')[0]} {(expected[0] == 'B' ? expected.Split(' ')[^1] : "")}".Trim(),
                    1, static (_, times) => times + 1);
                if (actual != expected)
                    mismatches.Enqueue(
                        $"{string.Join(' ', call)}: {actual}; redis: {expected}; "
                        + $"{string.Join("; ", torcClient.Call("ACL", "LIST").Items.Select(static line => line.Text).Where(line => line.Contains(call[2])))}");
            }
        }))];
        Array.ForEach(clients, static client => client.Start());
        Array.ForEach(clients, static client => client.Join());

        mismatches.ShouldBeEmpty($"seed {seed}");
        replies.Count.ShouldBe(7, string.Join(", ", replies));
        replies.Values.ShouldAllBe(static times => times > 50, string.Join(", ", replies));
    }

    [SystemFact]
    public void ACL_rules_accept_every_Redis_command_name()
    {
        using var redis = new RedisServer();
        using TorcCluster cluster = TorcCluster.Start(1);
        using RespClient redisClient = redis.Connect(), torcClient = cluster[0].Connect();

        torcClient.Text(["ACL", "SETUSER", "ada", .. CommandsOf(redisClient).Select(static command => "-" + command.Name)]).ShouldBe("OK");
        torcClient.Call("ACL", "CAT").Items.Select(static item => item.Text).Except(["array"]).ShouldBe(
            [.. redisClient.Call("ACL", "CAT").Items.Select(static item => item.Text),
            "json", "search", "timeseries", "bloom", "cuckoo", "cms", "topk", "tdigest"]);
    }

    /// <summary>Returns the reply as text. After AUTH, resets the connection to the <c>default</c> user.</summary>
    private static string Reply(RespClient client, string[] call)
    {
        RespValue reply = client.Call(call);
        if (call[0] == "AUTH")
            client.Call("RESET");
        return $"{reply.Kind} {reply.Text}";
    }

    private static IEnumerable<(string Name, int Arity)> CommandsOf(RespClient client) =>
        client.Call("COMMAND").Items.SelectMany(static command => command.Items[^1].Items.Prepend(command))
            .Select(static command => (
                command.Items[0].Text,
                int.Parse(RespClient.TextOf(command.Items[1])!, System.Globalization.CultureInfo.InvariantCulture)));
}
