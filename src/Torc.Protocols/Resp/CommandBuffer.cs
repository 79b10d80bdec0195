using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using Torc.Base;

namespace Torc.Protocols.Resp;

/// <summary>The position of an argument in a connection's input.</summary>
internal readonly record struct ArgumentRange(int Start, int Length);

/// <summary>
/// One command: the concatenated bytes of its name and arguments, and the offset at which each ends. A short command is
/// stored inside this object, which saves two cache misses, and a longer one in pooled arrays. The buffer has a single
/// owner, and can be reused without allocation. The spans that it returns are valid until the next <see cref="Clear"/>,
/// <see cref="Add"/> or read into this buffer.
/// </summary>
/// <remarks>
/// The arguments are copied. Views into the socket's buffers would avoid that, but each command that waits for its
/// quorum would pin a chain of buffers, and most commands do wait.
/// </remarks>
public sealed class CommandBuffer : IDisposable
{
    /// <summary>The memory overhead of each argument.</summary>
    public const int ArgumentOverheadBytes = sizeof(int);

    /// <summary><see cref="Clear"/> releases larger arrays, so that idle connections use little memory.</summary>
    public const int RetainedBytesMax = 4 * 1024;

    private const int InlineBytesMax = 128, InlineArgumentsMax = 6;

    private byte[] _bytes = [];
    private int[] _ends = [];
    private InlineBytes _inlineBytes;
    private InlineEnds _inlineEnds;
    private bool _usesBytesArray, _usesEndsArray; // the command has outgrown the inline storage
    private int _length;
    private GradualCopy? _move; // copies the start of the current argument into _bytes
    // Lets Clear avoid touching the arrays, which have left the CPU cache while the command waited for its quorum.
    private bool _isLarge;

    /// <summary>Number of complete arguments, the command's name included.</summary>
    public int Count { get; private set; }

    /// <summary>The total length of all arguments.</summary>
    public int ArgumentBytes => _length;

    /// <summary>The size that counts toward <see cref="RespLimits.CommandBytesMax"/>.</summary>
    public long BytesWithOverhead => _length + (long)Count * ArgumentOverheadBytes;

    /// <summary>Bytes of the arrays that this buffer owns, used or not.</summary>
    public long CapacityBytes => _bytes.Length + (long)_ends.Length * sizeof(int);

    /// <summary>The argument at <paramref name="index"/>; 0 is the command's name.</summary>
    public ReadOnlySpan<byte> this[int index]
    {
        get
        {
            Check.That((uint)index < (uint)Count);
            Span<int> ends = Ends;
            int start = index == 0 ? 0 : ends[index - 1];
            return Bytes[start..ends[index]];
        }
    }

    /// <summary>Appends one whole argument.</summary>
    public void Add(ReadOnlySpan<byte> argument)
    {
        AppendPart(argument, 0);
        EndArgument();
    }

    /// <summary>Removes leading arguments, so that the next argument becomes the command's name.</summary>
    public void RemoveFirst(int count)
    {
        Span<int> ends = Ends;
        Check.That(count > 0 && count < Count && _length == ends[Count - 1]);
        int start = ends[count - 1];
        Bytes[start.._length].CopyTo(Bytes);
        _length -= start;
        Count -= count;
        for (int index = 0; index < Count; index++)
            ends[index] = ends[index + count] - start;
    }

    /// <summary>
    /// Splits a line as redis-cli does, with quotes and escapes, and appends its arguments. Returns false if the quotes
    /// are unbalanced.
    /// </summary>
    public bool TryAddLine(ReadOnlySpan<byte> line)
    {
        AppendPart(line, 0);
        return InlineArguments.TrySplit(this);
    }

    /// <summary>Replaces this command with a copy of <paramref name="other"/>.</summary>
    public void CopyFrom(CommandBuffer other)
    {
        Check.That(other != this);
        Clear();
        int count = other.Count;
        if (count == 0)
            return;
        AppendPart(other.Bytes[..other.Ends[count - 1]], 0);
        if (Ends.Length < count)
            GrowEnds(count, count);
        other.Ends[..count].CopyTo(Ends);
        Count = count;
    }

    /// <summary>Clears the command, and keeps its memory for the next one unless it is large.</summary>
    public void Clear()
    {
        Count = 0;
        _length = 0;
        _usesBytesArray = false;
        _usesEndsArray = false;
        if (_isLarge)
            ReleaseLargeArrays();
    }

    /// <summary>Returns the arrays to the pool. The buffer is then empty, but still usable.</summary>
    public void Dispose()
    {
        _isLarge = false;
        _move = null;
        Clear();
        PooledArray<byte>.Return(ref _bytes);
        PooledArray<int>.Return(ref _ends);
    }

