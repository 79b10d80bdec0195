namespace Torc.Node.Cluster.Messages;

/// <summary>The numbers are part of the wire format.</summary>
public enum GrantStep : byte
{
    Ask = 1,
    Granted = 2,
    Renew = 3,
    Renewed = 4,
    Revoke = 5,
    RevokeAll = 6,
    Confirm = 7,
}

/// <summary>
/// A step of the protocol for local reads (docs/internals/local-reads.md). Fields that a step does not use are zero.
/// <code>
///   step u8 | holder u64 | lease u64 | sequence u64 | asked i64 | ignored count i64 | key hash u64 | digest u64 |
///   keyspace u8 | key blob
/// </code>
/// </summary>
/// <param name="Step">What the message says.</param>
/// <param name="Holder">Identifies the holder's shard and process.</param>
/// <param name="Lease">Identifies the lease among all that the grantor's node has ever issued.</param>
/// <param name="Sequence">The number of the lease's revocations that the sender has sent or applied.</param>
public readonly record struct GrantMessage(GrantStep Step, ulong Holder, ulong Lease = 0, ulong Sequence = 0)
{
    /// <summary>When the holder asked for the grant or the renewal, by its own monotonic clock.</summary>
    public long AskedMicros { get; init; }

    /// <summary>How often the holder had relied on a peer's silence when it asked for the grant.</summary>
    public long IgnoredCount { get; init; }

    /// <summary>The hash of the database and the key.</summary>
    public ulong KeyHash { get; init; }

    /// <summary>The digest of the grantor's row, after <see cref="Scramble"/>.</summary>
    public ulong Digest { get; init; }

    public byte Keyspace { get; init; }

    /// <summary>Whether a message asks for a row's digest or has one, as the messages of a read do.</summary>
    public static bool IsAboutRow(ReadOnlySpan<byte> body) =>
        body is [(byte)GrantStep.Ask or (byte)GrantStep.Granted, ..];

    /// <summary>Ties a digest to its key, in case another key has the same hash. A second call undoes it.</summary>
    public static ulong Scramble(ulong digest, ReadOnlySpan<byte> key) => digest ^ Crc32C.Compute(key);

    public static bool TryRead(ReadOnlySpan<byte> body, out GrantMessage message, out ReadOnlySpan<byte> key)
    {
        var from = new ByteReader(body);
        message = new GrantMessage((GrantStep)from.ReadByte(), from.ReadUInt64(), from.ReadUInt64(), from.ReadUInt64())
        {
            AskedMicros = from.ReadInt64(),
            IgnoredCount = from.ReadInt64(),
            KeyHash = from.ReadUInt64(),
            Digest = from.ReadUInt64(),
            Keyspace = from.ReadByte(),
        };
        key = from.ReadBlob();
        return from.IsFullyRead && message.Step is >= GrantStep.Ask and <= GrantStep.Confirm;
    }

    public void Write(PeerBuffer to, ushort partition, ReadOnlySpan<byte> key = default)
    {
        ByteWriter body = to.Begin(PeerMessageKind.Grant, partition);
        body.WriteByte((byte)Step);
        body.WriteUInt64(Holder);
        body.WriteUInt64(Lease);
        body.WriteUInt64(Sequence);
        body.WriteInt64(AskedMicros);
        body.WriteInt64(IgnoredCount);
        body.WriteUInt64(KeyHash);
        body.WriteUInt64(Digest);
        body.WriteByte(Keyspace);
        body.WriteBlob(key);
        to.End();
    }
}
