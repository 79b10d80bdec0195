using System.Runtime.InteropServices;

namespace Torc.Platform.Runtime;

/// <summary>
/// Selects Linux's SCHED_BATCH policy, under which a thread gets its normal share of CPU time but does not preempt the
/// running thread when it wakes. Linux wakes an event loop on the CPU of the local client that sent to it. Without
/// preemption, the client keeps sending until it sleeps, and the loop then handles all those requests together instead
/// of only the first.
/// </summary>
internal static partial class CpuScheduling
{
    private const int SchedOther = 0;
    private const int SchedBatch = 3;
    private const int ResetOnFork = 0x4000_0000;

    // Use raw system call numbers, because musl's sched_getscheduler and sched_setscheduler are only stubs.
    private static readonly bool IsArm = RuntimeInformation.ProcessArchitecture == Architecture.Arm64;
    private static readonly long GetScheduler = IsArm ? 120 : 145;
    private static readonly long SetScheduler = IsArm ? 119 : 144;

    /// <summary>
    /// Applies SCHED_BATCH to the calling thread and the threads that it starts later. A policy other than SCHED_OTHER,
    /// as set by <c>chrt</c> or systemd's <c>CPUSchedulingPolicy</c>, is left in place. Returns false if the system
    /// refuses the change.
    /// </summary>
    internal static bool TrySetBatchPolicy()
    {
        int policy = (int)Call(GetScheduler, 0);
        if ((policy & ~ResetOnFork) != SchedOther)
            return policy > 0;
        int priority = 0;
        return Call(SetScheduler, 0, policy | SchedBatch, in priority) == 0;
    }

    [LibraryImport("libc", EntryPoint = "syscall")]
    private static partial long Call(long number, int thread);

    [LibraryImport("libc", EntryPoint = "syscall")]
    private static partial long Call(long number, int thread, int policy, in int priority);
}
