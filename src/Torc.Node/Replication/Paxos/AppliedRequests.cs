using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Paxos;

/// <summary>
/// Builds the list of request IDs and replies that a new row records (<see cref="RowRequestIds"/>), so that a retry can
/// see that it has been applied. The list has the current request, and each entry of the previous row that
/// <see cref="InDoubtRequests"/> says may still be retried. <see cref="ReadModifyWriteOperation"/> calls this just
/// before it writes.
/// </summary>
internal static class AppliedRequests
{
    private static ReadOnlySpan<byte> PlainWriteReply => "+OK\r\n"u8;

    /// <param name="shard">The coordinator's shard.</param>
    /// <param name="request">The request that is being applied.</param>
    /// <param name="row">The row that the request updates.</param>
    /// <param name="reply">The request's reply, or null if the request is not to be recorded.</param>
    /// <param name="to">Receives the encoded list.</param>
    /// <param name="attempt">
    /// A version that is stored with the reply to distinguish this attempt from others of the same request
    /// (<see cref="RecordedReply"/>), or none.
    /// </param>
    public static void Write(
        ShardForPaxos shard, Request request, in RowView row, ByteWriter? reply, ByteWriter to,
        Version attempt = default)
    {
        to.Clear();
        ReadOnlySpan<byte> recorded = row.RequestIds;
        for (ReadOnlySpan<byte> entry = recorded;
            RowRequestIds.TryRead(ref recorded, out RowRequestEntry change);
            entry = recorded)
        {
            if (change.Id == request.RequestId || shard.InDoubt.MayRunAgain(request, change))
                to.Write(entry[..^recorded.Length]);
        }
        if (reply is not null && request.RequestId.Node == RequestId.ClientSuppliedNode)
            ArchivedRequestIds.Trim(to, canArchive: shard.View.Map!.Level >= ClusterLevel.ArchivedRequestIds);
        WritePlainWrite(shard, shard.InDoubt.Clock, request.Keyspace, request.Partition, row, to);
        shard.InDoubt.RecordUnwrittenRequests(request, to);
        if (reply is not null)
            WriteEntry(shard, request, reply, to, attempt);
    }

    /// <summary>
    /// Builds the list for a request that is batched on top of others in one write. All earlier entries are kept,
    /// because those requests may still be retried.
    /// </summary>
    /// <remarks>
    /// The list also gets the entries in <paramref name="unrecorded"/>, which are the immediately preceding requests that
    /// changed nothing. That buffer is then cleared.
    /// </remarks>
    public static void WriteBatched(
        ShardForPaxos shard, Request request, in RowView row, Version stamp, ByteWriter unrecorded, ByteWriter reply,
        ByteWriter to)
    {
        to.Clear();
        if (request.Policy == KeyspacePolicy.ActiveActive)
            Lineage.CopyRequestIds(row.RequestIds, to);
        else
            to.Write(row.RequestIds);
        to.Write(unrecorded.Written);
        unrecorded.Clear();
        shard.InDoubt.RecordUnwrittenRequests(request, to);
        WriteEntry(shard, request, reply, to, TagIfLong(shard, reply, stamp));
        // An active-active database also records which writes this one was built on, to detect conflicts.
        shard.Conflicts.WriteLineage(request, row, stamp, isChange: true, to);
    }

    /// <summary>
    /// Converts a recorded null reply to the given RESP version. A reply is recorded in the protocol of the first
    /// attempt, but the client may retry over another connection.
    /// </summary>
    public static void ConvertNullReply(ByteWriter reply, RespProtocol protocol)
    {
        ReadOnlySpan<byte> other = protocol == RespProtocol.Resp2 ? "_\r\n"u8 : "$-1\r\n"u8;
        if (!reply.Written.SequenceEqual(other))
            return;
        reply.Clear();
        reply.Write(protocol == RespProtocol.Resp2 ? "$-1\r\n"u8 : "_\r\n"u8);
    }

