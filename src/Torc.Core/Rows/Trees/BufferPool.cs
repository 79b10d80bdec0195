namespace Torc.Core.Rows.Trees;

/// <summary>
/// Reuses the arrays of evicted tree nodes. A cached node survives several garbage collections, so without reuse every
/// cache miss would leave garbage that only a full collection frees.
/// </summary>
/// <remarks>
/// An array that a command handler may still be reading is reused only after <see cref="EndEpoch"/>.
/// </remarks>
/// <param name="unit">Array lengths are multiples of this.</param>
/// <param name="itemBytes">The size of one item.</param>
internal sealed class BufferPool<T>(int unit, int itemBytes)
{
    private const int SizeClasses = 64;

    private readonly Stack<T[]>[] _free = [.. Enumerable.Range(0, SizeClasses + 1).Select(static _ => new Stack<T[]>())];
    private readonly List<T[]> _returned = [];

    public long Bytes { get; private set; }

    public T[] Rent(int length)
    {
        int size = (length + unit - 1) / unit;
        // An array of the next size is better than a new one, which the garbage collector would have to promote.
        if (size >= SizeClasses || !(_free[size].TryPop(out T[]? array) || _free[size + 1].TryPop(out array)))
            return new T[size * unit];
        Bytes -= (long)array.Length * itemBytes;
        return array;
    }

    public void Return(T[] array, long bytesMax, bool mayBeInUse)
    {
        if (array.Length >= SizeClasses * unit || (Bytes > bytesMax && !TryDropFromFullest()))
            return;
        if (mayBeInUse)
            _returned.Add(array);
        else
            _free[array.Length / unit].Push(array);
        Bytes += (long)array.Length * itemBytes;
    }

    public void EndEpoch()
    {
        foreach (T[] array in _returned)
        {
            Array.Clear(array); // drops references, and makes any late use fail at once
            _free[array.Length / unit].Push(array);
        }
        _returned.Clear();
    }

    /// <summary>Keeps a size that is no longer in demand from filling the pool.</summary>
    private bool TryDropFromFullest()
    {
        Stack<T[]> fullest = _free[0];
        foreach (Stack<T[]> free in _free)
            fullest = free.Count > fullest.Count ? free : fullest;
        if (!fullest.TryPop(out T[]? dropped))
            return false;
        Bytes -= (long)dropped.Length * itemBytes;
        return true;
    }
}
