using Torc.Base;

namespace Torc.Simulator.Topology;

public enum ChangeKind
{
    /// <summary>A new machine starts with members as its seeds, and is admitted when it asks to join.</summary>
    Join,

    /// <summary>A live member is decommissioned.</summary>
    Leave,

    /// <summary>A machine dies permanently, and the operator removes its node.</summary>
    Remove,

    /// <summary>A new machine replaces a member, preferably a dead member.</summary>
    Replace,

    Weight,

    /// <summary>Changes the replication factor, either for the whole cluster or per data center.</summary>
    ReplicationFactor,

    /// <summary>Changes a database's default consistency levels.</summary>
    ConsistencyLevels,

    /// <summary>Cancels the change that is in progress.</summary>
    Cancel,

    /// <summary>Rebalances the partitions. Only used in runs with <see cref="ChangeOptions.WithRebalances"/>.</summary>
    Rebalance,
}

/// <summary>
/// A topology change that the simulated operator will request. It has its own <see cref="Seed"/>, so that it stays the
/// same when other changes are dropped to shrink a failing run.
/// </summary>
public sealed record PlannedChange(int Number, ChangeKind Kind, long AtMicros, ulong Seed)
{
    public override string ToString() => $"{Number}: {AtMicros / 1e6:F3} s {Kind}";

    /// <summary>Generates the changes of a run, in chronological order.</summary>
    public static IReadOnlyList<PlannedChange> Plan(ChangeOptions options, SeededRandom random, long durationMicros)
    {
        var changes = new List<PlannedChange>();
        for (long at = 0; options.IsAny;)
        {
            at += 1 + (long)random.Exponential(options.IntervalMeanMicros);
            if (at >= durationMicros)
                break;
            changes.Add(new PlannedChange(changes.Count, options.Kinds[random.Below(options.Kinds.Count)], at, random.Next()));
        }
        return changes;
    }
}
