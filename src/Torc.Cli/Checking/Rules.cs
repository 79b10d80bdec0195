namespace Torc.Cli.Checking;

/// <summary>Every kind of finding. docs/operations/checking.md lists the IDs, and scripts depend on them.</summary>
internal static class Rules
{
    internal static readonly Rule MissingCommand = new("missing-command", Severity.Blocker,
        "Change the application so that it does not need this command.");

    internal static readonly Rule RefusedCommand = new("refused-command", Severity.Blocker,
        "Change these calls, unless they also fail in Redis. --replay shows whether they do.");

    internal static readonly Rule RefusedInTransaction = new("refused-in-transaction", Severity.Blocker,
        "Send the command by itself.");

    internal static readonly Rule MissingType = new("missing-type", Severity.Blocker,
        "Delete or convert these keys, or import with --skip-unsupported.");

    internal static readonly Rule MissingFeature = new("missing-feature", Severity.Blocker,
        "Change the application so that it does not need this feature.");

    internal static readonly Rule Database = new("database", Severity.Blocker,
        "Use a lower number in the application, and import the database with --db and --into.");

    internal static readonly Rule OverLimit = new("over-limit", Severity.Blocker,
        "Divide the value or the work into smaller parts.");

    internal static readonly Rule DifferentReply = new("different-reply", Severity.Blocker,
        "Run the command on both scratch servers, and decide whether the difference matters to the application.");

    internal static readonly Rule NearLimit = new("near-limit", Severity.Warning,
        "Try it on Torc with data of this size, and divide the value or the work if it fails.");

    internal static readonly Rule Administration = new("administration", Severity.Warning,
        "Replicas, Sentinel and operators' tools send such commands. Replace the tools that you still need.");

    internal static readonly Rule Module = new("module", Severity.Warning,
        "Make sure that nothing uses the module, because Torc cannot load it.");

    internal static readonly Rule HashTag = new("hash-tag", Severity.Warning,
        "Give these keys a common hash tag. In BullMQ, set a prefix such as {emails}, and in Sidekiq, begin the "
        + "queue's name with {queues}.");

    internal static readonly Rule SlowRename = new("slow-rename", Severity.Warning,
        "Give both keys the same hash tag.");

    internal static readonly Rule SlowTracking = new("slow-tracking", Severity.Warning,
        "Leave out NOLOOP, or run transactions and scripts on another connection.");

    internal static readonly Rule Setting = new("setting", Severity.Warning, "Use that setting on all nodes.");

    internal static readonly Rule Transfer = new("transfer", Severity.Warning,
        "Plan for this before you import or export the data.");

    internal static readonly Rule Incomplete = new("incomplete", Severity.Warning,
        "The check may have missed something because of this.");

    internal static readonly Rule Behavior = new("behavior", Severity.Note, "");

    internal static readonly Rule Preparation = new("preparation", Severity.Note, "");
}
