using System.Buffers;
using System.Buffers.Text;

namespace Torc.Commands.PrefixIndexes;

/// <summary>
/// The state that a watcher has seen, as one digest per partition (<see cref="PrefixIndexPartition"/>). It does not
/// depend on a node or a time. Its text form is URL-safe Base64:
/// <code>
///  format u8: 1 | for each partition with keys: partition number delta varint, digest u48 | checksum u16
/// </code>
/// </summary>
internal sealed class Revision(int partitions)
{
    public const ulong DigestMask = (1UL << 48) - 1;

    private const byte Format = 1;

    private readonly ulong[] _digests = new ulong[partitions];

    public ulong this[ushort partition]
    {
        get => _digests[partition];
        set => _digests[partition] = value;
    }

    /// <summary>Returns null if the text is malformed, or comes from a cluster with more partitions.</summary>
    public static Revision? Parse(ReadOnlySpan<byte> text, int partitions)
    {
        byte[] bytes = new byte[Base64Url.GetMaxDecodedLength(text.Length)];
        if (Base64Url.DecodeFromUtf8(text, bytes, out _, out int length) != OperationStatus.Done || length <= sizeof(ushort) || bytes[0] != Format)
            return null;
        var revision = new Revision(partitions);
        var from = new ByteReader(bytes.AsSpan(1, length - 1));
        for (ulong partition = 0; from.Remaining > sizeof(ushort) && !from.Failed;)
        {
            if ((partition += Varint.Read(ref from)) >= (ulong)partitions)
                return null;
            revision._digests[partition] = from.ReadUInt32() | (ulong)from.ReadUInt16() << 32;
        }
        return from.ReadUInt16() == (ushort)StableHash.Hash64(bytes.AsSpan(0, length - sizeof(ushort))) && from.IsFullyRead ? revision : null;
    }

    public byte[] Encode()
    {
        using var to = new ByteWriter();
        to.WriteByte(Format);
        for (int partition = 0, before = 0; partition < _digests.Length; partition++)
        {
            if (_digests[partition] == 0)
                continue;
            Varint.Write(to, (ulong)(partition - before));
            to.WriteUInt32((uint)_digests[partition]);
            to.WriteUInt16((ushort)(_digests[partition] >> 32));
            before = partition;
        }
        to.WriteUInt16((ushort)StableHash.Hash64(to.Written));
        return Base64Url.EncodeToUtf8(to.Written);
    }
}
