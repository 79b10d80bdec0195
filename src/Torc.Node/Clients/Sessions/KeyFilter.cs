using System.Runtime.CompilerServices;

namespace Torc.Node.Clients.Sessions;

/// <summary>
/// A Bloom filter the size of one cache line, which is enough to distinguish the keys of a typical pipeline.
/// </summary>
[InlineArray(Words)]
internal struct KeyFilter
{
    private const int Words = 8;

    private ulong _word;

    /// <summary>Returns true if the key is certainly new.</summary>
    public bool Add(ulong keyHash)
    {
        ref ulong word = ref this[(int)(keyHash % Words)];
        // Set three bits, each chosen by another byte of the hash. A shift uses only the low six bits of its count.
        ulong bits = 1UL << (int)(keyHash >> 8) | 1UL << (int)(keyHash >> 16) | 1UL << (int)(keyHash >> 24);
        bool isNew = (word & bits) != bits;
        word |= bits;
        return isNew;
    }

    /// <summary>Makes the filter report that any key may have been added.</summary>
    public void Saturate() => ((Span<ulong>)this).Fill(ulong.MaxValue);
}
