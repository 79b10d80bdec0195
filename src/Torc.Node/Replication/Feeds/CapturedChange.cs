using Torc.Core.Rows;
using Torc.Node.Replication.Notifications;

namespace Torc.Node.Replication.Feeds;

/// <summary>
/// A change of a key that change feeds cover, before it becomes an entry for each feed. If only the key's coordinator
/// has the value, it sends this record to the transaction that has locked the key.
/// <code>
///  event u8 | kind u8 | expiry time i64 | snapshot feed ID u64 | old value | deleted elements | new value
///  Each of the last three is: is present u8 | blob
/// </code>
/// </summary>
/// <param name="Event">
/// The number of the keyspace notification (<see cref="KeyEvents"/>), or 0 if the change is one step of a larger
/// command, which then determines the event.
/// </param>
/// <param name="Kind">The type of the key afterward.</param>
/// <param name="ExpiryMs">Its expiry time afterward, or 0.</param>
/// <param name="SnapshotFeedId">The ID of the only feed that gets this as a snapshot, or 0 for a real change.</param>
/// <param name="Values">The values that any of the feeds needs.</param>
internal sealed record CapturedChange(
    byte Event, RowKind Kind, long ExpiryMs, ulong SnapshotFeedId, ChangeValues Values)
{
    public static byte[] Encode(IEnumerable<CapturedChange> changes)
    {
        using var to = new ByteWriter();
        foreach (CapturedChange change in changes)
        {
            to.WriteByte(change.Event);
            to.WriteByte((byte)change.Kind);
            to.WriteInt64(change.ExpiryMs);
            to.WriteUInt64(change.SnapshotFeedId);
            WritePart(to, change.Values.Old);
            WritePart(to, change.Values.Deleted);
            WritePart(to, change.Values.New);
        }
        return to.Written.ToArray();
    }

    public static List<CapturedChange> Decode(ReadOnlySpan<byte> bytes)
    {
        List<CapturedChange> changes = [];
        for (var from = new ByteReader(bytes); !from.IsFullyRead;)
        {
            changes.Add(new CapturedChange(
                from.ReadByte(), (RowKind)from.ReadByte(), from.ReadInt64(), from.ReadUInt64(),
                new ChangeValues(ReadPart(ref from), ReadPart(ref from), ReadPart(ref from))));
            Check.That(!from.Failed);
        }
        return changes;
    }

    private static void WritePart(ByteWriter to, byte[]? part)
    {
        to.WriteByte(part is null ? (byte)0 : (byte)1);
        if (part is not null)
            to.WriteBlob(part);
    }

    private static byte[]? ReadPart(ref ByteReader from) => from.ReadByte() == 0 ? null : from.ReadBlob().ToArray();
}
