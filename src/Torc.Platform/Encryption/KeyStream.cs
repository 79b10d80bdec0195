using System.Buffers.Binary;
using System.Numerics;
using System.Security.Cryptography;

namespace Torc.Platform.Encryption;

/// <summary>
/// AES-256 in counter mode (NIST SP 800-38A) for one file. A byte's counter is its offset divided by 16, as a 128-bit
/// big-endian number, so any range can be decrypted independently, and an append changes no earlier byte. .NET has no
/// counter mode, so this class encrypts the counter blocks in ECB mode. Thread-safe.
/// </summary>
internal sealed class KeyStream : IDisposable
{
    private const int BlockBytes = 16;

    /// <summary>How much key stream is generated at a time. It is small enough to stay in the L1 cache.</summary>
    private const int PieceBytes = 8 << 10;

    private static readonly ThreadLocal<byte[]> Piece = new(static () => new byte[PieceBytes]);

    private readonly Aes _aes = Aes.Create();
    private ICryptoTransform? _idle;

    internal KeyStream(ReadOnlySpan<byte> key)
    {
        _aes.SetKey(key);
#pragma warning disable CA5358 // The blocks are counters, each encrypted once: that is counter mode.
        _aes.Mode = CipherMode.ECB;
#pragma warning restore CA5358
        _aes.Padding = PaddingMode.None;
    }

    /// <summary>Encrypts or decrypts the bytes at a file offset. The two spans may be the same.</summary>
    internal void Apply(long offset, ReadOnlySpan<byte> from, Span<byte> to)
    {
        ICryptoTransform cipher = Interlocked.Exchange(ref _idle, null) ?? NewCipher();
        byte[] piece = Piece.Value!;
        for (int done = 0; done < from.Length;)
        {
            (long block, long skipped) = Math.DivRem(offset + done, BlockBytes);
            int count = Math.Min(from.Length - done, PieceBytes - (int)skipped);
            int streamBytes = ((int)skipped + count + BlockBytes - 1) & -BlockBytes;
            WriteCounters(piece.AsSpan(0, streamBytes), block);
            cipher.TransformBlock(piece, 0, streamBytes, piece, 0);
            Xor(from.Slice(done, count), piece.AsSpan((int)skipped, count), to.Slice(done, count));
            done += count;
        }
        Interlocked.Exchange(ref _idle, cipher)?.Dispose();
    }

    public void Dispose()
    {
        Interlocked.Exchange(ref _idle, null)?.Dispose();
        _aes.Dispose();
    }

    private ICryptoTransform NewCipher()
    {
        lock (_aes)
            return _aes.CreateEncryptor();
    }

    private static void WriteCounters(Span<byte> to, long first)
    {
        to.Clear();
        for (int at = sizeof(long); at < to.Length; at += BlockBytes)
            BinaryPrimitives.WriteInt64BigEndian(to[at..], first++);
    }

    private static void Xor(ReadOnlySpan<byte> from, ReadOnlySpan<byte> stream, Span<byte> to)
    {
        int at = 0;
        for (; at + Vector<byte>.Count <= from.Length; at += Vector<byte>.Count)
            (new Vector<byte>(from[at..]) ^ new Vector<byte>(stream[at..])).CopyTo(to[at..]);
        for (; at < from.Length; at++)
            to[at] = (byte)(from[at] ^ stream[at]);
    }
}
