namespace Torc.Search.Aggregates;

/// <summary>
/// A hash table that assigns consecutive numbers to distinct tuples of values, in order of appearance. A lookup does
/// not allocate.
/// </summary>
internal sealed class ValueTable(int width, Budget budget)
{
    private const int EntryBytes = 16;

    private Value[] _values = new Value[width * 4];
    private uint[] _hashes = new uint[4];

    /// <summary>
    /// Open addressing, at most half full. A bucket has a tuple's number plus one, or 0 if it is empty.
    /// </summary>
    private int[] _buckets = new int[8];

    public int Count { get; private set; }

    public ReadOnlySpan<Value> this[int number] => _values.AsSpan(number * width, width);

    public int FindOrAdd(ReadOnlySpan<Value> tuple, out bool isNew)
    {
        ulong fullHash = 0;
        foreach (ref readonly Value value in tuple)
            fullHash = Values.Hash(value, fullHash);
        uint hash = (uint)fullHash;
        int mask = _buckets.Length - 1, bucket = (int)hash & mask;
        for (int number; (number = _buckets[bucket] - 1) >= 0; bucket = (bucket + 1) & mask)
        {
            isNew = false;
            if (_hashes[number] == hash && AreSame(this[number], tuple))
                return number;
        }
        isNew = true;
        return Append(tuple, hash, bucket);
    }

    private static bool AreSame(ReadOnlySpan<Value> left, ReadOnlySpan<Value> right)
    {
        for (int at = 0; at < left.Length; at++)
        {
            if (!Values.AreSame(left[at], right[at]))
                return false;
        }
        return true;
    }

    private int Append(ReadOnlySpan<Value> tuple, uint hash, int bucket)
    {
        tuple.CopyTo(_values.AsSpan(Count * width));
        _hashes[Count] = hash;
        _buckets[bucket] = ++Count;
        budget.AddMemory(EntryBytes + Values.BytesOf(tuple));
        budget.AddWork(10);
        if (Count == _hashes.Length)
            Grow();
        return Count - 1;
    }

    private void Grow()
    {
        Array.Resize(ref _values, _values.Length * 2);
        Array.Resize(ref _hashes, _hashes.Length * 2);
        _buckets = new int[_buckets.Length * 2];
        int mask = _buckets.Length - 1;
        for (int number = 0; number < Count; number++)
        {
            int bucket = (int)_hashes[number] & mask;
            while (_buckets[bucket] != 0)
                bucket = (bucket + 1) & mask;
            _buckets[bucket] = number + 1;
        }
        budget.AddWork(Count);
    }
}
