using System.Collections.Concurrent;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Users;

/// <summary>
/// Sends the same ACL and AUTH commands to Torc and to Debian's redis-server, and requires identical replies.
/// </summary>
public sealed class UserTwinTests
{
    private const int Clients = 8, CallsOfEach = 1_250;

    [SystemFact]
    public void Ten_thousand_random_calls_are_answered_as_by_redis()
    {
        int seed = Environment.GetEnvironmentVariable("TORC_NIGHTLY") == "1" ? Random.Shared.Next(1 << 30) : 1;
        using var redis = new RedisServer();
        using TorcCluster cluster = TorcCluster.Start(1, "--durability=os");
        using RespClient ofRedis = redis.Connect(), ofTorc = cluster[0].Connect();
        // DEBUG is left out because Torc, unlike Redis, describes its forms as subcommands.
        (string Name, int Arity)[] commands = [.. CommandsOf(ofRedis).Intersect(CommandsOf(ofTorc))
            .Where(static command => command.Name != "debug").Order()];
        var different = new ConcurrentQueue<string>();
        var replies = new ConcurrentDictionary<string, int>();

        Thread[] clients = [.. Enumerable.Range(0, Clients).Select(client => new Thread(() =>
        {
            var calls = new RandomUserCommands(seed + client, [$"ada{client}", $"bob{client}"], commands);
            using RespClient right = redis.Connect(), own = cluster[0].Connect();
            for (int sent = 0; sent < CallsOfEach && different.IsEmpty; sent++)
            {
                string[] call = calls.Next();
                (string expected, string came) = (Reply(right, call), Reply(own, call));
                replies.AddOrUpdate(
                    $"{call[0]} {expected.Split(' ')[0]} {(expected[0] == 'B' ? expected.Split(' ')[^1] : "")}".Trim(),
                    1, static (_, times) => times + 1);
                if (came != expected)
                    different.Enqueue(
                        $"{string.Join(' ', call)}: {came}; redis: {expected}; "
                        + $"{string.Join("; ", own.Call("ACL", "LIST").Items.Select(static line => line.Text).Where(line => line.Contains(call[2])))}");
            }
        }))];
        Array.ForEach(clients, static client => client.Start());
        Array.ForEach(clients, static client => client.Join());

        different.ShouldBeEmpty($"seed {seed}");
        replies.Count.ShouldBe(7, string.Join(", ", replies));
        replies.Values.ShouldAllBe(static times => times > 50, string.Join(", ", replies));
    }

    [SystemFact]
    public void A_rule_may_name_every_command_of_redis()
    {
        using var redis = new RedisServer();
        using TorcCluster cluster = TorcCluster.Start(1);
        using RespClient right = redis.Connect(), own = cluster[0].Connect();

        own.Text(["ACL", "SETUSER", "ada", .. CommandsOf(right).Select(static command => "-" + command.Name)]).ShouldBe("OK");
        own.Call("ACL", "CAT").Items.Select(static item => item.Text).ShouldBe(
            [.. right.Call("ACL", "CAT").Items.Select(static item => item.Text),
            "json", "search", "timeseries", "bloom"]);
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
