using static Torc.Platform.Settings.SettingTypes;

namespace Torc.Platform.Settings;

/// <summary>The limits of TORC.MAPREDUCE.</summary>
public static class MapReduceSettings
{
    private const string Group = "Map-reduce";

    public static readonly Setting<int> TimeoutMs = Number(Group, "mapreduce-timeout-ms", 300_000, 10, 86_400_000,
        " ms", "Time after which TORC.MAPREDUCE RUN fails with TIMEOUT. The command's TIMEOUT option can only lower "
        + "this limit.")
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<long> MemoryMax = Size(Group, "mapreduce-memory-max", "128mb", "1mb", "1gb",
        "Memory that the script of one TORC.MAPREDUCE RUN can use on each shard and on the node that received the "
        + "command. The result can use the same amount again. The command's MEMORY option can only lower this limit.")
        with
    { IsRuntimeMutable = true };
}
