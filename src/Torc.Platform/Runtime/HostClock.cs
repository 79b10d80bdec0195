using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Torc.Base;

namespace Torc.Platform.Runtime;

/// <summary>
/// The only place where a node reads the machine's clocks. The time is read once per batch of inputs and passed down.
/// Unlike <c>Stopwatch</c>, the monotonic time includes periods in which the machine was suspended, because the other
/// nodes keep running. Portable mode has only <c>Stopwatch</c>, which also stands in for the CPU time of a thread.
/// </summary>
internal static partial class HostClock
{
    private const int ThreadCpuClock = 3; // CLOCK_THREAD_CPUTIME_ID on Linux
    private const int BootClock = 7; // CLOCK_BOOTTIME

    private static readonly long StartNanos = NanosOf(BootClock);

    internal static Instant Now => new(MonotonicMicros, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());

    /// <summary>
    /// Nanoseconds since startup. The start time is evaluated first, because accessing it may run its lazy initializer.
    /// </summary>
    internal static long MonotonicNanos => -StartNanos + NanosOf(BootClock);

    internal static long MonotonicMicros => MonotonicNanos / 1_000;

    /// <summary>The CPU time of the calling thread. Reading it takes a system call.</summary>
    internal static long ThreadCpuNanos => NanosOf(ThreadCpuClock);

    private static long NanosOf(int clock) =>
        PortableMode.IsOn ? Stopwatch.GetElapsedTime(0).Ticks * TimeSpan.NanosecondsPerTick : LinuxNanosOf(clock);

    /// <summary>
    /// Portable mode must not even compile this call, because the JIT compiler resolves an import that has
    /// <c>SuppressGCTransition</c> before it is called.
    /// </summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static unsafe long LinuxNanosOf(int clock)
    {
        TimeSpec time;
        return ReadClock(clock, &time) == 0 ? (time.Seconds * 1_000_000_000) + time.Nanos : 0;
    }

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    [SuppressGCTransition]
    private static unsafe partial int ReadClock(int clock, TimeSpec* time);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct TimeSpec(long Seconds, long Nanos);
}
