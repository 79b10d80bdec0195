using System.Buffers;
using System.Runtime.CompilerServices;
using Torc.Base;

namespace Torc.Protocols.Resp;

/// <summary>
/// Growable arrays for bytes that arrive piece by piece. Small arrays come from the shared pool. Large arrays do not,
/// because the pool would permanently retain an array of every intermediate size for each core.
/// </summary>
internal static class PooledArray<T>
    where T : unmanaged
{
    private const int PooledBytesMax = 1024 * 1024;
    private const int LengthMin = 32;

    /// <summary>
    /// Once an array has reached TrustedLength, it grows directly to the announced length, plus SpareLength for options
    /// that follow the argument. The operating system commits that memory only as it is written.
    /// </summary>
    private const int TrustedLength = 32 * 1024 * 1024, SpareLength = 4096;

    /// <summary>
    /// Makes room for <paramref name="needed"/> elements, keeping the first <paramref name="used"/>. Growth is geometric,
    /// so n appended elements cost O(n) copies, and aims at <paramref name="expected"/>, the length that the sender
    /// announced, without trusting it: up to <see cref="TrustedLength"/> no step more than doubles what has arrived.
    /// </summary>
    internal static void Grow(ref T[] array, int used, int needed, long expected)
    {
        Check.That(used <= array.Length);
        T[] larger = AllocateLarger(array, needed, expected);
        array.AsSpan(0, used).CopyTo(larger);
        Return(ref array);
        array = larger;
    }

    /// <summary>The uninitialized array that <see cref="Grow"/> would copy the elements to.</summary>
    internal static T[] AllocateLarger(T[] array, int needed, long expected)
    {
        Check.That(needed > array.Length);
        long doubled = array.Length * 2L;
        long target = array.Length >= TrustedLength && expected > doubled
            ? expected + SpareLength
            : Math.Min(doubled, Math.Max(expected, array.Length * 3L / 2));
        long length = Math.Min(Math.Max(Math.Max(target, needed), LengthMin), Array.MaxLength);
        return IsPooled(length)
            ? ArrayPool<T>.Shared.Rent((int)length)
            : GC.AllocateUninitializedArray<T>((int)length);
    }

    /// <summary>
    /// Releases the array and replaces it with an empty one. Debug builds overwrite it, to expose any use after
    /// release.
    /// </summary>
    internal static void Return(ref T[] array)
    {
        T[] released = array;
        array = [];
        if (released.Length == 0)
            return;
#if DEBUG
        System.Runtime.InteropServices.MemoryMarshal.AsBytes(released.AsSpan()).Fill(0xDD);
#endif
        // A rented array may be longer than asked for, up to the next power of two, which is pooled as well.
        if (IsPooled(released.Length))
            ArrayPool<T>.Shared.Return(released);
    }

    internal static bool IsPooled(long length) => length * Unsafe.SizeOf<T>() <= PooledBytesMax;
}
