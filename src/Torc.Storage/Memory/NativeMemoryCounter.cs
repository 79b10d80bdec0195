namespace Torc.Storage.Memory;

/// <summary>
/// Counts the native memory that a thread has allocated and not freed. The garbage collector never reclaims this
/// memory, so single-threaded callers such as the simulator compare the count before and after a run to detect leaks.
/// </summary>
public static class NativeMemoryCounter
{
    [ThreadStatic]
    private static long _bytes;

    [ThreadStatic]
    private static long _peakBytes;

    /// <summary>Bytes that the current thread allocated, minus the bytes that it freed.</summary>
    public static long BytesOfThread => _bytes;

    /// <summary>Returns the highest <see cref="BytesOfThread"/> since the last call on this thread.</summary>
    internal static long TakePeak()
    {
        long peak = _peakBytes;
        _peakBytes = _bytes;
        return peak;
    }

    internal static void Add(long bytes)
    {
        _bytes += bytes;
        _peakBytes = Math.Max(_peakBytes, _bytes);
    }
}
