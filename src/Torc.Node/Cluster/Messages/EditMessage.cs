using Torc.Core.Rows;
using Torc.Core.Rows.Large;

namespace Torc.Node.Cluster.Messages;

/// <summary>
/// Sends an update of a long row to a replica as only the change from the previous row (the base): <c>flags u8 | base
/// checksum u32 | base version 16 | write message</c>. The row in the write message is a <see cref="Difference"/>. A
/// replica that has a different base row answers <see cref="WriteStatus.NeedsFullRow"/>.
/// </summary>
/// <remarks>
/// Flag 1 is IsLarge, and flag 2 is IsPromised. A <see cref="PeerMessageKind.EditProposal"/>, which combines both Paxos
/// phases, has the same body, and is answered like a <see cref="ProposalMessage"/>.
/// </remarks>
public readonly ref struct EditMessage
{
    private const int HeadBytes = 21;
    private const byte Large = 1, Promised = 2;

    private byte Flags { get; init; }

    /// <summary>
    /// Whether the base is a large row, which is edited in place. Its checksum is then a
    /// <see cref="LargeRow.Checksum"/> of its elements instead of a CRC of the encoded row.
    /// </summary>
    public bool IsLarge => (Flags & Large) != 0;

    /// <summary>
    /// Whether the replicas have promised to accept this write (Paxos phase 1). It is then handled as an ordinary
    /// write. An edit that skipped phase 1 is accepted only if its sender was the key's last writer.
    /// </summary>
    public bool IsPromised => (Flags & Promised) != 0;

    public uint BaseChecksum { get; private init; }

    /// <summary>The version of the row on which the edit is based.</summary>
    public Version BaseVersion { get; private init; }

    public ulong Operation { get; private init; } // the sender's operation ID, which the reply repeats

    public byte Keyspace { get; private init; }

    public Version Version { get; private init; }

    public ReadOnlySpan<byte> Key { get; private init; }

    public ReadOnlySpan<byte> Difference { get; private init; }

    /// <summary>An edit of a large row, for <see cref="TryApplyTo"/> on the node that has computed it.</summary>
    public static EditMessage OfLargeRow(Version version, ReadOnlySpan<byte> difference, Version last, uint checksum) =>
        new() { Flags = Large, Version = version, Difference = difference, BaseVersion = last, BaseChecksum = checksum };

    /// <summary>Returns the embedded write message.</summary>
    public static ReadOnlySpan<byte> WriteBodyOf(ReadOnlySpan<byte> body) =>
        body.Length < HeadBytes ? default : body[HeadBytes..];

    public static void WriteTo(
        PeerBuffer to, ushort partition, ulong operation, byte keyspace, ReadOnlySpan<byte> key,
            Version version, ReadOnlySpan<byte> difference, Version last, uint lastChecksum,
        bool isLarge = false, bool isPromised = false, PeerMessageKind kind = PeerMessageKind.Edit)
    {
        ByteWriter body = to.Begin(kind, partition);
        body.WriteByte((byte)((isLarge ? Large : 0) | (isPromised ? Promised : 0)));
        body.WriteUInt32(lastChecksum);
        body.WriteVersion(last);
        WriteMessage.WriteBody(body, operation, keyspace, key, version, difference);
        to.End();
    }

    /// <summary>Computes the edited row. Returns false if the given row differs from the sender's.</summary>
    public bool TryApplyTo(scoped in RowView row, ByteWriter scratch, out RowView edited)
    {
        edited = default;
        if (row.MaxVersion != BaseVersion)
            return false;
        uint checksum = IsLarge ? LargeRow.ChecksumOf(row) : Crc32C.Compute(row.Encoded);
        // A large row that is not loaded into memory has no checksum.
        bool isUnchecked = IsLarge && row.HasValue
            && (checksum == LargeRow.NoChecksum || BaseChecksum == LargeRow.NoChecksum);
        if (checksum != BaseChecksum && !isUnchecked)
            return false;
        if (row.Large is LargeRow large && large.TryEdit(Version, Difference, out edited))
            return true;
        if (row.IsChunked || !Base.Difference.TryApply(row.Encoded, Difference, scratch)
            || !RowView.TryDecode(Version, scratch.Written, out edited))
            return false;
        // Reject the edit that re-sorts a large collection by element name. Its byte difference only sets the "sorted"
        // flag, so applying it here would mark the row as sorted without moving any element.
        return !IsLarge || !NameOrder.IsOrderedByName(edited.Kind, edited.Value)
            || NameOrder.IsOrderedByName(row.Kind, row.Value);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out EditMessage message)
    {
        var reader = new ByteReader(body);
        message = new EditMessage
        {
            Flags = reader.ReadByte(),
            BaseChecksum = reader.ReadUInt32(),
            BaseVersion = reader.ReadVersion(),
            Operation = reader.ReadUInt64(),
            Keyspace = reader.ReadByte(),
            Version = reader.ReadVersion(),
            Key = reader.ReadBlob(),
            Difference = reader.ReadBlob(),
        };
        return !reader.Failed && reader.Remaining == 0 && message.BaseVersion.IsValid && message.Version.IsValid
            && message.BaseVersion < message.Version && message.Flags <= (Large | Promised);
    }
}
