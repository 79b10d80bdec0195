namespace Torc.Commands.Migration;

/// <summary>
/// Buffers an RDB file, an append-only file or a replication stream. The bytes since the last <see cref="Release"/>
/// stay in one piece, so a record can be measured first and decoded afterward. The buffer grows only as bytes arrive,
/// so a damaged length cannot allocate much more than the input's size.
/// </summary>
/// <remarks>
/// Throws <see cref="EndOfStreamException"/> if the input ends early, and <see cref="InvalidDataException"/> if it is
/// malformed.
/// </remarks>
public sealed class SourceInput(Stream stream)
{
    /// <summary>Leaves room for the RDB encoding of the largest value that Torc stores.</summary>
    internal const int RecordBytesMax = 3 << 29;

    private const int BufferBytes = 256 << 10, LineBytesMax = 64 << 10;

    private byte[] _buffer = new byte[BufferBytes];
    private int _start, _next, _end;

    /// <summary>The number of bytes that have been consumed.</summary>
    public long Offset { get; private set; }

    /// <summary>Whether the next read can begin without waiting for the stream.</summary>
    public bool HasBufferedBytes => _next < _end;

    /// <summary>The bytes consumed since the last <see cref="Release"/>.</summary>
    internal ReadOnlySpan<byte> Retained => _buffer.AsSpan(_start.._next);

    /// <summary>Returns the next byte without consuming it, or -1 at the end.</summary>
    public int Peek() => HasBufferedBytes || TryFill() ? _buffer[_next] : -1;

    /// <summary>Consumes and returns the next bytes. The result is valid until the next read.</summary>
    public ReadOnlySpan<byte> Take(ulong count)
    {
        if (count >= (ulong)(RecordBytesMax - Retained.Length))
            throw new InvalidDataException($"a value is damaged or longer than {RecordBytesMax >> 20} MB");
        while (_end - _next < (int)count)
        {
            if (!TryFill())
                throw new EndOfStreamException("the data ends too early");
        }
        _next += (int)count;
        Offset += (int)count;
        return _buffer.AsSpan(_next - (int)count, (int)count);
    }

    /// <summary>
    /// Releases the retained bytes, and returns the available ones, waiting for at least one. The result is valid until
    /// the next read.
    /// </summary>
    public ReadOnlySpan<byte> TakeAvailable(long countMax)
    {
        Release();
        return Take(Peek() < 0 ? 1 : (ulong)Math.Min(countMax, _end - _next));
    }

    /// <summary>Returns a line without its ending, and releases everything before it.</summary>
    public ReadOnlySpan<byte> ReadLine()
    {
        Release();
        while (ReadByte() != '\n')
        {
            if (Retained.Length > LineBytesMax)
                throw new InvalidDataException("a line is too long");
        }
        return Retained.TrimEnd("\r\n"u8);
    }

    /// <summary>Reads one RESP command. Returns null for an empty line or for an AOF annotation.</summary>
    public byte[][]? ReadCommand()
    {
        ReadOnlySpan<byte> line = ReadLine();
        if (line is [] or [(byte)'#', ..])
            return null;
        var arguments = new List<byte[]>();
        for (uint left = NumberAfter('*', line); left > 0; left--)
        {
            arguments.Add(Take(NumberAfter('$', ReadLine())).ToArray());
            if (!Take(2).SequenceEqual("\r\n"u8))
                throw new InvalidDataException("an argument of a command has the wrong length");
        }
        return arguments.Count > 0 ? [.. arguments] : throw new InvalidDataException("a command is empty");
    }

    internal byte ReadByte() => Take(1)[0];

    internal void Release() => _start = _next;

    private static uint NumberAfter(char mark, ReadOnlySpan<byte> line) =>
        line.StartsWith((byte)mark) && uint.TryParse(line[1..], out uint number)
            ? number
            : throw new InvalidDataException("the data is not a command in the Redis protocol");

    private bool TryFill()
    {
        int kept = _end - _start;
        if (_end == _buffer.Length || kept == 0)
        {
            int size = (int)Math.Clamp(2L * kept, BufferBytes, RecordBytesMax);
            byte[] next = size == _buffer.Length ? _buffer : GC.AllocateUninitializedArray<byte>(size);
            _buffer.AsSpan(_start, kept).CopyTo(next);
            _buffer = next;
            _next -= _start;
            _end = kept;
            _start = 0;
        }
        int read = stream.Read(_buffer.AsSpan(_end));
        _end += read;
        return read > 0;
    }
}