    /// <summary>
    /// Adds an entry for the previous row's write if that was a recent plain write, such as SET, which records no ID
    /// itself. The SET's coordinator may see the newer row, conclude that the SET has lost, and retry it. The entry
    /// shows that the SET was applied, so that no retry undoes the update that was built on it.
    /// </summary>
    /// <remarks>
    /// A row that is built on a tombstone also gets this entry, to show that older request IDs were dropped. After a
    /// flush that would enlarge every new row, so the entry is then added only for RecentRequestMs. Older requests
    /// always read a quorum, which detects the flush.
    /// </remarks>
    public static void WritePlainWrite(
        ShardCore shard, RequestIdClock clock, byte keyspace, ushort partition, in RowView row, ByteWriter to)
    {
        if (row.HasRequestIds)
            return;
        long ageMs = clock.WallMsAt(shard.Now) - row.MaxVersion.WallMs;
        // The write may have just arrived, and overwritten an attempt that reused an even older timestamp.
        if (ageMs >= shard.Options.UpdateLifetimeMs + LastWriter.RowAgeMsMax)
            return;
        bool isRecorded = LocalRows.IsTombstone(row)
            ? ageMs < shard.Options.RecentRequestMs || !shard.Rows.IsFlushTombstone(keyspace, partition, row)
            : row.Kind == RowKind.String;
        if (!isRecorded)
            return;
        Version tag = shard.View.Map!.Level >= ClusterLevel.AttemptTags ? row.MaxVersion : Version.None;
        var entry = new RowRequestEntry(RequestId.OfWrite(row.BaseVersion), shard.Now.WallMs, PlainWriteReply);
        RowRequestIds.Write(to, entry, tag);
    }

    /// <summary>The <see cref="RecordedReply"/> that <see cref="WritePlainWrite"/> gives a plain write.</summary>
    public static byte[] RecordOfPlainWrite(Version written) => RecordedReply.Encode(written, PlainWriteReply);

    /// <summary>
    /// Returns the tag for a first attempt's reply. A reply that is too long to be recorded needs one, so that its
    /// coordinator can recognize the attempt (<see cref="AttemptState.KeepReply"/>).
    /// </summary>
    public static Version TagIfLong(ShardCore shard, ByteWriter reply, Version attempt) =>
        reply.Length > ReadModifyWriteOperation.RecordedReplyBytesMax
        && shard.View.Map!.Level >= ClusterLevel.AttemptTags
            ? attempt
            : Version.None;

    public static void WriteEntry(
        ShardCore shard, Request request, ByteWriter reply, ByteWriter to, Version attempt = default)
    {
        bool fits = reply.Length <= ReadModifyWriteOperation.RecordedReplyBytesMax;
        ReadOnlySpan<byte> recorded = fits ? reply.Written : shard.LongReplies.Share(request, reply.Written);
        RowRequestIds.Write(to, new RowRequestEntry(request.RequestId, shard.Now.WallMs, recorded), attempt);
    }

    /// <summary>
    /// Encodes the list entry for a request that runs as a transaction. The entry is stored only if the transaction
    /// commits.
    /// </summary>
    public static byte[] Encode(RequestId id, long wallMs, ReadOnlySpan<byte> reply)
    {
        using var record = new ByteWriter();
        bool fits = reply.Length <= ReadModifyWriteOperation.RecordedReplyBytesMax;
        RowRequestIds.Write(record, new RowRequestEntry(id, wallMs, fits ? reply : default));
        return record.Written.ToArray();
    }

    /// <summary>
    /// Appends a record from <see cref="Encode"/> to a row's list. Transactions have request IDs only at a cluster
    /// level that allows <see cref="ArchivedRequestIds"/>.
    /// </summary>
    public static byte[] Append(ReadOnlySpan<byte> recorded, ReadOnlySpan<byte> record)
    {
        using var all = new ByteWriter();
        all.Write(recorded);
        ArchivedRequestIds.Trim(all, canArchive: true);
        all.Write(record);
        return all.Written.ToArray();
    }

    /// <summary>Looks up a request in a row's list. The recorded reply is empty if the ID has been archived.</summary>
    public static bool TryFind(ReadOnlySpan<byte> entries, RequestId id, out ReadOnlySpan<byte> recorded) =>
        RowRequestIds.TryFind(entries, id, out recorded) || ArchivedRequestIds.Contains(entries, id);
}
