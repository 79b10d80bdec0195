using System.Globalization;

namespace Torc.Platform.Runtime;

/// <summary>The two memory limits that the runtime found at startup.</summary>
internal static class ProcessLimits
{
    /// <summary>The container's memory limit, or the machine's memory if there is none.</summary>
    internal static long MemoryBytes { get; } = ReadMemoryBytes();

    /// <summary>
    /// The limit of the .NET heap, beyond which an allocation ends the process. Torc.Server.csproj sets it just below
    /// <see cref="MemoryBytes"/>, and an environment variable such as DOTNET_GCHeapHardLimit can lower it.
    /// </summary>
    internal static long HeapBytes { get; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>
    /// The runtime reads the cgroup limits, but exposes the result only through its threshold for high memory load,
    /// which is a known percentage of it. The result is rounded to kilobytes, because the threshold was truncated.
    /// </summary>
    private static long ReadMemoryBytes()
    {
        GCMemoryInfo info = GC.GetGCMemoryInfo();
        object? setting = GC.GetConfigurationVariables().GetValueOrDefault("GCHighMemPercent");
        long percent = Convert.ToInt64(setting, CultureInfo.InvariantCulture);
        return percent > 0
            ? ((info.HighMemoryLoadThresholdBytes * 100 / percent) + 512) / 1_024 * 1_024
            : info.TotalAvailableMemoryBytes;
    }
}
