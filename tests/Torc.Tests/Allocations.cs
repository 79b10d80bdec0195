namespace Torc.Tests;

/// <summary>Measures what code allocates in steady state.</summary>
internal static class Allocations
{
    private const int Runs = 5;

    /// <summary>
    /// Runs the action several times, and returns the fewest bytes that a run allocated on this thread. A garbage
    /// collection caused by other tests trims the shared array pool and retires this thread's allocation buffer early,
    /// and both show up as allocations. The minimum filters out that noise, because code that really allocates does so
    /// in every run.
    /// </summary>
    public static long MinBytes(Action run)
    {
        long least = long.MaxValue;
        for (int attempt = 0; attempt < Runs && least > 0; attempt++)
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            run();
            least = Math.Min(least, GC.GetAllocatedBytesForCurrentThread() - before);
        }
        return least;
    }
}
