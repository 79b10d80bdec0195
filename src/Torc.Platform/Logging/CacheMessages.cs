namespace Torc.Platform.Logging;

/// <summary>Log messages about memory limits. Their event IDs must not change.</summary>
internal static partial class CacheMessages
{
    [LoggerMessage(312, LogLevel.Warning,
        "maxmemory is {Megabytes} MB, but the process uses {OtherMegabytes} MB without any keys, so it stays above the "
        + "limit and allows {KeyMegabytes} MB for keys. Raise maxmemory, set maxmemory-scope to data, or look for "
        + "clients with large buffers (CLIENT LIST)")]
    internal static partial void LimitTooLow(this ILogger log, long megabytes, long otherMegabytes, long keyMegabytes);

    [LoggerMessage(310, LogLevel.Warning,
        "maxmemory is {Megabytes} MB, and the process uses {OtherMegabytes} MB of that without any keys. To give the "
        + "whole limit to keys and values, set maxmemory-scope to data")]
    internal static partial void LargeOverhead(this ILogger log, long megabytes, long otherMegabytes);

    [LoggerMessage(311, LogLevel.Warning,
        "large collections use {Megabytes} of the {AllowedMegabytes} MB that the .NET heap limit of {LimitMegabytes} "
        + "MB leaves for them. Beyond that, writes to collections are slower, evict keys or fail with OOM. Give the "
        + "node more memory, or raise DOTNET_GCHeapHardLimit if you have set it")]
    internal static partial void HeapNearlyFull(
        this ILogger log, long megabytes, long allowedMegabytes, long limitMegabytes);
}
