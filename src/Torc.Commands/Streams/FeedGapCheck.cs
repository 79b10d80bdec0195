using Torc.Core.Feeds;
using Torc.Core.Replication;
using Torc.Core.Rows.Streams;
using Torc.Node.Clients.Access;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Streams;

/// <summary>
/// Replies with FEEDGAP where the reader of a change feed's stream would otherwise skip entries silently. Each Refuses
/// method returns true if it has written an error, and never does so for an ordinary stream.
/// </summary>
internal readonly struct FeedGapCheck
{
    private readonly FeedDefinition? _feed;
    private readonly Request _request;
    private readonly ByteWriter _reply;
    private readonly bool _isDropped, _isLive;

    private FeedGapCheck(FeedTable feeds, Request request, bool isLive, ByteWriter reply)
    {
        _request = request;
        _reply = reply;
        _isLive = isLive;
        _feed = feeds.OwnerOfStream(request.Key);
        // RetiredMs is positive once any feed has been removed. A missing key with the name of a feed's stream is then
        // assumed to belong to a removed feed.
        _isDropped = _feed is null
            ? !isLive && feeds.RetiredMs > 0 && FeedKeys.TryParseStream(request.Key, out _, out _)
            : !_feed.IsCapturing;
    }

    private string Key => GroupAccess.DisplayText(_request.Key);

    /// <summary>
    /// Whether the request is for another database than the feed's. A request carries the database number inside a
    /// transaction, and otherwise the storage keyspace to which that database is mapped, so both are compared.
    /// </summary>
    private bool IsInOtherDatabase =>
        _feed is not null && _request.Keyspace != _feed.Database && _request.Keyspace != _feed.StorageId;

    public static FeedGapCheck Of(in ReadContext context) =>
        new(context.Feeds, context.Request, context.IsLive, context.Reply);

    public static FeedGapCheck Of(in WriteContext context) =>
        new(context.Feeds, context.Request, context.IsLive, context.Reply);

    /// <summary>
    /// The position of a group that is created at an ID or moved to it. As in Redis, 0 stands for the oldest retained
    /// entry. It is resolved now, so that the group gets an error if a later trim removes entries that it has not read.
    /// </summary>
    public StreamId GroupPosition(StreamId id, in StreamView stream) =>
        id == StreamId.Zero && HasGapAfter(id, stream) ? FeedStream.OldestGaplessPosition(_feed!, stream) : id;

    public bool RefusesDroppedFeed() => _isDropped && Refuse(FeedStreamGuard.DroppedError(_request.Key));

    /// <summary>
    /// Refuses a feed's stream that does not exist here, because XGROUP MKSTREAM would create a stream with that name
    /// that never gets entries.
    /// </summary>
    public bool RefusesMissingStream() => RefusesDroppedFeed() || (_feed is not null && !_isLive && Refuse(
        $"ERR '{Key}' does not exist here; select database {_feed.Database}, and wait until the feed has started"));

    /// <summary>
    /// Refuses a read of the entries after a position, if some are missing or the feed is broken or dropped.
    /// </summary>
    public bool RefusesReadAfter(StreamId position, in StreamView stream) =>
        (IsInOtherDatabase ? RefusesMissingStream() : RefusesDroppedFeed()) || RefusesBrokenFeed()
        || (HasGapAfter(position, stream) && Refuse(
            $"FEEDGAP '{Key}' no longer has all entries after {position}; resynchronize your copy of the keys, and "
            + $"continue after {FeedStream.OldestGaplessPosition(_feed!, stream)} or a later entry"));

    /// <summary>
    /// Refuses a position that should be an entry's ID but is not, because the stream has then lost its newest entries
    /// since the consumer read them. At read levels below a quorum, a position after the last ID is accepted, because
    /// the replica may just be behind.
    /// </summary>
    public bool RefusesUnknownId(StreamId position, in StreamView stream)
    {
        if (_feed is null || position == stream.LastId || position <= FeedStream.OldestGaplessPosition(_feed, stream))
            return false;
        bool isUnknown = position > stream.LastId
            ? _request.ReadLevel == Levels.AtLeastGlobalQuorum(_request.ReadLevel)
            : !stream.Entries(position, position).MoveNext();
        return isUnknown && Refuse(
            $"FEEDGAP '{Key}' has no entry {position}, so the ID is wrong or writes were lost; resynchronize your "
            + $"copy of the keys, and continue after {stream.LastId}");
    }

    /// <summary>
    /// Checks a range that includes its first ID. A range from 0 asks for all retained entries, so it has no gap. The
    /// feed's origin is the ID just before its first entry ever.
    /// </summary>
    public bool RefusesReadFrom(StreamId first, in StreamView stream) => first == StreamId.Zero || _feed is null
        ? RefusesDroppedFeed()
        : RefusesReadAfter(first == FeedStream.OriginOf(_feed) ? StreamId.Zero : first.Previous, stream);

    /// <summary>Checks an XREADGROUP. The highest possible ID as its position stands for reading new entries.</summary>
    public bool RefusesGroupRead(
        StreamGroup group, ReadOnlySpan<byte> consumer, StreamId position, bool claims, in StreamView stream)
    {
        if (_feed is null)
            return false;
        if (RefusesBrokenFeed())
            return true;
        if (position != StreamId.Max)
        {
            return group.FindConsumer(consumer) is >= 0 and int owner
                && RefusesTrimmedPending(group, position.Next, StreamId.Max, stream, owner);
        }
        return HasGapAfter(group.LastId, stream)
            ? Refuse(
                $"FEEDGAP '{Key}' no longer has all entries after the group's position {group.LastId}; resynchronize "
                + $"your copy of the keys, and move the group to {FeedStream.OldestGaplessPosition(_feed, stream)} or a later ID "
                + "with XGROUP SETID")
            : claims && RefusesTrimmedPending(group, StreamId.Zero, StreamId.Max, stream);
    }

    /// <summary>
    /// Refuses to read or claim a range of pending entries, of one consumer or of all, if any of them has been trimmed.
    /// </summary>
    public bool RefusesTrimmedPending(StreamGroup group, StreamId from, StreamId to, in StreamView stream, int? owner = null)
    {
        if (_feed is null || from > stream.MaxDeletedId || group.FindPendingFrom(from, owner) is not { } entry)
            return false;
        return entry.Id <= stream.MaxDeletedId && entry.Id <= to && Refuse(
            $"FEEDGAP '{Key}' no longer has the pending entry {entry.Id}; resynchronize your copy of the keys, "
            + $"and XACK the entries up to {stream.MaxDeletedId} that XPENDING lists");
    }

    private bool RefusesBrokenFeed() => _feed?.FaultError is { } error && Refuse(error);

    private bool HasGapAfter(StreamId position, in StreamView stream) =>
        _feed is not null && FeedStream.HasGapAfter(position, _feed, stream);

    private bool Refuse(string error)
    {
        _reply.Error(error);
        return true;
    }
}
