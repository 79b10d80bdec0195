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
    private int[] _places = new int[8];

    public int Count { get; private set; }

    public ReadOnlySpan<Value> this[int number] => _values.AsSpan(number * width, width);

    public int NumberOf(ReadOnlySpan<Value> tuple, out bool isNew)
    {
        ulong full = 0;
        foreach (ref readonly Value value in tuple)
            full = Values.Hash(value, full);
        uint hash = (uint)full;
        int mask = _places.Length - 1, place = (int)hash & mask;
        for (int number; (number = _places[place] - 1) >= 0; place = (place + 1) & mask)
        {
            isNew = false;
            if (_hashes[number] == hash && AreSame(this[number], tuple))
                return number;
        }
        isNew = true;
        return Append(tuple, hash, place);
    }

    private static bool AreSame(ReadOnlySpan<Value> one, ReadOnlySpan<Value> other)
    {
        for (int at = 0; at < one.Length; at++)
        {
            if (!Values.AreSame(one[at], other[at]))
                return false;
        }
        return true;
    }

    private int Append(ReadOnlySpan<Value> tuple, uint hash, int place)
    {
        tuple.CopyTo(_values.AsSpan(Count * width));
        _hashes[Count] = hash;
        _places[place] = ++Count;
        budget.Keep(EntryBytes + Values.BytesOf(tuple));
        budget.Count(10);
        if (Count == _hashes.Length)
            Grow();
        return Count - 1;
    }

    private void Grow()
    {
        Array.Resize(ref _values, _values.Length * 2);
        Array.Resize(ref _hashes, _hashes.Length * 2);
        _places = new int[_places.Length * 2];
        int mask = _places.Length - 1;
        for (int number = 0; number < Count; number++)
        {
            int place = (int)_hashes[number] & mask;
            while (_places[place] != 0)
                place = (place + 1) & mask;
            _places[place] = number + 1;
        }
        budget.Count(Count);
    }
}
