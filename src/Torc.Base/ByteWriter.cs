using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Torc.Base;

/// <summary>
/// A growable, single-owner byte buffer backed by <see cref="BytePool"/>, with little-endian helpers for codecs.
/// <see cref="Dispose"/> returns the array to the pool. Debug builds overwrite it first, to expose use after free.
/// </summary>
public sealed class ByteWriter : IBufferWriter<byte>, IDisposable
{
    /// <summary>The size of the array that <see cref="Small"/> allocates. No pooled array has this size.</summary>
    private const int UnpooledBytes = 56;

    private byte[] _bytes;

    public ByteWriter(int capacity = 256) => _bytes = BytePool.Rent(Math.Max(capacity, 16));

    private ByteWriter(byte[] bytes) => _bytes = bytes;

    /// <summary>
    /// A buffer that uses the pool only once it grows. The pool keeps one array of each size for a thread and takes a
    /// lock for any other, so allocating is faster when many short buffers are in use at once.
    /// </summary>
    public static ByteWriter Small() => new(new byte[UnpooledBytes]);

    /// <summary>Bytes written so far.</summary>
    public int Length { get; private set; }

    /// <summary>The offset of the latest <see cref="Mark"/>, or -1 if there is none or its byte was dropped.</summary>
    public int MarkedOffset { get; private set; } = -1;

    /// <summary>The number of bytes that the buffer can hold without growing.</summary>
    public int Capacity => _bytes.Length;

    public ReadOnlySpan<byte> Written => _bytes.AsSpan(0, Length);

    /// <summary>The written bytes as memory; valid until the next write, <see cref="Clear"/> or <see cref="Dispose"/>.</summary>
    public ReadOnlyMemory<byte> WrittenMemory => _bytes.AsMemory(0, Length);

    /// <summary>Marks the byte that is written next, so that a reader of the buffer can find it.</summary>
    public void Mark() => MarkedOffset = Length;

    public void Advance(int count)
    {
        Check.That(count >= 0 && count <= _bytes.Length - Length);
        Length += count;
    }

    public Span<byte> GetSpan(int sizeHint = 0)
    {
        Reserve(Math.Max(sizeHint, 1));
        return _bytes.AsSpan(Length);
    }

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        Reserve(Math.Max(sizeHint, 1));
        return _bytes.AsMemory(Length);
    }

    public void WriteByte(byte value)
    {
        Reserve(1);
        _bytes[Length++] = value;
    }

    public void Write(ReadOnlySpan<byte> data)
    {
        Reserve(data.Length);
        data.CopyTo(_bytes.AsSpan(Length));
        Length += data.Length;
    }

    public void WriteUInt16(ushort value)
    {
        BinaryPrimitives.WriteUInt16LittleEndian(GetSpan(2), value);
        Length += 2;
    }

    public void WriteUInt32(uint value)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(GetSpan(4), value);
        Length += 4;
    }

    public void WriteUInt64(ulong value)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(GetSpan(8), value);
        Length += 8;
    }

    public void WriteInt64(long value) => WriteUInt64((ulong)value);

    /// <summary>Writes a 32-bit little-endian length, and then the bytes.</summary>
    public void WriteBlob(ReadOnlySpan<byte> data)
    {
        WriteUInt32((uint)data.Length);
        Write(data);
    }

    /// <summary>Writable view of bytes already written, for lengths and checksums known only afterwards.</summary>
    public Span<byte> Patch(int offset, int length)
    {
        Check.That(offset >= 0 && length >= 0 && offset + length <= Length);
        return _bytes.AsSpan(offset, length);
    }

    /// <summary>Drops everything after the first <paramref name="length"/> bytes.</summary>
    public void Truncate(int length)
    {
        Check.That(length >= 0 && length <= Length);
        Length = length;
        if (MarkedOffset >= length)
            MarkedOffset = -1;
    }

    /// <summary>Drops the first <paramref name="count"/> bytes; the others move to the front.</summary>
    public void DropFirst(int count)
    {
        if (count > 0)
            Written[count..].CopyTo(_bytes);
        Length -= count;
        MarkedOffset = Math.Max(MarkedOffset - count, -1);
    }

    public void Clear()
    {
        Length = 0;
        MarkedOffset = -1;
    }

    /// <summary>
    /// Empties the buffer for reuse. An array larger than <paramref name="keptBytesMax"/> returns to the pool.
    /// </summary>
    public void ClearAndTrim(int keptBytesMax)
    {
        Clear();
        if (_bytes.Length > keptBytesMax)
            Dispose();
    }

    public void Dispose()
    {
        byte[] bytes = _bytes;
        _bytes = [];
        Clear();
        if (!IsPooled(bytes))
            return;
#if DEBUG
        bytes.AsSpan().Fill(0xDD);
#endif
        BytePool.Return(bytes);
    }

    private static bool IsPooled(byte[] bytes) => bytes.Length is not (0 or UnpooledBytes);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void Reserve(int count)
    {
        if (_bytes.Length - Length < count)
            Grow(count);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private void Grow(int count)
    {
        int wanted = checked(Length + count);
        int doubled = (int)Math.Min(Math.Max((long)_bytes.Length * 2, 16), Array.MaxLength);
        byte[] larger = BytePool.Rent(Math.Max(wanted, doubled));
        _bytes.AsSpan(0, Length).CopyTo(larger);
        if (IsPooled(_bytes))
            BytePool.Return(_bytes);
        _bytes = larger;
    }
}
