namespace Torc.Node.Replication.Notifications;

/// <summary>
/// A key event on its way from a shard or session to the node's pub/sub broker: <c>event code u8 | keyspace u8 | key
/// blob</c>. Events for client-side caching have reserved codes, and append <c>client u64 | change number u64 |
/// change ID u64</c>. A MONITOR line uses the same format, with its text in place of the key, so that it is sent at the
/// same time as the replies to its batch of requests.
/// </summary>
public readonly ref struct KeyEventRecord
{
    /// <summary>
    /// A row was stored. <see cref="Client"/> is the writer (<see cref="Contracts.Writers"/>), and
    /// <see cref="ChangeNumber"/> is the write's sequence number.
    /// </summary>
    internal const byte Stored = 255;

    /// <summary>Many keys were removed at once, as by FLUSHDB.</summary>
    internal const byte Flushed = 254;

    /// <summary>
    /// A client has read the key. <see cref="ChangeNumber"/> is the sequence number of the last write before its command
    /// began.
    /// </summary>
    internal const byte WasRead = 253;

    /// <summary>A line for MONITOR.</summary>
    internal const byte ForMonitors = 252;

    public byte EventCode { get; private init; }

    public byte Keyspace { get; private init; }

    public ReadOnlySpan<byte> Key { get; private init; }

    /// <summary>The client's ID. Set only if <see cref="IsTrackingEvent"/> is true.</summary>
    internal long Client { get; private init; }

    /// <summary>
    /// A sequence number from <see cref="ChangeNumbers"/>. Set only if <see cref="IsTrackingEvent"/> is true.
    /// </summary>
    internal long ChangeNumber { get; private init; }

    /// <summary>For <see cref="Stored"/>, a number that is the same on all replicas that make the change.</summary>
    internal ulong ChangeId { get; private init; }

    internal bool IsTrackingEvent => EventCode >= WasRead;

    public static void Write(ByteWriter to, byte number, byte keyspace, ReadOnlySpan<byte> key)
    {
        to.WriteByte(number);
        to.WriteByte(keyspace);
        to.WriteBlob(key);
    }

    internal static void Write(
        ByteWriter to, byte number, ReadOnlySpan<byte> key, long client, long change, ulong changeId = 0)
    {
        Write(to, number, keyspace: 0, key);
        to.WriteUInt64((ulong)client);
        to.WriteUInt64((ulong)change);
        to.WriteUInt64(changeId);
    }

    public static KeyEventRecord Read(ref ByteReader from)
    {
        var record = new KeyEventRecord { EventCode = from.ReadByte(), Keyspace = from.ReadByte(), Key = from.ReadBlob() };
        return record.IsTrackingEvent
            ? record with { Client = from.ReadInt64(), ChangeNumber = from.ReadInt64(), ChangeId = from.ReadUInt64() }
            : record;
    }
}
