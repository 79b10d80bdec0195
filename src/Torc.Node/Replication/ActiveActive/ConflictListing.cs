using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.ActiveActive;

/// <summary>
/// A node's latest conflicts (keys whose writes lost to a concurrent write in another data center), which it sends to
/// another node inside a RESP string. HasOverflowed means that older conflicts were dropped to make room.
/// </summary>
/// <remarks>
/// <code>
/// has overflowed u8 | for each key: id u64, keyspace u8, name blob, is truncated u8, writes i64, last timestamp u64
/// </code>
/// </remarks>
internal sealed record ConflictListing(bool HasOverflowed, List<Conflict> Conflicts)
{
    // Merges the shards' logs, and keeps the conflicts with the newest timestamps.
    public static ConflictListing Of(IReadOnlyList<ConflictLog> logs, int count) => new(
        logs.Any(static log => log.HasOverflowed),
        [
            .. logs.SelectMany(static log => log.Entries)
                .OrderByDescending(static conflict => (conflict.LastStamp, conflict.Id)).Take(count),
        ]);

    /// <summary>Returns null if the reply is an error or malformed.</summary>
    public static ConflictListing? Read(ReadOnlySpan<byte> reply)
    {
        if (ReplyReader.IsError(reply))
            return null;
        var from = new ByteReader(ReplyReader.BulkOf(reply));
        var listing = new ConflictListing(from.ReadByte() != 0, []);
        while (from.Remaining > 0 && !from.Failed)
            listing.Conflicts.Add(Conflict.Read(ref from));
        return from.Failed ? null : listing;
    }

    public void Write(ByteWriter reply)
    {
        using var to = new ByteWriter();
        to.WriteByte(HasOverflowed ? (byte)1 : (byte)0);
        foreach (Conflict conflict in Conflicts)
            conflict.Write(to);
        reply.Bulk(to.Written);
    }
}
