using System.Collections.Concurrent;

namespace Torc.Platform.Runtime;

/// <summary>A thread-safe pool that keeps a bounded number of objects for reuse.</summary>
internal sealed class ObjectPool<T>(int keptMax)
    where T : class, new()
{
    private readonly ConcurrentQueue<T> _kept = new();
    private int _count;

    internal T Rent()
    {
        if (!_kept.TryDequeue(out T? kept))
            return new T();
        Interlocked.Decrement(ref _count);
        return kept;
    }

    /// <summary>
    /// Returns an object to the pool, or drops it if the pool is full. The caller must have reset the object.
    /// </summary>
    internal void Return(T item)
    {
        if (Interlocked.Increment(ref _count) <= keptMax)
            _kept.Enqueue(item);
        else
            Interlocked.Decrement(ref _count);
    }
}
