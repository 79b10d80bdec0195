using System.Buffers.Binary;

namespace Torc.Commands.Dumps;

/// <summary>Writes a listpack. <see cref="PackedItems"/> describes the format.</summary>
internal sealed class ListPackWriter : IDisposable
{
    private const int HeadBytes = 6;
    private readonly ByteWriter _to = new();
    private int _items;

    public ListPackWriter() => Begin();

    public void Begin()
    {
        _to.Clear();
        _to.Write(stackalloc byte[HeadBytes]);
        _items = 0;
    }

    public void Number(long number)
    {
        int start = _to.Length;
        if (number is >= 0 and < 0x80)
        {
            _to.WriteByte((byte)number);
        }
        else
        {
            _to.WriteByte(0xF4); // 64-bit integer
            _to.WriteInt64(number);
        }
        EndItem(start);
    }

    public void Text(ReadOnlySpan<byte> text)
    {
        int start = _to.Length;
        if (text.Length < 1 << 6)
        {
            _to.WriteByte((byte)(0x80 | text.Length)); // string with a 6-bit length
        }
        else if (text.Length < 1 << 12)
        {
            _to.WriteByte((byte)(0xE0 | text.Length >> 8)); // string with a 12-bit length
            _to.WriteByte((byte)text.Length);
        }
        else
        {
            _to.WriteByte(0xF0); // string with a 32-bit length
            _to.WriteUInt32((uint)text.Length);
        }
        _to.Write(text);
        EndItem(start);
    }

    /// <summary>Finishes the listpack and returns its bytes.</summary>
    public ReadOnlySpan<byte> End()
    {
        _to.WriteByte(0xFF);
        Span<byte> head = _to.Patch(0, HeadBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(head, (uint)_to.Length);
        // A count of 65,535 means "unknown", so the reader has to count the items.
        BinaryPrimitives.WriteUInt16LittleEndian(head[4..], (ushort)Math.Min(_items, ushort.MaxValue));
        return _to.Written;
    }

    public void Dispose() => _to.Dispose();

    /// <summary>
    /// Writes the item's length for backward traversal (backlen). Each byte holds seven bits, and all bytes but the
    /// first have the high bit set.
    /// </summary>
    private void EndItem(int start)
    {
        int length = _to.Length - start, bits = 7;
        while (length >> bits != 0 && bits < 35)
            bits += 7;
        for (int shift = bits - 7; shift >= 0; shift -= 7)
            _to.WriteByte((byte)(length >> shift & 0x7F | (shift == bits - 7 ? 0 : 0x80)));
        _items++;
    }
}
