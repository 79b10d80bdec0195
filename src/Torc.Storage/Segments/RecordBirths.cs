using System.Buffers;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;
using Torc.Storage.Log;
using Torc.Storage.Records;

namespace Torc.Storage.Segments;

/// <summary>
/// The <see cref="KeyBirths"/> of one segment's records, in an array with one byte for every 32 bytes of the segment,
/// allocated on first use. A byte holds the birth's distance from a reference sequence number, or 0 if it is unknown.
/// </summary>
internal sealed class RecordBirths(int segmentBytes)
{
    private const int GranuleBytes = RecordCodec.HeaderBytes;

    private byte[]? _distances;
    private long _reference;

    public long Of(int offset) =>
        _distances is { } distances && distances[offset / GranuleBytes] is > 0 and var distance
            ? _reference - distance
            : KeyBirths.Unknown;

    /// <summary>May store an earlier birth, or none.</summary>
    public void Set(int offset, long birth, long activeSequence)
    {
        if (_distances == null)
        {
            _distances = ArrayPool<byte>.Shared.Rent(((segmentBytes - 1) / GranuleBytes) + 1);
            Array.Clear(_distances);
            _reference = activeSequence + 1;
        }
        long distance = Math.Max(1, _reference - birth);
        _distances[offset / GranuleBytes] = (byte)(distance > byte.MaxValue ? 0 : distance);
    }

    public unsafe void Prefetch(int offset)
    {
        if (_distances != null && Sse.IsSupported)
            Sse.Prefetch0(Unsafe.AsPointer(ref _distances[offset / GranuleBytes]));
    }

    public void Clear()
    {
        if (_distances != null)
            ArrayPool<byte>.Shared.Return(_distances);
        _distances = null;
    }
}
