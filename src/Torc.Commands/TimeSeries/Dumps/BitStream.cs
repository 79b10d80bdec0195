namespace Torc.Commands.TimeSeries.Dumps;

/// <summary>Reads or writes fields of up to 64 bits, starting with the lowest bit of each byte and field.</summary>
internal sealed class BitStream(byte[] bytes)
{
    public byte[] Bytes => bytes;

    public long Position { get; private set; }

    /// <summary>Negative after a read beyond the end, which returns zeros.</summary>
    public long BitsLeft => (bytes.Length * 8L) - Position;

    public ulong Read(int width)
    {
        ulong field = 0;
        for (int done = 0; done < width;)
        {
            int shift = (int)(Position % 8), count = Math.Min(8 - shift, width - done);
            if (BitsLeft > 0)
                field |= (ulong)((bytes[Position / 8] >> shift) & ((1 << count) - 1)) << done;
            done += count;
            Position += count;
        }
        return field;
    }

    /// <summary>Writes the low bits of a field.</summary>
    public void Write(ulong field, int width)
    {
        for (int done = 0; done < width;)
        {
            int shift = (int)(Position % 8), count = Math.Min(8 - shift, width - done);
            bytes[Position / 8] |= (byte)(((int)(field >> done) & ((1 << count) - 1)) << shift);
            done += count;
            Position += count;
        }
    }

    public void Clear()
    {
        Array.Clear(bytes);
        Position = 0;
    }
}
