using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Torc.Core.Rows.Chunks;

/// <summary>
/// Identifies a chunk of a large value by its content: the first half of its SHA-256 hash, followed by its length as a
/// u32. The hash is cryptographic because clients control the content, and could otherwise craft a collision.
/// </summary>
public readonly record struct ChunkId(Unsigned128 Hash, int Length)
{
    public const int Bytes = HashBytes + sizeof(int);

    private const int HashBytes = 16;

    public static ChunkId Of(ReadOnlySpan<byte> chunk)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(chunk, hash);
        return new ChunkId(Unsigned128.ReadLittleEndian(hash), chunk.Length);
    }

    public static ChunkId Read(ReadOnlySpan<byte> bytes) =>
        new(Unsigned128.ReadLittleEndian(bytes), BinaryPrimitives.ReadInt32LittleEndian(bytes[HashBytes..]));

    public void Write(Span<byte> to)
    {
        Hash.WriteLittleEndian(to);
        BinaryPrimitives.WriteInt32LittleEndian(to[HashBytes..], Length);
    }

    public void Write(ByteWriter to)
    {
        Write(to.GetSpan(Bytes));
        to.Advance(Bytes);
    }

    public byte[] ToArray()
    {
        byte[] bytes = new byte[Bytes];
        Write(bytes);
        return bytes;
    }
}
