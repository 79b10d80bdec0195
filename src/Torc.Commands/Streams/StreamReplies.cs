using Torc.Commands.Collections;
using Torc.Core.Rows.Streams;
using Torc.Protocols.Resp;

namespace Torc.Commands.Streams;

/// <summary>
/// Writes stream entries to replies, each as an ID and its field-value pairs. Entries share field names in storage, so
/// a reply can be larger than the stream and must be checked against the size limit as it grows.
/// </summary>
internal static class StreamReplies
{
    public static void Entry(this ByteWriter reply, StreamId id, StreamFields fields)
    {
        reply.ArrayHeader(2);
        reply.IdAndFields(id, fields);
    }

    /// <summary>An entry as XREADGROUP CLAIM returns it, with its idle time and its earlier deliveries.</summary>
    public static void Entry(this ByteWriter reply, StreamId id, StreamFields fields, long idleMs, long deliveries)
    {
        reply.ArrayHeader(4);
        reply.IdAndFields(id, fields);
        reply.Integer(idleMs);
        reply.Integer(deliveries);
    }

    private static void IdAndFields(this ByteWriter reply, StreamId id, StreamFields fields)
    {
        reply.Id(id);
        reply.ArrayHeader(fields.Remaining * 2);
        while (fields.MoveNext())
        {
            reply.Bulk(fields.Name);
            reply.Bulk(fields.Value);
        }
    }

    /// <summary>
    /// Writes up to <paramref name="countMax"/> entries. Returns false if the reply, which began at
    /// <paramref name="start"/>, exceeded the size limit and became an error.
    /// </summary>
    public static bool Entries(this ByteWriter reply, StreamEntries entries, int countMax, int start)
    {
        int count = entries.CountUpTo(countMax);
        reply.ArrayHeader(count);
        while (count-- > 0 && entries.MoveNext())
        {
            reply.Entry(entries.Id, entries.Fields);
            if (ReplyLimit.FailIfExceeded(reply, start))
                return false;
        }
        return true;
    }

    /// <summary>Converts a COUNT argument to a limit. 0 or less means no limit.</summary>
    public static int LimitOf(long count) => count <= 0 ? int.MaxValue : (int)Math.Min(count, int.MaxValue);
}
