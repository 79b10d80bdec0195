using Torc.Base;
using Torc.Scripts.Values;

namespace Torc.Scripts.Library;

/// <summary>
/// Builds a Lua string. Memory is charged to the script before it is allocated, so that even an unfinished result
/// cannot exceed the script's limit.
/// </summary>
internal sealed class TextBuilder(Heap heap, int capacity = 256) : IDisposable
{
    private const int ChargeAheadBytes = 1024;

    private readonly ByteWriter _bytes = new(capacity);
    private int _charged;

    public int Length => _bytes.Length;

    public ReadOnlySpan<byte> Written => _bytes.Written;

    public void WriteByte(byte value)
    {
        Charge(1);
        _bytes.WriteByte(value);
    }

    public void Write(ReadOnlySpan<byte> text)
    {
        Charge(text.Length);
        _bytes.Write(text);
    }

    /// <summary>Returns space to write to. Call <see cref="Advance"/> with the number of bytes written.</summary>
    public Span<byte> GetSpan(int length)
    {
        Charge(length);
        return _bytes.GetSpan(length)[..length];
    }

    public void Advance(int length) => _bytes.Advance(length);

    /// <summary>Appends a copy of a range that was written earlier.</summary>
    public void AppendCopyOf(Range part)
    {
        Span<byte> room = GetSpan(Written[part].Length);
        Written[part].CopyTo(room);
        Advance(room.Length);
    }

    public void WriteZeros(int count)
    {
        for (; count > 0; count--)
            WriteByte(0);
    }

    public void Dispose() => _bytes.Dispose();

    private void Charge(int length)
    {
        if (_bytes.Length + (long)length <= _charged)
            return;
        int more = length + ChargeAheadBytes;
        heap.ChargeMemory(more);
        _charged = checked(_bytes.Length + more);
    }
}
