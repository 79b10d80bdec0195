using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.HotKeys;

/// <summary>
/// The format in which a node reports its hot keys to another node, inside a RESP string. Each key is:
/// </summary>
/// <remarks>
/// <code>
/// | id u64 | database u8 | is truncated u8 | is coalesced u8 | name blob |
/// | reads: requests, bytes, microseconds f64 | writes: the same |
/// </code>
/// </remarks>
internal static class HotKeyListing
{
    /// <summary>
    /// The number of keys to report beyond those requested, because a key can be among the hottest in the cluster
    /// without being among the hottest on any single node.
    /// </summary>
    private const int ExtraKeys = 16;

    /// <summary>
    /// Returns this node's candidates for the cluster's <paramref name="count"/> hottest keys: its top keys by each
    /// metric.
    /// </summary>
    public static IEnumerable<HotKey> Of(NodeHotKeys hot, int count)
    {
        HotKey[] all = [.. hot.All];
        return Enum.GetValues<HotKeyOrder>().SelectMany(order => HotKey.Top(all, count + ExtraKeys, order))
            .DistinctBy(static key => key.Id);
    }

    public static void Write(ByteWriter reply, NodeHotKeys hot, int count)
    {
        using var to = new ByteWriter();
        foreach (HotKey key in Of(hot, count))
        {
            to.WriteUInt64(key.Id);
            to.Write([(byte)key.Database, key.IsTruncated ? (byte)1 : (byte)0, key.IsCoalesced ? (byte)1 : (byte)0]);
            to.WriteBlob(key.Name);
            Write(to, key.Reads);
            Write(to, key.Writes);
        }
        reply.Bulk(to.Written);
    }

    /// <summary>
    /// Appends the keys of a listing. Returns false, and appends nothing, if the reply is an error or malformed.
    /// </summary>
    public static bool TryRead(ReadOnlySpan<byte> reply, List<HotKey> into)
    {
        if (ReplyReader.IsError(reply))
            return false;
        var from = new ByteReader(ReplyReader.BulkOf(reply));
        var keys = new List<HotKey>();
        while (from.Remaining > 0 && !from.Failed)
        {
            (ulong id, byte database, bool isTruncated, bool isCoalesced) =
                (from.ReadUInt64(), from.ReadByte(), from.ReadByte() != 0, from.ReadByte() != 0);
            keys.Add(new HotKey(
                database, from.ReadBlob().ToArray(), isTruncated, ReadLoad(ref from), ReadLoad(ref from), isCoalesced)
            { Id = id });
        }
        if (!from.Failed)
            into.AddRange(keys);
        return !from.Failed;
    }

    private static void Write(ByteWriter to, KeyLoad load)
    {
        to.WriteInt64(BitConverter.DoubleToInt64Bits(load.Requests));
        to.WriteInt64(BitConverter.DoubleToInt64Bits(load.Bytes));
        to.WriteInt64(BitConverter.DoubleToInt64Bits(load.ProcessorMicros));
    }

    private static KeyLoad ReadLoad(ref ByteReader from) =>
        new(
            BitConverter.Int64BitsToDouble(from.ReadInt64()),
            BitConverter.Int64BitsToDouble(from.ReadInt64()),
            BitConverter.Int64BitsToDouble(from.ReadInt64()));
}
