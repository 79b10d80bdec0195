using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using Torc.Core.Maps;
using Torc.Core.Rows;

namespace Torc.Node.Cluster.Messages;

/// <summary>
/// Identifies the row on which a single-round-trip update ran, so that a replica can compare it with its own row.
/// </summary>
/// <param name="Version">The row's version, or none if the row is absent.</param>
/// <param name="IsDeleted">The row is absent or a tombstone.</param>
/// <param name="GcWatermark">
/// The timestamp up to which the coordinator may have collected the tombstones of the row's partition.
/// </param>
public readonly record struct ProposalBase(Version Version, bool IsDeleted, ulong GcWatermark);

/// <summary>
/// Combines both Paxos phases, so that an update commits in one round trip (from cluster level 7 on):
/// <c>base version 16 | base is deleted u8 | GC watermark u64 | write message</c>. A replica that stores the row
/// answers with a <see cref="WriteReply"/>, and any other with a <see cref="ProposalRefusal"/>.
/// </summary>
public ref struct ProposalMessage
{
    private const int DeletedOffset = 16, WatermarkOffset = 17, BaseBytes = 25;

    private WriteMessage _write;

    public ProposalBase Base { readonly get; private set; }

    [UnscopedRef]
    public readonly ref readonly WriteMessage Write => ref _write;

    public static ReadOnlySpan<byte> WriteBodyOf(ReadOnlySpan<byte> body) =>
        body.Length < BaseBytes ? default : body[BaseBytes..];

    public static void WriteTo(
        PeerBuffer to, ushort partition, ulong operation, byte keyspace, ReadOnlySpan<byte> key, in RowView row,
        in ProposalBase basis)
    {
        ByteWriter body = to.Begin(PeerMessageKind.Proposal, partition);
        Span<byte> head = body.GetSpan(BaseBytes)[..BaseBytes];
        VersionCodec.Write(head, basis.Version);
        head[DeletedOffset] = basis.IsDeleted ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteUInt64LittleEndian(head[WatermarkOffset..], basis.GcWatermark);
        body.Advance(BaseBytes);
        WriteMessage.WriteBody(body, operation, keyspace, key, row.MaxVersion, row.Encoded);
        to.End();
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out ProposalMessage message)
    {
        message = default;
        if (!WriteMessage.TryRead(WriteBodyOf(body), out message._write))
            return false;
        ulong watermark = BinaryPrimitives.ReadUInt64LittleEndian(body[WatermarkOffset..]);
        var basis = new ProposalBase(VersionCodec.Read(body), body[DeletedOffset] != 0, watermark);
        message.Base = basis;
        Version version = message._write.Delta.MaxVersion;
        return basis.Version < version && basis.GcWatermark < version.Stamp;
    }
}

/// <summary>
/// A replica has not accepted a <see cref="ProposalMessage"/>, and never will: <c>operation u64 | keyspace u8 |
/// proposed version 16 | key blob</c>. It names the key because the command may have committed on the other replicas
/// and ended, in which case the coordinator must still send this replica the row. If the proposal was being passed from
/// replica to replica (<see cref="ProposalChain"/>), the refusal may end with <c>acceptor u16</c>, the last replica of
/// that chain.
/// </summary>
public readonly ref struct ProposalRefusal
{
    public ulong Operation { get; private init; }

    public byte Keyspace { get; private init; }

    public Version Proposed { get; private init; }

    public ReadOnlySpan<byte> Key { get; private init; }

    /// <summary>The replica that will not accept the proposal, or null for the sender.</summary>
    public ushort? Acceptor { get; private init; }

    public static void Write(
        PeerBuffer to, ushort partition, ulong operation, byte keyspace, ReadOnlySpan<byte> key, Version proposed,
        ushort? acceptor = null)
    {
        ByteWriter body = to.Begin(PeerMessageKind.ProposalRefusal, partition);
        body.WriteUInt64(operation);
        body.WriteByte(keyspace);
        body.WriteVersion(proposed);
        body.WriteBlob(key);
        if (acceptor is { } node)
            body.WriteUInt16(node);
        to.End();
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out ProposalRefusal message)
    {
        var reader = new ByteReader(body);
        message = new ProposalRefusal
        {
            Operation = reader.ReadUInt64(),
            Keyspace = reader.ReadByte(),
            Proposed = reader.ReadVersion(),
            Key = reader.ReadBlob(),
            Acceptor = reader.Remaining > 0 ? reader.ReadUInt16() : null,
        };
        return reader.IsFullyRead && message.Keyspace < KeyspaceSettings.DataKeyspacesMax;
    }
}