    /// <summary>Replaces this command with ranges of the input, whose lengths add up to the total.</summary>
    internal void Fill(ReadOnlySpan<byte> input, ReadOnlySpan<ArgumentRange> arguments, int totalBytes)
    {
        Clear();
        if (totalBytes > InlineBytesMax)
            GrowBytes(totalBytes, totalBytes);
        if (arguments.Length > InlineArgumentsMax)
            GrowEnds(arguments.Length, 0);
        Span<byte> bytes = Bytes;
        Span<int> ends = Ends;
        int length = 0;
        for (int index = 0; index < arguments.Length; index++)
        {
            ArgumentRange argument = arguments[index];
            CopyArgument(input[argument.Start..], bytes[length..], argument.Length);
            length += argument.Length;
            ends[index] = length;
        }
        _length = length;
        Count = arguments.Length;
    }

    /// <summary>Copies a short argument as one vector, and so may also copy some of the bytes that follow it.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void CopyArgument(ReadOnlySpan<byte> from, Span<byte> to, int length)
    {
        int vectorBytes = Vector128<byte>.Count;
        if (length <= vectorBytes && from.Length >= vectorBytes && to.Length >= vectorBytes)
            Vector128.Create(from).CopyTo(to);
        else
            from[..length].CopyTo(to);
    }

    /// <summary>
    /// Appends a piece of the current argument. <paramref name="remaining"/> is the number of bytes still expected.
    /// </summary>
    internal void AppendPart(ReadOnlySpan<byte> part, long remaining)
    {
        int needed = checked(_length + part.Length);
        if (needed > Bytes.Length)
            GrowBytes(needed, needed + remaining);
        part.CopyTo(Bytes[_length..]);
        _length = needed;
    }

    /// <summary>
    /// Like <see cref="AppendPart"/>, but when a long argument outgrows its array, the bytes move to the new array in
    /// steps, as further pieces arrive. Copying megabytes into new memory at once would hold up the event loop. The
    /// argument must not be read or ended before its last piece.
    /// </summary>
    internal void AppendBulkPart(ReadOnlySpan<byte> part, long remaining)
    {
        int needed = checked(_length + part.Length);
        if (needed > _bytes.Length && _usesBytesArray && !PooledArray<byte>.IsPooled(_bytes.Length))
        {
            _move?.Advance(_bytes, part.Length, 0);
            byte[] larger = PooledArray<byte>.AllocateLarger(_bytes, needed, needed + remaining);
            _bytes.AsSpan(0, PendingStart).CopyTo(larger);
            _move = new GradualCopy(_bytes, PendingStart, _length);
            _bytes = larger;
        }
        AppendPart(part, remaining);
        if (_move is not null && _move.Advance(_bytes, part.Length, Math.Min(remaining, _bytes.Length - _length)))
            _move = null;
    }

    /// <summary>Completes the argument whose pieces have been appended.</summary>
    internal void EndArgument() => AddEnd(_length);

    /// <summary>Returns the bytes that were appended after the last complete argument.</summary>
    internal Span<byte> PendingBytes() => Bytes[PendingStart.._length];

    /// <summary>
    /// Turns the first <paramref name="length"/> pending bytes into an argument. The rest remain pending.
    /// </summary>
    internal void EndArgumentAt(int length)
    {
        Check.That(length >= 0 && length <= _length - PendingStart);
        AddEnd(PendingStart + length);
    }

    /// <summary>Drops the bytes that belong to no argument.</summary>
    internal void DropPending() => _length = PendingStart;

    private Span<byte> Bytes => _usesBytesArray ? _bytes.AsSpan() : _inlineBytes;

    private Span<int> Ends => _usesEndsArray ? _ends.AsSpan() : _inlineEnds;

    private void AddEnd(int end)
    {
        if (Count == Ends.Length)
            GrowEnds(Count + 1, 0);
        Ends[Count++] = end;
    }

    private void GrowBytes(int needed, long wanted)
    {
        if (needed > _bytes.Length)
            PooledArray<byte>.Grow(ref _bytes, _usesBytesArray ? _length : 0, needed, wanted);
        if (!_usesBytesArray && _length > 0)
            _inlineBytes[.._length].CopyTo(_bytes);
        _usesBytesArray = true;
        _isLarge |= _bytes.Length > RetainedBytesMax;
    }

    private void GrowEnds(int needed, long wanted)
    {
        if (needed > _ends.Length)
            PooledArray<int>.Grow(ref _ends, _usesEndsArray ? Count : 0, needed, wanted);
        if (!_usesEndsArray)
            _inlineEnds[..Count].CopyTo(_ends);
        _usesEndsArray = true;
        _isLarge |= _ends.Length > RetainedBytesMax / sizeof(int);
    }

    private void ReleaseLargeArrays()
    {
        if (_bytes.Length > RetainedBytesMax)
            PooledArray<byte>.Return(ref _bytes);
        if (_ends.Length > RetainedBytesMax / sizeof(int))
            PooledArray<int>.Return(ref _ends);
        _isLarge = false;
        _move = null;
    }

    private int PendingStart => Count == 0 ? 0 : Ends[Count - 1];

    [InlineArray(InlineBytesMax)]
    private struct InlineBytes
    {
        private byte _first;
    }

    [InlineArray(InlineArgumentsMax)]
    private struct InlineEnds
    {
        private int _first;
    }
}
