using System.Buffers;
using System.Runtime.InteropServices;
using Torc.Base;
using Torc.Storage.Disk;

namespace Torc.Platform.Encryption;

/// <summary>
/// An open file of an <see cref="EncryptedDisk"/>. Encrypting two different plaintexts with the same key stream exposes
/// both, so this class prevents reuse instead of trusting the store. Only the first handle after a new salt may write,
/// it may not write after a truncation, and any bytes that it rewrites must be unchanged.
/// </summary>
/// <param name="file">The file on the underlying disk.</param>
/// <param name="stream">The key stream, or null for an unencrypted file.</param>
/// <param name="isWritable">True if nothing has been written with this key stream yet.</param>
internal sealed class EncryptedFile(IDiskFile file, KeyStream? stream, bool isWritable) : IDiskFile
{
    private const int WriteBytesMax = 256 << 10;
    private const int WordBytes = sizeof(ulong);

    private bool _isWritable = isWritable;
    private long _writtenEnd;

    public long Length => file.Length;

    public bool IsOutdated { get; init; }

    /// <summary>Encrypts and writes data. Only one thread may write at a time.</summary>
    public DiskOutcome Write(long offset, ReadOnlySpan<byte> data)
    {
        Check.That(_isWritable);
        if (stream is null)
            return file.Write(offset, data);
        byte[] rented = ArrayPool<byte>.Shared.Rent(Math.Min(data.Length, WriteBytesMax));
        DiskOutcome outcome = DiskOutcome.Done;
        for (int done = 0; done < data.Length && outcome == DiskOutcome.Done; done += WriteBytesMax)
        {
            Span<byte> encrypted = rented.AsSpan(0, Math.Min(data.Length - done, WriteBytesMax));
            stream.Apply(offset + done, data.Slice(done, encrypted.Length), encrypted);
            outcome = WriteEncrypted(offset + done, encrypted);
        }
        ArrayPool<byte>.Shared.Return(rented);
        return outcome;
    }

    public void Encode(long offset, Span<byte> data) => stream?.Apply(offset, data, data);

    public DiskOutcome Read(long offset, Span<byte> into)
    {
        DiskOutcome outcome = file.Read(offset, into);
        if (outcome == DiskOutcome.Done)
            Decrypt(offset, into);
        return outcome;
    }

    public bool TryReadCached(long offset, Span<byte> into)
    {
        if (!file.TryReadCached(offset, into))
            return false;
        Decrypt(offset, into);
        return true;
    }

    public void Sync() => file.Sync();

    public bool TryDropCache(long offset, long byteCount) => file.TryDropCache(offset, byteCount);

    public DiskOutcome SetLength(long length)
    {
        _isWritable &= length >= _writtenEnd;
        return file.SetLength(length);
    }

    public void Dispose()
    {
        file.Dispose();
        stream?.Dispose();
    }

    private DiskOutcome WriteEncrypted(long offset, ReadOnlySpan<byte> encrypted)
    {
        if (offset < _writtenEnd)
        {
            byte[] before = new byte[Math.Min(encrypted.Length, _writtenEnd - offset)];
            Check.That(file.Read(offset, before) != DiskOutcome.Done || encrypted.StartsWith(before));
        }
        DiskOutcome outcome = file.Write(offset, encrypted);
        if (outcome == DiskOutcome.Done)
            _writtenEnd = Math.Max(_writtenEnd, offset + encrypted.Length);
        return outcome;
    }

    /// <summary>
    /// Decrypts in place, but leaves unwritten space as zeros, which the store expects in a new file. Any run of two or
    /// more aligned 8-byte zero words counts as unwritten. Ciphertext matches that pattern with a probability of
    /// 2^-128.
    /// </summary>
    private void Decrypt(long offset, Span<byte> bytes)
    {
        if (stream is null)
            return;
        int first = (int)Math.Min(-offset & (WordBytes - 1), bytes.Length), done = 0;
        ReadOnlySpan<ulong> words = MemoryMarshal.Cast<byte, ulong>(bytes[first..]);
        for (int word = 0; words[word..].IndexOf(0UL) is >= 0 and int distance;)
        {
            int start = word + distance;
            word = words[start..].IndexOfAnyExcept(0UL) is >= 0 and int run ? start + run : words.Length;
            if (word - start < 2)
                continue;
            Span<byte> written = bytes[done..(first + (start * WordBytes))];
            stream.Apply(offset + done, written, written);
            done = first + (word * WordBytes);
        }
        stream.Apply(offset + done, bytes[done..], bytes[done..]);
    }
}
