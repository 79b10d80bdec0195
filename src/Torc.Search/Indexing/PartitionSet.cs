using System.Numerics;
using Torc.Base;

namespace Torc.Search.Indexing;

/// <summary>A set of partition numbers, stored as a bitmap.</summary>
public sealed class PartitionSet
{
    public const int PartitionsMax = 16_384;

    private ulong[] _words = new ulong[4];

    public static PartitionSet All => new() { _words = [.. Enumerable.Repeat(ulong.MaxValue, PartitionsMax / 64)] };

    public int Count => _words.Sum(BitOperations.PopCount);

    public bool Contains(int partition) => (uint)(partition >> 6) < (uint)_words.Length && (_words[partition >> 6] & (1UL << partition)) != 0;

    public void Add(int partition)
    {
        Check.That(partition is >= 0 and < PartitionsMax);
        if (partition >> 6 >= _words.Length)
            Array.Resize(ref _words, (int)BitOperations.RoundUpToPowerOf2((uint)(partition >> 6) + 1));
        _words[partition >> 6] |= 1UL << partition;
    }

    public void Remove(int partition)
    {
        if (Contains(partition))
            _words[partition >> 6] &= ~(1UL << partition);
    }

    internal bool Includes(PartitionSet other)
    {
        for (int word = 0; word < other._words.Length; word++)
        {
            if ((other._words[word] & ~(word < _words.Length ? _words[word] : 0)) != 0)
                return false;
        }
        return true;
    }
}
