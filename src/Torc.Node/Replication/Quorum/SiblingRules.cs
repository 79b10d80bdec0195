using Torc.Core.Maps;
using Torc.Core.Rows.Siblings;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Quorum;

/// <summary>
/// Decides which writes a database with the siblings policy (which keeps concurrent values side by side) accepts, and
/// how they are ordered. <see cref="RequestRouting"/> and <see cref="RequestDispatcher"/> refuse all other writes
/// before an operation starts.
/// </summary>
internal static class SiblingRules
{
    public const string Put = "torc.put";

    public const string OtherWriteError =
        "ERR this database uses the siblings policy, so it accepts only TORC.PUT, DEL, a plain SET of less than half "
        + "a log segment, and non-blocking reads, and none of them in MULTI, scripts or TORC.REQUEST";

    /// <summary>
    /// The error for a TTL. A row has a single expiry time, which would also remove siblings that were written without
    /// knowledge of it, on the other side of a network partition.
    /// </summary>
    public const string ExpiryError =
        "ERR this database uses the siblings policy, so its keys cannot expire; omit the TTL, and remove keys with DEL";

    /// <summary>
    /// The index, among the arguments of TORC.PUT, of the causal context: the versions that the client has read.
    /// </summary>
    public const int ContextAt = 4;

    /// <summary>How far ahead of the local clock a version in a causal context may be and still be honored.</summary>
    private const long AheadMsMax = 60_000;

    public static bool IsPut(Request request) => ReferenceEquals(request.Spec.Name, Put);

    /// <summary>
    /// Returns whether the siblings policy rejects the request. A write must either preserve the siblings or
    /// deliberately replace all of them. Request IDs are rejected, because such a database cannot deduplicate retries.
    /// </summary>
    public static bool Refuses(Request request) => request.Policy == KeyspacePolicy.Siblings && request.Kind switch
    {
        CommandKind.Write => request.Spec.Name is InternalCommands.SetChunked or InternalCommands.Set,
        CommandKind.ReadModifyWrite => !request.RequestId.IsNone || !request.Spec.Has(CommandTraits.DeletesKeys),
        _ => false,
    };

    /// <summary>
    /// Returns the version that a TORC.PUT must exceed: the newest of the values that it replaces, which this replica
    /// may not have received.
    /// </summary>
    public static Version NewestSeenBy(Request put, long wallMs) =>
        CausalContextOf(put, put.Keyspace)?.Newest is { } newest && newest.WallMs <= wallMs + AheadMsMax
        ? newest
        : Version.None;

    public static CausalContext? CausalContextOf(Request put, byte keyspace) =>
        ContextText.Read(put.Arguments.Count > ContextAt ? put.Arguments[ContextAt] : default, keyspace, put.Arguments[1]);
}
