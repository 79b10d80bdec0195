using Torc.Core.Feeds;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Paxos;

namespace Torc.Node.Replication.Transactions.Holds;

/// <summary>
/// The special cases of a <see cref="HoldOperation"/> (a transaction's lock on a key) for change feeds. A write of a
/// key that a feed covers runs as a transaction. That transaction must report the key's expired data to the feed. If
/// the write has a request ID, the transaction must also find out whether an earlier attempt was applied, so that a
/// retry does not apply it twice.
/// </summary>
internal struct FeedHold
{
    /// <summary>The ID of the request that the transaction checks for an earlier attempt, if any.</summary>
    public RequestId RequestIdToCheck { get; set; }

    /// <summary>
    /// The reply of that earlier attempt, if a replica still remembers it although the row has been overwritten.
    /// </summary>
    public byte[]? EarlierReply { get; set; }

    /// <summary>Whether the replicas still have to be asked about the sought request.</summary>
    public readonly bool NeedsRetryCheck => !RequestIdToCheck.IsNone && EarlierReply is null;

    /// <summary>
    /// Whether the key is an outbox, the row with a feed's pending entries. It is sent in full even if it is large, so
    /// that the transaction can append to it without another round trip.
    /// </summary>
    public static bool NeedsFullRow(Request request) => request.Keyspace == FeedKeys.OutboxKeyspace;

    /// <summary>Whether the key may expire before the transaction runs. Its feeds would then get the value.</summary>
    public static bool MayReportExpiry(HoldOperation hold, in RowView row) =>
        row.HasExpiry && hold.Map.Feeds.Covers(hold.Request.Keyspace, hold.Request.Key);

    /// <summary>Returns the value for the transaction. If a feed covers the key, it includes expired fields.</summary>
    /// <param name="expired">The encoded expiry to report, if a feed covers the key and all of it has expired.</param>
    public static TransactionValue ValueToSend(HoldOperation hold, scoped in RowView row, out byte[]? expired)
    {
        bool isCovered = hold.Map.Feeds.Covers(hold.Request.Keyspace, hold.Request.Key);
        expired = null;
        if (!row.IsFullyExpired(hold.Shard.Now.EarliestMs))
        {
            // A large row is sent as a patch or a manifest, from which nothing is removed.
            return isCovered && row is { Large: null, HasFieldExpiries: true }
                ? new TransactionValue(row.Kind, row.Value, row.ExpiryMs)
                : hold.Value;
        }
        if (isCovered)
            expired = CapturedChange.Encode([RowFeedCapture.DescribeExpiredRow(hold.Shard.ForFeeds, row)]);
        return TransactionValue.Expired;
    }

    /// <summary>
    /// Encodes the sought request's ID and earlier reply for the transaction, if a replica remembers them outside the
    /// row. Otherwise returns no bytes. A row normally records both, but loses them when it is overwritten or its
    /// tombstone is collected.
    /// </summary>
    public readonly byte[] EncodeEarlierAttempt(HoldOperation hold, in RowView row)
    {
        byte[]? recorded =
            hold.Shard.ReplacedRequests.TryFind(hold.RecordKey, row, RequestIdToCheck, out byte[] own) ? own : EarlierReply;
        if (recorded is null)
            return [];
        // Pass the reply on only if its write is known to be committed. That is true of a transaction, but a single-key
        // write from before the feed existed may never have reached a quorum. Only the latter prefixes its recorded
        // reply with a version, which ReplyOf strips, so equal lengths identify a transaction.
        bool isCommitted = hold.Replicas.Length == 1 || RecordedReply.ReplyOf(recorded).Length == recorded.Length;
        return AppliedRequests.Encode(RequestIdToCheck, hold.Shard.Now.WallMs, isCommitted ? recorded : []);
    }
}
