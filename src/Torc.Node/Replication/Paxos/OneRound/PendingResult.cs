using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Torc.Node.Replication.Paxos.OneRound;

/// <summary>
/// The new row and the reply of a <see cref="OneRoundOperation"/>, kept until a peer answers. By then the operation has
/// left the CPU cache, so small results are stored inside it, where they cost no further cache miss.
/// </summary>
internal struct PendingResult
{
    public const int InlineBytes = 128;

    private byte[]? _rented;
    private int _rowLength, _replyLength;
    private Inline _inline;

    [UnscopedRef]
    public readonly ReadOnlySpan<byte> Row => Bytes[.._rowLength];

    [UnscopedRef]
    public readonly ReadOnlySpan<byte> Reply => Bytes.Slice(_rowLength, _replyLength);

    [UnscopedRef]
    private readonly ReadOnlySpan<byte> Bytes => _rented is null ? _inline : _rented;

    /// <summary>Stores the row and the reply. Any previous result must have been cleared.</summary>
    public void Set(ReadOnlySpan<byte> row, ReadOnlySpan<byte> reply)
    {
        if (row.Length + reply.Length > InlineBytes)
            _rented = ArrayPool<byte>.Shared.Rent(row.Length + reply.Length);
        Span<byte> bytes = _rented is null ? _inline : _rented;
        row.CopyTo(bytes);
        reply.CopyTo(bytes[row.Length..]);
        _rowLength = row.Length;
        _replyLength = reply.Length;
    }

    public readonly void Prefetch()
    {
        if (_rented is not null)
            CpuCache.Prefetch(_rented, 2 * InlineBytes);
    }

    public void Clear()
    {
        if (_rented is not null)
            ArrayPool<byte>.Shared.Return(_rented);
        _rented = null;
        _rowLength = 0;
        _replyLength = 0;
    }

    [InlineArray(InlineBytes)]
    private struct Inline
    {
        private byte _first;
    }
}
