namespace Torc.Base;

/// <summary>Gives back the memory that a collection has kept from a burst.</summary>
public static class SparseCollections
{
    /// <summary>The capacity that a collection may always keep, so that an ordinary load allocates nothing.</summary>
    public const int RetainedEntries = 4_096;

    public static void TrimIfSparse<TKey, TValue>(this Dictionary<TKey, TValue> dictionary)
        where TKey : notnull
    {
        if (IsSparse(dictionary.Count, dictionary.Capacity))
            dictionary.TrimExcess(2 * dictionary.Count);
    }

    public static void TrimIfSparse<T>(this Queue<T> queue)
    {
        if (IsSparse(queue.Count, queue.Capacity))
            queue.TrimExcess(2 * queue.Count);
    }

    private static bool IsSparse(int count, int capacity) => capacity > RetainedEntries && count < capacity / 8;
}
