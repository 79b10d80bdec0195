using System.Buffers;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;
using Torc.Storage.Records;

namespace Torc.Storage.Segments;

/// <summary>
/// A bitmap with one bit for each record of a segment, indexed by offset and allocated on first use. Only the thread
/// that holds the shard's lock may set bits, but any thread may read them.
/// </summary>
internal struct RecordMarks(int segmentBytes)
{
    /// <summary>Records start at least this far apart, so dividing an offset by it gives a unique bit index.</summary>
    private const int GranuleBytes = RecordCodec.HeaderBytes;

    private ulong[]? _words;

    public void Mark(int offset)
    {
        ref ulong word = ref Words()[offset / GranuleBytes >> 6];
        ulong bit = 1UL << (offset / GranuleBytes & 63);
        if ((word & bit) == 0)
            word |= bit;
    }

    public readonly bool IsMarked(int offset) =>
        _words is { } words && (words[offset / GranuleBytes >> 6] & 1UL << (offset / GranuleBytes & 63)) != 0;

    /// <summary>Asks the processor to load the word of a record that will be marked.</summary>
    public readonly unsafe void Prefetch(int offset)
    {
        if (_words != null && Sse.IsSupported)
            // If the GC moves the array, the prefetch is wasted but harmless.
            Sse.Prefetch0(Unsafe.AsPointer(ref _words[offset / GranuleBytes >> 6]));
    }

    /// <summary>Clears all marks and returns the array to the pool.</summary>
    public void Clear()
    {
        if (_words != null)
            ArrayPool<ulong>.Shared.Return(_words);
        _words = null;
    }

    /// <summary>Like <see cref="Clear"/>, but safe while another thread reads: the array is not pooled.</summary>
    public void Drop() => _words = null;

    private ulong[] Words()
    {
        if (_words == null)
        {
            ulong[] words = ArrayPool<ulong>.Shared.Rent(((segmentBytes - 1) / GranuleBytes / 64) + 1);
            Array.Clear(words);
            // Publish the array after clearing it, so that lock-free readers never see stale bits.
            Volatile.Write(ref _words, words);
        }
        return _words;
    }
}
