using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Replication.ActiveActive;

/// <summary>
/// Decides which quorum a command needs in an active-active database, which each data center can write on its own at a
/// local consistency level such as LOCAL_QUORUM. docs/internals/active-active.md has the design.
/// </summary>
internal static class ActiveActiveRules
{
    /// <summary>Explains, in an UNAVAILABLE error, why a command fails although other writes work.</summary>
    public const string Explanation =
        "in an active-active database, lists, streams, scripts, transactions and commands at QUORUM need a majority "
        + "of the replicas in every data center";

    /// <summary>Whether several data centers can write the database, given by its storage ID, independently.</summary>
    public static bool AppliesTo(ClusterMap map, byte keyspace) =>
        map.DataCenterCount > 1 && map.PolicyAt(keyspace) == KeyspacePolicy.ActiveActive;

    /// <summary>
    /// Returns the level to enforce, which turns QUORUM into a quorum in each data center. A plain majority, such as
    /// three replicas in one data center and one in the other, need not overlap a local quorum, so a local write could
    /// undo a transaction without having seen it.
    /// </summary>
    public static ConsistencyLevel EffectiveLevel(ClusterMap map, byte keyspace, ConsistencyLevel level) =>
        level == ConsistencyLevel.Quorum && AppliesTo(map, keyspace) ? ConsistencyLevel.EachQuorum : level;

    /// <summary>
    /// Whether a command may write at a local consistency level. Read-only commands qualify too, because some time
    /// series reads write downsampled data as a side effect.
    /// </summary>
    public static bool MayWriteLocally(CommandSpec spec) =>
        spec is { IsTransaction: null, OnTransaction: null, Blocking: null, IsScript: false, NeedsGlobalOrder: false }
        && (spec.Has(CommandFlags.ReadOnly) || (spec.IsWrite && !spec.Keys.IsNone));

    /// <summary>
    /// Whether a request changes a TTL at a local level, and so must not write the key's value under a new version.
    /// A new version would undo a concurrent delete or overwrite in another data center.
    /// </summary>
    public static bool MustMergeExpiry(ClusterMap map, Request request) =>
        request.IsOrderedPerDataCenter && request.Spec.Has(CommandTraits.ChangesOnlyExpiry)
        && request.Kind != CommandKind.Read && map.DataCenterCount > 1
        && map.Level >= ClusterLevel.MergedExpiryChanges;

    /// <summary>
    /// Whether a request that changes nothing must write back only the row's TTL. The value was settled before its TTL
    /// was changed, and a new version of it would undo another data center's write like a new TTL would.
    /// </summary>
    public static bool WritesBackOnlyExpiry(ClusterMap map, Request request, in RowView row, long wallMs) =>
        request.IsOrderedPerDataCenter && map.Level >= ClusterLevel.MergedExpiryChanges && row.HasOnlyNewerExpiry
        && row.IsLive(wallMs) && Lineage.IsIn(row);

    /// <summary>
    /// Whether a request at a local level runs Paxos among the local replicas. An increment does not, because a counter
    /// keeps a separate total for each coordinating node, and totals from different data centers merge without
    /// conflict.
    /// </summary>
    public static bool UsesLocalPromises(Request request) => request.Policy == KeyspacePolicy.ActiveActive
        && !(request.Spec.Has(CommandTraits.MergesAcrossDataCenters) && request.RequestId.IsNone);
}
