using System.Numerics;
using System.Runtime.CompilerServices;

namespace Torc.Scripts.Values;

/// <summary>
/// A histogram of a Lua table's integer keys in power-of-two buckets, which is used to size the table's array part.
/// </summary>
internal struct IntegerKeys
{
    private const int BitsMax = 26;

    private Buckets _buckets;

    /// <summary>The number of keys that are positive integers small enough for the array part.</summary>
    public int Count { get; private set; }

    public void Add(in LuaValue key)
    {
        if (key.IsNumber && key.Number >= 1 && key.Number <= 1 << BitsMax && (int)key.Number == key.Number)
            Add((int)key.Number);
    }

    public void Add(int key)
    {
        _buckets[key == 1 ? 0 : BitOperations.Log2((uint)key - 1) + 1]++;
        Count++;
    }

    /// <summary>
    /// Returns the largest power-of-two array size that would be more than half full, and the number of keys in such an
    /// array.
    /// </summary>
    public readonly (int Size, int Held) BestArray()
    {
        int size = 0, held = 0, sum = 0;
        for (int bits = 0; bits <= BitsMax && (1 << bits) / 2 < Count; bits++)
        {
            if (_buckets[bits] == 0)
                continue;
            sum += _buckets[bits];
            if (sum > (1 << bits) / 2)
                (size, held) = (1 << bits, sum);
        }
        return (size, held);
    }

    [InlineArray(BitsMax + 1)]
    private struct Buckets
    {
        private int _first;
    }
}
