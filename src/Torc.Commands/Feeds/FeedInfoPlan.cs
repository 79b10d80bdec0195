using Torc.Commands.Streams;
using Torc.Core.Feeds;
using Torc.Core.Rows.Streams;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Feeds;

/// <summary>TORC.FEED INFO: the definition of a feed, and one read of each of its streams.</summary>
internal sealed class FeedInfoPlan : PartsPlan
{
    /// <summary>
    /// The internal command that takes a stream's key, and returns that stream's section of the reply.
    /// </summary>
    public const string StreamInfo = "torc.feed.stream";

    private FeedDefinition _feed = null!;
    private PartReplies _streams = null!;

    public static void OnStreamInfo(in ReadContext context)
    {
        if (!context.TryStream(out StreamView stream))
            return;
        ByteWriter reply = context.Reply;
        FeedDefinition? feed = context.Feeds.OwnerOfStream(context.Request.Key);
        reply.MapHeader(6, context.Request.Protocol);
        Field(reply, "key"u8).Bulk(context.Request.Key);
        Field(reply, "length"u8).Integer(stream.Count);
        Field(reply, "bytes"u8).Integer(FeedStream.BytesOf(stream));
        Field(reply, "start-id"u8).Id(feed is null ? stream.MaxDeletedId : FeedStream.OldestGaplessPosition(feed, stream));
        Field(reply, "last-id"u8).Id(stream.LastId);
        Field(reply, "groups"u8).ArrayHeader(stream.GroupList.Count);
        for (StreamGroups groups = stream.GroupList; groups.MoveNext();)
        {
            using StreamGroup group = groups.Open();
            StreamEntries unread = stream.Entries(group.LastId.Next, StreamId.Max);
            bool isBehind = group.LastId < stream.LastId && unread.MoveNext();
            reply.MapHeader(5, context.Request.Protocol);
            Field(reply, "name"u8).Bulk(groups.Name);
            Field(reply, "lag"u8).Integer(
                isBehind ? new StreamProgress(stream).LagOf(group) ?? FeedStream.EstimateEntriesFrom(unread, stream) : 0);
            Field(reply, "lag-ms"u8).Integer(isBehind ? Math.Max(context.Now.WallMs - (long)unread.Id.Ms, 0) : 0);
            Field(reply, "pending"u8).Integer(group.PendingCount);
            Field(reply, "gap"u8).Integer(feed is not null && FeedStream.HasLostEntries(group, feed, stream) ? 1 : 0);
        }
    }

    public override void Start(PlanContext context)
    {
        if (context.Session.View.Map!.Feeds.Find(context.Arguments[2]) is not { } feed)
        {
            context.Reply.Error($"ERR no such feed '{GroupAccess.DisplayText(context.Arguments[2])}'; see TORC.FEED LIST");
            context.Finish();
            return;
        }
        if (!context.Session.Login.TryAuthorizeDatabase(context.Call, feed.Database, context.Reply))
        {
            context.Finish();
            return;
        }
        _feed = feed;
        _streams = new PartReplies(feed.HasStreams ? feed.Streams : 0);
        Begin(context, _streams.Count);
    }

    protected override void Issue(PlanContext context, int part)
    {
        Request read = context.NewRequest(StreamInfo);
        read.Keyspace = _feed.Database;
        read.Arguments.Add(FeedKeys.StreamKey(_feed, part));
        context.Issue(read);
    }

    protected override void OnPart(PlanContext context, int part, ReadOnlySpan<byte> reply) =>
        _streams.Set(part, reply);

    protected override void OnAllDone(PlanContext context)
    {
        ByteWriter reply = context.Reply;
        reply.MapHeader(9, context.Call.Protocol);
        Field(reply, "name"u8).Bulk(_feed.Name);
        Field(reply, "id"u8).Integer((long)_feed.Id);
        Field(reply, "db"u8).Integer(_feed.Database);
        Field(reply, "prefix"u8).Bulk(_feed.Prefix);
        Field(reply, "values"u8).Bulk(_feed.ValuesName);
        Field(reply, "state"u8).Bulk(_feed.StateName);
        Field(reply, "max-age"u8).Integer(_feed.MaxAgeSeconds);
        Field(reply, "max-bytes"u8).Integer(_feed.MaxBytes);
        Field(reply, "streams"u8).ArrayHeader(_streams.Count);
        for (int part = 0; part < _streams.Count; part++)
            reply.Write(_streams[part]);
        _streams.Release();
        context.Finish();
    }

    private static ByteWriter Field(ByteWriter reply, ReadOnlySpan<byte> name)
    {
        reply.Bulk(name);
        return reply;
    }
}
