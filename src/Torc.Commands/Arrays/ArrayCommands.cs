using Torc.Commands.Arrays.Grep;
using Torc.Commands.Collections;
using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Arrays;

/// <summary>The commands of arrays, which map indexes from 0 to 2^64 - 2 to strings.</summary>
internal static class ArrayCommands
{
    private const string Since = "8.8.0", Updates = "RW update", Deletes = "RW delete";

    private static readonly CollectionFamily Family = new("array", "array", "the number of elements that it uses");

    public static IEnumerable<CommandSpec> Specs =>
        Reads.Concat(Writes).Select(static spec => spec with { MinClusterLevel = ClusterLevel.Redis8Types });

    private static IEnumerable<CommandSpec> Reads =>
    [
        Family.Read("arcount", 2, Since, "key", ArrayReads.OnCount,
            "Counts the elements of an array.", isFast: true) with { Complexity = "O(1)" },
        Family.Read("arlen", 2, Since, "key", ArrayReads.OnLength,
            "Returns the highest index of an array plus one.", isFast: true) with { Complexity = "O(1)" },
        Family.Read("arnext", 2, Since, "key", ArrayReads.OnNext,
            "Returns the index that ARINSERT would use next.", isFast: true) with { Complexity = "O(1)" },
        Family.Read("arget", 3, Since, "key index", ArrayReads.OnGet,
            "Returns the value at an index of an array.", isFast: true) with { Complexity = "O(log N)" },
        Family.Read("armget", -3, Since, "key index [index ...]", ArrayReads.OnGetMany,
            "Returns the values at several indexes of an array.", isFast: true),
        Family.Read("argetrange", 4, Since, "key start end", ArrayReads.OnGetRange,
            "Returns the values at up to a million consecutive indexes, with nil for unused ones. The order is "
                + "reversed if start is above end."),
        Family.Read("arscan", -4, Since, "key start end [LIMIT limit]", ArrayReads.OnScan,
            "Returns the indexes and values of the elements in a range."),
        Family.Read("arlastitems", -3, Since, "key count [REV]", ArrayReads.OnLastItems,
            "Returns the values before an array's insert position, the oldest first, or with REV the newest first."),
        Family.Read("arop", -5, Since, "key start end <SUM | MIN | MAX | AND | OR | XOR | MATCH value | USED>",
            AggregateCommand.OnAggregate, "Aggregates or counts the elements in a range of an array."),
        Family.Read("argrep", -6, Since,
            "key start end <EXACT string | MATCH string | GLOB pattern | RE pattern> [predicate ...] [AND | OR] "
                + "[LIMIT limit] [WITHVALUES] [NOCASE]",
            GrepCommand.OnGrep,
            "Returns the indexes of the elements in a range that satisfy any of the predicates, or with AND all of "
                + "them. The bounds - and + are the two ends of the array."),
        Family.Read("arinfo", -2, Since, "key [FULL]", ArrayInfoCommand.OnInfo,
            "Describes an array. The figures about slices are estimates of what Redis would store.")
            with { Complexity = "O(1), or O(N) in the number of slices with FULL" },
    ];

    private static IEnumerable<CommandSpec> Writes =>
    [
        Family.Update("arset", -4, Since, "key index value [value ...]", ArrayWrites.OnSet, Updates,
            "Stores values at consecutive indexes of an array, and returns the number of new elements."),
        Family.Update("armset", -4, Since, "key index value [index value ...]", ArrayWrites.OnSetMany, Updates,
            "Stores values at any indexes of an array, and returns the number of new elements."),
        Family.Update("arinsert", -3, Since, "key value [value ...]", ArrayWrites.OnInsert, Updates,
            "Stores values at an array's insert position, advances it, and returns the last value's index."),
        Family.Update("arring", -4, Since, "key size value [value ...]", RingCommand.OnRing, Updates,
            "Like ARINSERT, but wraps around at a size, so that the array is a ring buffer. A new size keeps the "
                + "newest elements.", isFast: false),
        Family.Update("arseek", 3, Since, "key index", ArrayWrites.OnSeek, Updates,
            "Sets the insert position of an existing array.", usesMemory: false) with { Complexity = "O(1)" },
        Family.Update("ardel", -3, Since, "key index [index ...]", ArrayWrites.OnDelete, Deletes,
            "Deletes elements of an array, without moving the others. Deleting the last element deletes the key.",
            usesMemory: false),
        Family.Update("ardelrange", -4, Since, "key start end [start end ...]", ArrayWrites.OnDeleteRanges, Deletes,
            "Deletes the elements in ranges of an array, and returns their number.", isFast: false, usesMemory: false),
    ];
}
