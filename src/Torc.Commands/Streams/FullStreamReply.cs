using Torc.Core.Rows.Streams;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Streams;

/// <summary>The extra sections of XINFO STREAM FULL: entries, groups, consumers and pending entries.</summary>
internal static class FullStreamReply
{
    /// <param name="reply">The reply, which already contains the stream's summary fields.</param>
    /// <param name="start">The offset at which the reply began, for checking its size.</param>
    /// <param name="stream">The stream.</param>
    /// <param name="countMax">
    /// The limit on listed entries, and on the pending entries listed for each group and consumer.
    /// </param>
    /// <param name="request">The client's command.</param>
    public static void Write(ByteWriter reply, int start, in StreamView stream, int countMax, Request request)
    {
        RespProtocol protocol = request.Protocol;
        reply.Bulk("entries"u8);
        if (!reply.Entries(stream.Entries(StreamId.Zero, StreamId.Max), countMax, start))
            return;
        reply.Bulk("groups"u8);
        var progress = new StreamProgress(stream);
        // Only a stream that has used features of Redis 8 stores a section for idempotent producers.
        bool hasRedis8Fields = stream.Producers(nowMs: 0).IsStored;
        StreamGroups groups = stream.GroupList;
        reply.ArrayHeader(groups.Count);
        while (groups.MoveNext())
        {
            using StreamGroup group = groups.Open();
            reply.MapHeader(hasRedis8Fields ? 8 : 7, protocol);
            reply.Bulk("name"u8);
            reply.Bulk(groups.Name);
            InfoCommands.WriteProgress(reply, group, progress, request);
            InfoCommands.WriteField(reply, "pel-count"u8, group.PendingCount);
            if (hasRedis8Fields)
                InfoCommands.WriteField(reply, "nacked-count"u8, group.ReleasedCount);
            Pending(reply, group, consumer: -1, countMax);
            Consumers(reply, group, countMax, protocol);
        }
    }

    private static void Consumers(ByteWriter reply, StreamGroup group, int countMax, RespProtocol protocol)
    {
        reply.Bulk("consumers"u8);
        reply.ArrayHeader(group.Consumers.Length);
        foreach (int index in group.ConsumersByName())
        {
            StreamConsumer consumer = group.Consumers[index];
            reply.MapHeader(5, protocol);
            reply.Bulk("name"u8);
            reply.Bulk(group.NameOf(index));
            InfoCommands.WriteField(reply, "seen-time"u8, consumer.SeenMs);
            InfoCommands.WriteField(reply, "active-time"u8, consumer.ActiveMs);
            InfoCommands.WriteField(reply, "pel-count"u8, consumer.Pending);
            Pending(reply, group, index, countMax);
        }
    }

    /// <summary>
    /// Writes one consumer's pending entries or, if the consumer is -1, all of the group's with their owners.
    /// </summary>
    private static void Pending(ByteWriter reply, StreamGroup group, int consumer, int countMax)
    {
        bool allConsumers = consumer < 0;
        int count = (int)Math.Min(allConsumers ? group.PendingCount : group.Consumers[consumer].Pending, countMax);
        reply.Bulk("pending"u8);
        reply.ArrayHeader(count);
        foreach (PendingEntry entry in group.PendingFrom(StreamId.Zero, allConsumers ? null : consumer).Take(count))
        {
            reply.ArrayHeader(allConsumers ? 4 : 3);
            reply.Id(entry.Id);
            if (allConsumers)
                reply.Bulk(group.OwnerOf(entry));
            reply.Integer(entry.DeliveredMs);
            reply.Integer(entry.Deliveries);
        }
    }
}
