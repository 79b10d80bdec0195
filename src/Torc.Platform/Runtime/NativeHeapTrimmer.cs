using System.Runtime.InteropServices;
using Torc.Base;

namespace Torc.Platform.Runtime;

/// <summary>
/// Makes glibc return freed memory to the operating system. Once a large block has been freed, glibc by default serves
/// blocks of that size from the calling thread's arena, and keeps them there afterward. Each thread that ever indexes a
/// segment or compiles a method would then keep megabytes, and a node's memory would rise until every arena had done
/// so. There are eight arenas for each CPU.
/// </summary>
internal sealed partial class NativeHeapTrimmer
{
    private const int MmapThresholdOption = -3;
    private const int MmapCountMaxOption = -4;

    /// <summary>This is glibc's initial value. Setting it turns off the adjustment of all thresholds.</summary>
    private const int MmapThresholdBytes = 128 << 10;

    /// <summary>Further blocks come from the arenas, because a process has only about 65,000 mappings.</summary>
    private const int MmapCountMax = 4_096;

    private const long IntervalMicros = 15_000_000;

    private readonly bool _isGlibc = !PortableMode.IsOn && TryConfigure();
    private long _nextMicros;

    /// <summary>Regularly releases the free pages between the blocks that are in use, on another thread.</summary>
    internal void Tick(long nowMicros)
    {
        if (!_isGlibc || nowMicros < _nextMicros)
            return;
        _nextMicros = nowMicros + IntervalMicros;
        _ = Task.Run(static () => Trim(0));
    }

    private static bool TryConfigure()
    {
        try
        {
            return SetOption(MmapThresholdOption, MmapThresholdBytes) == 1
                && SetOption(MmapCountMaxOption, MmapCountMax) == 1 && Trim(0) >= 0;
        }
        catch (EntryPointNotFoundException)
        {
            return false; // musl returns memory by itself
        }
    }

    [LibraryImport("libc", EntryPoint = "mallopt")]
    private static partial int SetOption(int option, int value);

    [LibraryImport("libc", EntryPoint = "malloc_trim")]
    private static partial int Trim(nuint keptBytes);
}
