using Torc.Core.Cells.Streams;
using Torc.Core.Feeds;
using Torc.Core.Replication;
using Torc.Node.Clients.Access;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Streams;

/// <summary>
/// Answers FEEDGAP where the reader of a feed would otherwise skip entries silently. Each method returns true if it has
/// written an error, and never does so for an ordinary stream.
/// </summary>
internal readonly struct FeedGaps
{
    private readonly FeedDefinition? _feed;
    private readonly Request _request;
    private readonly ByteWriter _reply;
    private readonly bool _isDropped, _isLive;

    private FeedGaps(FeedTable feeds, Request request, bool isLive, ByteWriter reply)
    {
        _request = request;
        _reply = reply;
        _isLive = isLive;
        _feed = feeds.OwnerOfStream(request.Key);
        _isDropped = _feed is null
            ? !isLive && feeds.RetiredMs > 0 && FeedKeys.TryParseStream(request.Key, out _, out _)
            : !_feed.IsCapturing;
    }

    private string Key => GroupAccess.Shown(_request.Key);

    /// <summary>A request has the database's number in a transaction, and otherwise its place.</summary>
    private bool IsInOtherDatabase =>
        _feed is not null && _request.Keyspace != _feed.Database && _request.Keyspace != _feed.Place;

    public static FeedGaps Of(in ReadContext context) =>
        new(context.Feeds, context.Request, context.IsLive, context.Reply);

    public static FeedGaps Of(in WriteContext context) =>
        new(context.Feeds, context.Request, context.IsLive, context.Reply);

    public bool RefusesDropped() => _isDropped && Refuse(FeedStreamGuard.DroppedError(_request.Key));

    /// <summary>For XGROUP, whose MKSTREAM would put a stream that never gets entries in the feed's place.</summary>
    public bool RefusesMissing() => RefusesDropped() || (_feed is not null && !_isLive && Refuse(
        $"ERR '{Key}' does not exist here; select database {_feed.Database}, and wait until the feed has started"));

    /// <summary>For a read of the entries after a position.</summary>
    public bool RefusesAfter(StreamId position, in StreamView stream) =>
        (IsInOtherDatabase ? RefusesMissing() : RefusesDropped()) || RefusesBroken()
        || (HasGapAfter(position, stream) && Refuse(
            $"FEEDGAP '{Key}' no longer has all entries after {position}; resynchronize your copy of the keys, and "
            + $"continue after {FeedStream.StartOf(_feed!, stream)} or a later entry"));

    /// <summary>
    /// For a position that claims to be an entry's ID. If the stream lacks that entry, it has lost its end since the
    /// consumer read it. Below a quorum, a position after the last ID may only mean that the replica is behind.
    /// </summary>
    public bool RefusesUnknown(StreamId position, in StreamView stream)
    {
        if (_feed is null || position == stream.LastId || position <= FeedStream.StartOf(_feed, stream))
            return false;
        bool isUnknown = position > stream.LastId
            ? _request.ReadLevel == Levels.AtLeastQuorumOfAll(_request.ReadLevel)
            : !stream.Entries(position, position).MoveNext();
        return isUnknown && Refuse(
            $"FEEDGAP '{Key}' has no entry {position}, so the ID is wrong or writes were lost; resynchronize your "
            + $"copy of the keys, and continue after {stream.LastId}");
    }

    /// <summary>For a range that includes its first ID. A range from 0 asks for whatever is retained.</summary>
    public bool RefusesFrom(StreamId first, in StreamView stream) => first == StreamId.Zero || _feed is null
        ? RefusesDropped()
        : RefusesAfter(first == FeedStream.OriginOf(_feed) ? StreamId.Zero : first.Previous, stream);

    /// <summary>For XREADGROUP, which reads new entries if the position is the highest ID.</summary>
    public bool RefusesGroupRead(
        StreamGroup group, ReadOnlySpan<byte> consumer, StreamId position, bool claims, in StreamView stream)
    {
        if (_feed is null)
            return false;
        if (RefusesBroken())
            return true;
        if (position != StreamId.Max)
        {
            return group.FindConsumer(consumer) is >= 0 and int owner
                && RefusesPending(group, position.Next, StreamId.Max, stream, owner);
        }
        return HasGapAfter(group.LastId, stream)
            ? Refuse(
                $"FEEDGAP '{Key}' no longer has all entries after the group's position {group.LastId}; resynchronize "
                + $"your copy of the keys, and move the group to {FeedStream.StartOf(_feed, stream)} or a later ID "
                + "with XGROUP SETID")
            : claims && RefusesPending(group, StreamId.Zero, StreamId.Max, stream);
    }

    /// <summary>For a command that reads or claims the pending entries in a range, of one consumer or of all.</summary>
    public bool RefusesPending(StreamGroup group, StreamId from, StreamId to, in StreamView stream, int? owner = null)
    {
        foreach (ref readonly PendingEntry entry in _feed is null ? [] : group.Pending[group.PendingFrom(from)..])
        {
            if (entry.Id > stream.RemovedId || entry.Id > to)
                return false;
            if (owner is not null && entry.Consumer != owner)
                continue;
            return Refuse(
                $"FEEDGAP '{Key}' no longer has the pending entry {entry.Id}; resynchronize your copy of the keys, "
                + $"and XACK the entries up to {stream.RemovedId} that XPENDING lists");
        }
        return false;
    }

    private bool RefusesBroken() => _feed?.FaultError is { } error && Refuse(error);

    private bool HasGapAfter(StreamId position, in StreamView stream) =>
        _feed is not null && FeedStream.HasGapAfter(position, _feed, stream);

    private bool Refuse(string error)
    {
        _reply.Error(error);
        return true;
    }
}
