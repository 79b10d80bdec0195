using System.Text;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.ScatterGather;

/// <summary>
/// The outcome of a task (one shard's share of a distributed query). The numbers are part of the wire format, and must
/// not change.
/// </summary>
public enum GatherStatus : byte
{
    Done = 1,

    /// <summary>
    /// The shard cannot currently answer for some partitions, and returns no result. Another replica may be able to.
    /// </summary>
    Refused = 2,

    /// <summary>The task failed with an error that any replica would return.</summary>
    Failed = 3,

    /// <summary>Some partitions belong to another shard, because the sender assumed the wrong shard count.</summary>
    Misdirected = 4,
}

/// <summary>A shard's reply to a <see cref="TaskRequest"/>, sent as a RESP bulk string.</summary>
/// <remarks>
/// <code>
/// | status u8 | done:         digests blob | payload
///               refused:      count u16 | partitions u16 … | error text
///               failed:       error text
///               misdirected:  the node's number of shards u16
/// </code>
/// A RESP error instead means that the node does not accept requests or was unreachable, and counts as a refusal of all
/// partitions.
/// </remarks>
internal sealed record TaskReply(GatherStatus Status)
{
    /// <summary>The hashes by which replicas' data is compared, encoded by <see cref="TaskDigests"/>.</summary>
    public ReadOnlyMemory<byte> Digests { get; private init; }

    /// <summary>The shard's partial result or, if the task asked for it, a list of keys and their row hashes.</summary>
    public ReadOnlyMemory<byte> Payload { get; private init; }

    /// <summary>The refused partitions, or null if all of the task's partitions were refused.</summary>
    public ushort[]? Refused { get; private init; }

    public string Text { get; private init; } = "";

    public int Shards { get; private init; }

    public static TaskReply Read(ReadOnlySpan<byte> reply)
    {
        if (ReplyReader.IsError(reply))
            return new TaskReply(GatherStatus.Refused) { Text = ReplyReader.ErrorText(reply).Text() };
        var from = new ByteReader(ReplyReader.BulkOf(reply));
        var status = (GatherStatus)from.ReadByte();
        TaskReply? answer = status switch
        {
            GatherStatus.Done =>
                new TaskReply(status) { Digests = from.ReadBlob().ToArray(), Payload = from.TakeRest().ToArray() },
            GatherStatus.Refused =>
                new TaskReply(status) { Refused = TaskRequest.ReadPartitions(ref from), Text = from.TakeRest().Text() },
            GatherStatus.Failed => new TaskReply(status) { Text = from.TakeRest().Text() },
            GatherStatus.Misdirected when from.ReadUInt16() is > 0 and var shards => new TaskReply(status) { Shards = shards },
            _ => null,
        };
        return answer is not null && from.IsFullyRead
            ? answer
            : new TaskReply(GatherStatus.Failed) { Text = TaskCommand.MalformedError };
    }

    public static void WriteDone(ByteWriter to, ReadOnlySpan<byte> digests, ReadOnlySpan<byte> payload)
    {
        Span<byte> bytes = to.ReserveBulk(1 + sizeof(int) + digests.Length + payload.Length);
        bytes[0] = (byte)GatherStatus.Done;
        System.Buffers.Binary.BinaryPrimitives.WriteInt32LittleEndian(bytes[1..], digests.Length);
        digests.CopyTo(bytes[(1 + sizeof(int))..]);
        payload.CopyTo(bytes[^payload.Length..]);
    }

    public static void WriteRefused(ByteWriter to, ReadOnlySpan<ushort> partitions, string why)
    {
        using var bytes = new ByteWriter();
        bytes.WriteByte((byte)GatherStatus.Refused);
        TaskRequest.WritePartitions(bytes, partitions);
        bytes.Write(Encoding.UTF8.GetBytes(why));
        to.Bulk(bytes.Written);
    }

    public static void WriteFailed(ByteWriter to, string error) =>
        to.Bulk([(byte)GatherStatus.Failed, .. Encoding.UTF8.GetBytes(error)]);

    public static void WriteMisdirected(ByteWriter to, int shards) =>
        to.Bulk([(byte)GatherStatus.Misdirected, (byte)shards, (byte)(shards >> 8)]);
}
