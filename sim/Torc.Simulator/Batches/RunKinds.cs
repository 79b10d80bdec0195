namespace Torc.Simulator.Batches;

/// <summary>A kind of run: the options that select it, and the group by which <c>--mix</c> selects it.</summary>
public sealed record RunKind(string Group, string Options);

/// <summary>
/// Every kind of run that injects faults or checks guarantees under load. <c>--mix</c> takes them in turn in one
/// process, because a process spends its first seconds compiling.
/// </summary>
public static class RunKinds
{
    /// <summary>The value of <c>--mix</c> that selects all groups.</summary>
    public const string AllGroups = "all";

    /// <summary>The options are complete, so that a failing seed can be replayed with them alone.</summary>
    private static readonly RunKind[] Kinds =
    [
        new("keys", "--no-paging --minutes 1"),
        new("keys", "--order-writes --no-paging --minutes 0.5"),
        new("keys", "--order-writes --nodes 3 --no-paging --minutes 0.5"),
        new("keys", "--order-writes --nodes 6 --no-paging --minutes 0.5"),
        new("keys", "--sick-node"),
        new("keys", "--local-reads --order-writes --no-paging --minutes 0.5"),
        new("keys", "--policies --no-paging --minutes 1.5"),
        new("keys", "--clocks --minutes 1"),
        new("keys", "--upgrade --transactions --no-paging --minutes 0.5"),
        new("keys", "--upgrade --minutes 0.25"),
        new("transactions", "--transactions --nodes 1 --shards 1 --no-paging --minutes 0.25"),
        new("transactions", "--only-transactions --nodes 3 --shards 1 --no-paging --minutes 0.5"),
        new("transactions", "--only-transactions --nodes 3 --shards 3 --minutes 0.25"),
        new("transactions", "--only-transactions --nodes 5 --shards 1 --minutes 0.25"),
        new("transactions", "--only-transactions --nodes 5 --shards 3 --no-paging --minutes 0.5"),
        new("transactions", "--only-transactions --nodes 3 --level 6 --no-paging --minutes 0.5"),
        new("transactions", "--transactions --reshard --minutes 0.25"),
        new("transactions", "--local-reads --transactions --changes --no-paging --minutes 0.25"),
        new("transactions", "--healthy --minutes 0.3"),
        new("storage", "--paging --minutes 0.25"),
        new("storage", "--cache --minutes 0.5"),
        new("storage", "--absence --minutes 0.6"),
        new("storage", "--indexes --minutes 0.5"),
        new("storage", "--feeds --minutes 0.1"),
        new("topology", "--rebalance --no-paging --minutes 0.5"),
        new("topology", "--full-mesh-max 2 --nodes 12 --no-paging --minutes 0.5"),
        new("topology", "--full-mesh-max 3 --changes --no-paging --minutes 0.5"),
        new("sites", "--sites 2,2,1 --transactions --minutes 0.7"),
        new("sites", "--sites 1,1,1 --transactions --minutes 0.7"),
        new("sites", "--sites 3,3 --transactions --minutes 0.7"),
        new("sites", "--sites 2,2,1 --healthy --minutes 1.05"),
        new("sites", "--sites 1,1,1 --healthy --minutes 1.05"),
        new("sites", "--sites 3,3 --healthy --minutes 1.05"),
        new("sites", "--active-active"),
        new("sites", "--failover"),
    ];

    /// <summary>Returns the kinds of a group, or none if there is no such group.</summary>
    public static RunKind[] Of(string group) => [.. Kinds.Where(kind => group == AllGroups || kind.Group == group)];
}
