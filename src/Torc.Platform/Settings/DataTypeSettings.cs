using Torc.Commands.TimeSeries.Samples;
using Torc.Core.Rows.Streams;
using static Torc.Platform.Settings.SettingTypes;

namespace Torc.Platform.Settings;

/// <summary>How RESTORE treats a payload from an unknown version of Redis or Valkey.</summary>
public enum RdbVersionCheck
{
    Relaxed,
    Strict,
}

/// <summary>The settings of data types. A write uses the values of the node that runs it.</summary>
public static class DataTypeSettings
{
    private const string Group = "Data types";
    private const string OnAllNodes = " Use the same value on all nodes.";

    public static readonly Setting<long> SparseBytesMax = RuntimeMutable(Size(Group, "hll-sparse-max-bytes", "3000", "0", "1mb",
        "Size above which a HyperLogLog changes from the sparse encoding to the dense one, which takes 12 KB."
        + OnAllNodes));

    public static readonly Setting<int> StreamBlockEntriesMax = RuntimeMutable(Number(
        Group, "stream-node-max-entries", 100, 0, 1_000_000, "; 0: no limit",
        "Maximum number of entries in a block of a stream. A block also ends at 4 KB. Trimming with ~ removes only "
        + "whole blocks." + OnAllNodes));

    public static readonly Setting<int> IdempotencySeconds = RuntimeMutable(Number(
        Group, "stream-idmp-duration", 100, 1, IdempotencyHeader.DurationLimitSeconds, " seconds",
        "How long a stream keeps an idempotency ID. A stream adopts this value when it first uses idempotency, and "
        + "XCFGSET changes it later." + OnAllNodes));

    public static readonly Setting<int> IdempotencyIdsMax = RuntimeMutable(Number(
        Group, "stream-idmp-maxsize", 100, 1, IdempotencyHeader.IdsLimit, "",
        "How many idempotency IDs a stream keeps for each producer. It applies like stream-idmp-duration."));

    public static readonly Setting<DuplicatePolicy> SeriesDuplicatePolicy = RuntimeMutable(Choice(
        Group, "ts-duplicate-policy", DuplicatePolicy.Last,
        "What a time series does with a second sample for a timestamp, if it is created without DUPLICATE_POLICY. "
        + "Redis's default is block, which refuses the sample. Existing series keep their policy." + OnAllNodes,
        ("last", DuplicatePolicy.Last), ("block", DuplicatePolicy.Block), ("first", DuplicatePolicy.First),
        ("min", DuplicatePolicy.Min), ("max", DuplicatePolicy.Max), ("sum", DuplicatePolicy.Sum)));

    public static readonly Setting<RdbVersionCheck> VersionCheck = RuntimeMutable(Choice(
        Group, "rdb-version-check", RdbVersionCheck.Relaxed,
        "How RESTORE treats a payload from a version newer than Redis 8.8 or Valkey 9. relaxed: it is loaded if Torc "
        + "knows its type. strict: it is refused." + OnAllNodes,
        ("relaxed", RdbVersionCheck.Relaxed), ("strict", RdbVersionCheck.Strict)));

    internal static IEnumerable<Setting> All =>
    [
        SparseBytesMax, StreamBlockEntriesMax, IdempotencySeconds, IdempotencyIdsMax, SeriesDuplicatePolicy,
        VersionCheck,
    ];

    private static Setting<T> RuntimeMutable<T>(Setting<T> setting)
        where T : notnull => setting with { IsRuntimeMutable = true };
}
