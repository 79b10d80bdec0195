using Torc.Commands.Cluster;
using Torc.Core.Feeds;
using Torc.Core.Maps;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Feeds;

/// <summary>TORC.FEED: manages change feeds.</summary>
internal static class FeedCommands
{
    private const int KeyAt = 2;

    private static readonly string[] Help =
    [
        "CREATE <name> PREFIX <prefix> [<option> ...]",
        "    Record every change of the keys with a prefix in the selected database. Options:",
        "    * STREAMS <count>", "      Spread the keys over several streams. The default is 1.",
        "    * VALUES (NONE|NEW|OLD|BOTH)", "      Include values in the entries. The default is NONE.",
        "    * SNAPSHOT", "      Also add an entry for each existing key.",
        "    * MAXAGE <seconds>", "      Remove older entries. The default is 24 hours.",
        "    * MAXBYTES <bytes>", "      Remove the oldest entries above this size. The default is 1 GB.",
        "DROP <name>", "    Stop recording, and delete the feed's streams.",
        "INFO <name>", "    Show the feed's options, the size of its streams, and the lag of their groups.",
        "LIST", "    List the feeds of all databases.",
        "SETTLED", "    Return 1 if all earlier changes have entered the streams of their feeds.",
        "VERSION <key>", "    Show the version of a key, to compare with those of its entries.",
    ];

    public static IEnumerable<CommandSpec> Specs => [Container, .. LifecycleCommands.Specs];

    private static CommandSpec Container => new()
    {
        Name = "torc.feed",
        Arity = -2,
        Kind = CommandKind.Session,
        Categories = CategoryNames.Slow,
        Group = "server",
        Syntax = "<subcommand> [argument ...]",
        Summary = "Groups the subcommands that manage change feeds.",
        Subcommands =
        [
            new()
            {
                Name = "torc.feed|create", Arity = -5, Kind = CommandKind.Plan, MinClusterLevel = ClusterLevel.Feeds,
                MakePlan = static () => new CreateFeedPlan(), Check = FeedOptions.Check,
                Databases = DatabaseNeeds.Selected,
                Flags = CommandFlags.Admin | CommandFlags.NoScript | CommandFlags.NoMulti,
                Traits = CommandTraits.LongPoll, Categories = CategoryNames.Administration, Group = "server",
                Syntax = "name PREFIX prefix [STREAMS count] [VALUES <NONE | NEW | OLD | BOTH>] [SNAPSHOT] "
                    + "[MAXAGE seconds] [MAXBYTES bytes]",
                Complexity = "O(P) for P partitions",
                Summary = "Creates a change feed for a key prefix in the selected database. Every write that begins "
                    + "after the reply is recorded. All nodes must be up. After a TIMEOUT, the feed may still start.",
            },
            new()
            {
                Name = "torc.feed|drop", Arity = 3, Kind = CommandKind.Plan, MinClusterLevel = ClusterLevel.Feeds,
                MakePlan = static () => new DropFeedPlan(),
                Flags = CommandFlags.Admin | CommandFlags.NoScript | CommandFlags.NoMulti,
                Traits = CommandTraits.LongPoll, Categories = CategoryNames.Administration, Group = "server",
                Syntax = "name", Complexity = "O(S) for S streams",
                Summary = "Deletes a change feed with its streams and consumer groups. The covered keys stay.",
            },
            new()
            {
                Name = "torc.feed|info", Arity = 3, Kind = CommandKind.Plan, MinClusterLevel = ClusterLevel.Feeds,
                MakePlan = static () => new FeedInfoPlan(), Flags = CommandFlags.NoScript | CommandFlags.NoMulti,
                Databases = DatabaseNeeds.None, // the plan checks the feed's database
                Categories = ["read", "slow"], Group = "server", Syntax = "name", Complexity = "O(S) for S streams",
                Summary = "Describes a change feed, its streams and their consumer groups. The lag of a group that was "
                    + "moved to an arbitrary ID is an estimate.",
            },
            new()
            {
                Name = "torc.feed|list", Arity = 2, Kind = CommandKind.Session, OnSession = OnList,
                Databases = DatabaseNeeds.None,
                Flags = CommandFlags.NoScript, Categories = ["read", "slow"], Group = "server",
                Complexity = "O(N) for N feeds",
                Summary = "Lists the names of the change feeds of all databases that you may use.",
            },
            new()
            {
                Name = "torc.feed|settled", Arity = 2, Kind = CommandKind.Plan,
                MinClusterLevel = ClusterLevel.FeedVersions, MakePlan = static () => new SettledFeedsPlan(),
                Flags = CommandFlags.NoScript | CommandFlags.NoMulti, Tips = CommandTips.Nondeterministic,
                Categories = ["read", "slow"], Group = "server", Complexity = "O(P) for P partitions",
                Summary = "Returns 1 if every change that was committed before the call has entered the streams of "
                    + "its change feeds. Returns 0 if changes are waiting, which may also be later ones.",
            },
            new()
            {
                Name = "torc.feed|version", Arity = 3, Kind = CommandKind.Plan,
                MinClusterLevel = ClusterLevel.FeedVersions, OnTransaction = OnVersion, Flags = CommandFlags.ReadOnly,
                Keys = new KeyPositions(KeyAt, KeyAt, 1), KeySpecFlags = ["RO"], Tips = CommandTips.Nondeterministic,
                Categories = ["read", "slow"], Group = "server", Syntax = "key", Complexity = "O(1)",
                Summary = "Returns the version of a key that a change feed covers, or nil if the key does not exist. "
                    + "A read in the same transaction includes exactly the key's entries up to that version.",
            },
            HelpCommand.Make("torc.feed", "1.0.0", CategoryNames.Slow, Help, "server"),
        ],
    };

    private static void OnVersion(in TransactionContext context)
    {
        if (context.FeedVersionOf(KeyAt) is { } version)
            context.Reply.Bulk(version.ToText());
        else
            context.Reply.Null(context.Protocol);
    }

    private static void OnList(in SessionContext context)
    {
        if (!ClusterCommands.TryMap(context, out ClusterMap map))
            return;
        (User user, Request call) = (context.Session.Login.User, context.Request);
        FeedDefinition[] feeds = [.. map.Feeds.All.Where(feed => user.MayUseDatabaseWith(call, feed.Database))];
        context.Reply.ArrayHeader(feeds.Length);
        foreach (FeedDefinition feed in feeds.OrderBy(static feed => feed.Name, StringComparer.Ordinal))
            context.Reply.Bulk(feed.Name);
    }
}
