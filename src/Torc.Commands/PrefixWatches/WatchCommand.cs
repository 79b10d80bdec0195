using Torc.Commands.PrefixIndexes;
using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.PrefixWatches;

/// <summary>The parsed arguments of TORC.WATCH (docs/guides/application-configuration.md).</summary>
/// <param name="From">The revision that the watcher already has, or null to return all keys.</param>
/// <param name="WaitMs">How long to wait for a change, or null to wait indefinitely.</param>
internal sealed record WatchCommand(byte[] Prefix, Revision? From, long? WaitMs)
{
    public static CommandSpec Spec => new()
    {
        Name = "torc.watch",
        Traits = CommandTraits.LongPoll,
        Arity = -2,
        Kind = CommandKind.Plan,
        MinClusterLevel = ClusterLevel.PrefixIndexes,
        Flags = CommandFlags.ReadOnly | CommandFlags.Blocking | CommandFlags.NoScript | CommandFlags.NoMulti,
        Categories = ["keyspace", "read", "slow", "blocking"],
        Syntax = "prefix [FROM revision] [WAIT milliseconds]",
        Complexity = "O(N) for N keys returned",
        Summary = "Returns the keys with a prefix, their values and a revision. Given a revision, it waits until keys "
            + "have changed on any node, and returns only those keys.",
        MakePlan = static () => new WatchPlan(),
        MakeJob = static () => new WatchJob(),
    };

    /// <summary>Returns null, with an error message, if the arguments are invalid.</summary>
    public static WatchCommand? Parse(CommandBuffer arguments, int partitions, out string error)
    {
        var command = new WatchCommand(arguments[1].ToArray(), null, null);
        error = "";
        for (int at = 2; at < arguments.Count && error.Length == 0; at += 2)
        {
            bool hasValue = at + 1 < arguments.Count;
            if (hasValue && arguments[at].Is("FROM"u8))
                (command, error) = WithRevision(command, arguments[at + 1], partitions);
            else if (!hasValue || !arguments[at].Is("WAIT"u8))
                error = CommandErrors.Syntax.Text();
            else if (ArgumentText.TryInteger(arguments[at + 1], out long waitMs) && waitMs is >= 0 and <= int.MaxValue)
                command = command with { WaitMs = waitMs };
            else
                error = $"ERR WAIT must be from 0 to {int.MaxValue} milliseconds";
        }
        return error.Length == 0 ? command : null;
    }

    private static (WatchCommand, string) WithRevision(WatchCommand command, ReadOnlySpan<byte> text, int partitions) =>
        text is [] or [(byte)'0'] ? (command with { From = null }, "")
        : Revision.Parse(text, partitions) is { } revision ? (command with { From = revision }, "")
        : (command, "ERR this cluster has no revision like the one given; pass a revision that TORC.WATCH returned, or "
            + "0 to start with all keys");
}
