namespace Torc.Storage.Memory;

/// <summary>
/// Counts the native memory that a thread has allocated and not freed. The garbage collector never reclaims this
/// memory, so single-threaded callers such as the simulator compare the count before and after a run to detect leaks.
/// </summary>
public static class NativeBalance
{
    [ThreadStatic]
    private static long _bytes;

    /// <summary>Bytes that the current thread allocated, minus the bytes that it freed.</summary>
    public static long BytesOfThread => _bytes;

    internal static void Add(long bytes) => _bytes += bytes;
}
