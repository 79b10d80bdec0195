namespace Torc.Base;

/// <summary>
/// A pool of reusable objects of one type. Each thread caches objects in two magazines (fixed-size stacks), so threads
/// never wait for each other, and the most recently returned object, which is still in the CPU cache, is rented first.
/// A thread with a surplus leaves full magazines in a shared depot for threads that run out (Bonwick and Adams,
/// "Magazines and Vmem", 2001). The caller must reset an object before returning it.
/// </summary>
/// <remarks>Objects that fit neither in the magazines nor in the depot are left to the garbage collector.</remarks>
public static class FreeList<T>
    where T : class, new()
{
    private const int MagazineItems = 256;
    private const int DepotMagazines = 32;

    private static readonly Magazine?[] Full = new Magazine?[DepotMagazines];
    private static readonly Magazine?[] Empty = new Magazine?[DepotMagazines];

    [ThreadStatic]
    private static Local? _local;

    /// <summary>
    /// The calling thread's part of the list. Finding it takes about as long as renting an object, so fetch it once
    /// before a loop. Do not store it, because no other thread may use it.
    /// </summary>
    public static Local ForCurrentThread => _local ??= new Local();

    public static T Rent() => ForCurrentThread.Rent();

    public static void Return(T item) => ForCurrentThread.Return(item);

    /// <summary>The two magazines of one thread.</summary>
    public sealed class Local
    {
        private Magazine _loaded = new();
        private Magazine? _previous; // full or empty

        public T Rent() => _loaded.Count > 0 ? _loaded.Pop() : RentFromElsewhere();

        /// <summary>Like <see cref="Rent()"/>, and prefetches the start of the object that is rented next.</summary>
        public T Rent(int prefetchedBytes)
        {
            Magazine loaded = _loaded;
            if (loaded.Count <= 1)
                return Rent();
            CpuCache.Prefetch(loaded.Items[loaded.Count - 2].Value, prefetchedBytes);
            return loaded.Pop();
        }

        public void Return(T item)
        {
            if (_loaded.Count == MagazineItems)
                LoadEmpty();
            _loaded.Items[_loaded.Count++].Value = item;
        }

        private T RentFromElsewhere()
        {
            if (_previous is { Count: > 0 })
            {
                (_loaded, _previous) = (_previous, _loaded);
            }
            else
            {
                if (Take(Full) is not { } full)
                    return new T();
                if (_previous is not null)
                    Put(Empty, _previous);
                _previous = _loaded;
                _loaded = full;
            }
            return _loaded.Pop();
        }

        private void LoadEmpty()
        {
            if (_previous is { Count: 0 })
            {
                (_loaded, _previous) = (_previous, _loaded);
                return;
            }
            if (_previous is not null)
                Put(Full, _previous);
            _previous = _loaded;
            _loaded = Take(Empty) ?? new Magazine();
        }
    }

    private static Magazine? Take(Magazine?[] depot)
    {
        for (int i = 0; i < depot.Length; i++)
        {
            if (depot[i] is not null && Interlocked.Exchange(ref depot[i], null) is { } taken)
                return taken;
        }
        return null;
    }

    /// <summary>Drops the magazine when the depot is full.</summary>
    private static void Put(Magazine?[] depot, Magazine magazine)
    {
        for (int i = 0; i < depot.Length; i++)
        {
            if (depot[i] is null && Interlocked.CompareExchange(ref depot[i], magazine, null) is null)
                return;
        }
    }

    private sealed class Magazine
    {
        public readonly Item[] Items = new Item[MagazineItems];
        public int Count;

        /// <summary>
        /// Pops an object and clears its slot. Otherwise an object that is never returned would stay reachable, along
        /// with everything that it references.
        /// </summary>
        public T Pop()
        {
            ref Item slot = ref Items[--Count];
            T item = slot.Value;
            slot = default;
            return item;
        }
    }

    /// <summary>Wraps the reference in a struct, which avoids the array covariance check on every store.</summary>
    private struct Item
    {
        public T Value;
    }
}
