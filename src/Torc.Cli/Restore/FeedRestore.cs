// Restores change feeds as new feeds with the same names and options.
//
// Consumers may have seen changes that the restore undoes, so continuing the saved streams would leave them wrong
// without an error. The new streams begin after every old position, and the saved consumer groups are created at a
// position before that, so every consumer gets the FEEDGAP error, which reports missed entries. Without the groups they
// would get NOGROUP, which many stream libraries answer by silently creating the group again.

using Torc.Cli.Client;
using Torc.Commands.Feeds;
using Torc.Core.Feeds;
using Torc.Core.Maps;

namespace Torc.Cli.Restore;

internal sealed class FeedRestore(RestorePlan plan, RestoreTarget target, CancellationToken cancelled)
{
    /// <summary>The cluster's feeds in the databases that are restored, as of the start.</summary>
    internal string[] Existing { get; } =
    [
        .. from feed in target.Feeds
           where plan.Request.Keyspaces.Any(keyspace => keyspace.Into == feed.Database)
           select feed.Name,
    ];

    internal FeedDefinition[] Restored => [.. Saved.Where(feed => WhyLeftOut(feed) is null)];

    private IEnumerable<FeedDefinition> Saved =>
        plan.Feeds.All.Where(feed => plan.Request.Keyspaces.Any(keyspace => keyspace.From == feed.Database));

    internal void ShowPlan()
    {
        foreach (FeedDefinition feed in Saved)
        {
            Console.Out.WriteLine(WhyLeftOut(feed) is { } reason
                ? $"Feed {feed.Name} is not restored, because {reason}."
                : $"Feed {feed.Name} starts again {(feed.HasSnapshot ? "with a new snapshot" : "without entries")}, "
                    + "and its consumers get FEEDGAP.");
        }
    }

    internal void DropExisting()
    {
        foreach (string name in Existing)
            Ensure(() => target.Call(cancelled, "TORC.FEED", "DROP", name), _ => !Exists(name));
    }

    /// <summary>Call this after the keys are written, so that the restore itself is not recorded as changes.</summary>
    internal void Create()
    {
        foreach (FeedDefinition feed in Restored)
        {
            (byte[] Stream, byte[] Group)[] groups = [.. plan.Feeds.GroupsOf(feed)];
            target.Call(cancelled, "SELECT", $"{feed.Database}");
            Ensure(
                () => target.Call(FeedOptions.CommandFor(feed), cancelled),
                error => !RestoreTarget.IsTransient(error) && Exists(feed.Name));
            foreach ((byte[] stream, byte[] group) in groups)
            {
                Ensure(
                    () => target.Call([[.. "XGROUP"u8], [.. "CREATE"u8], stream, group, [.. "0-1"u8]], cancelled),
                    static error => error.StartsWith("BUSYGROUP ", StringComparison.Ordinal));
            }
        }
    }

    /// <summary>Runs a command that fails if an earlier attempt, or an interrupted restore, has succeeded.</summary>
    private static void Ensure(Action command, Func<string, bool> wasDone)
    {
        try
        {
            command();
        }
        catch (RefusedException error)
        {
            if (!wasDone(error.Message))
                throw;
        }
    }

    private bool Exists(string name) =>
        target.Call(cancelled, "TORC.FEED", "LIST").Items.Any(listed => listed.Text == name);

    private string? WhyLeftOut(FeedDefinition feed) =>
        target.FeatureLevel < ClusterLevel.Feeds ? $"the cluster is below level {ClusterLevel.Feeds}"
        : plan.Request.OnlyKeyspace is { } only && only.From != only.Into ? "its keys are restored into another database"
        : target.Feeds.Any(other => other.Name == feed.Name) && !Existing.Contains(feed.Name)
            ? "another database has a feed of that name"
        : null;
}
