using System.Net;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Sites;

/// <summary>Groups of commands that differ in whether they remain available when a data center is lost.</summary>
[Flags]
internal enum CommandKinds
{
    /// <summary>Strings and counters on a connection that asks for LOCAL_QUORUM.</summary>
    LocalStrings = 1,
    Strings = 2,
    Collections = 4,
    QueuesAndTransactions = 8,
    All = LocalStrings | Strings | Collections | QueuesAndTransactions,
}

/// <summary>Checks which commands the nodes of a site (data center) serve.</summary>
internal static class Availability
{
    private const string Local = "TORC.CONSISTENCY READ LOCAL_QUORUM WRITE LOCAL_QUORUM";

    /// <summary>Semicolons separate commands, and each attempt replaces @ with a new key.</summary>
    private static readonly (CommandKinds Kind, string Commands)[] Probes =
    [
        (CommandKinds.LocalStrings, $"{Local};SET @ 1;INCR @;GET @"),
        (CommandKinds.Strings, "GET @"),
        (CommandKinds.Strings, "SET @ 1"),
        (CommandKinds.Strings, "INCR @"),
        (CommandKinds.Collections, "HSET @ name ada"),
        (CommandKinds.Collections, "SADD @ ada"),
        (CommandKinds.Collections, "ZADD @ 1 ada"),
        (CommandKinds.Collections, "JSON.SET @ $ [1]"),
        (CommandKinds.Collections, "TS.ADD @ 1 1"),
        (CommandKinds.QueuesAndTransactions, "LPUSH @ job"),
        (CommandKinds.QueuesAndTransactions, "XADD @ * job 1"),
        (CommandKinds.QueuesAndTransactions, "EVAL return(redis.call('INCR',KEYS[1])) 1 @"),
        (CommandKinds.QueuesAndTransactions, "MULTI;DECR @:from;INCR @:to;EXEC"),
    ];

    /// <summary>
    /// Waits until the site's nodes serve the given kinds of command, and answer all others with UNAVAILABLE. Timeouts
    /// are retried, because the nodes need time to notice a fault. The check fails at once if a command succeeds that
    /// should be refused.
    /// </summary>
    internal static void ShouldServeOnly(this Site site, CommandKinds served) => Parallel.ForEach(site.Nodes, node =>
    {
        foreach ((CommandKinds kind, string commands) in Probes)
            Wait.UntilHolds(() => Check(node, commands, served.HasFlag(kind)), SiteCluster.WaitTimeout);
    });

    internal static void ShouldServeEverything(this SiteApplication application, params Site[] sites)
    {
        Parallel.ForEach(sites, static site => site.ShouldServeOnly(CommandKinds.All));
        application.ShouldServeSessionsAndJobs(sites);
    }

    internal static void ShouldBeFenced(this Site site)
    {
        foreach (TorcNode node in site.Nodes)
        {
            Wait.Until(
                $"node {node.Id} to learn that it was declared lost",
                () => node.TryGet("/readyz") is (HttpStatusCode.ServiceUnavailable, string reason)
                    && reason.Contains("declared lost", StringComparison.Ordinal),
                SiteCluster.WaitTimeout);
            foreach ((_, string commands) in Probes)
                FirstError(node, commands).ShouldNotBeNull(commands).ShouldContain("declared lost");
        }
    }

    private static void Check(TorcNode node, string commands, bool isServed)
    {
        string? error = FirstError(node, commands);
        string context = $"'{commands}' at node {node.Id}";
        if (isServed)
            error.ShouldBeNull(context);
        else if (error is null)
            Assert.Fail($"{context} succeeded without a majority");
        else
            error.ShouldStartWith("UNAVAILABLE", customMessage: context);
    }

    private static string? FirstError(TorcNode node, string commands)
    {
        using RespClient client = node.Connect();
        foreach (string command in commands.Replace("@", $"{Guid.NewGuid():N}", StringComparison.Ordinal).Split(';'))
        {
            RespValue reply = client.Call(command.Split(' '));
            if (reply.Items.Prepend(reply).FirstOrDefault(RespClient.IsError) is { } error)
                return RespClient.TextOf(error);
        }
        return null;
    }
}
