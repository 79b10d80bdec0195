using Torc.Commands.Collections;
using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.BloomFilters;

/// <summary>
/// The Bloom filter commands of Redis (docs/guides/bloom-filters.md). Strings such as "RW insert" are the flags of
/// Redis key specifications.
/// </summary>
internal static class BloomCommands
{
    private const string Since = "1.0.0";

    private static readonly CollectionFamily Family = new("bf", "bloom", "the number of bits that the command uses");

    public static IEnumerable<CommandSpec> Specs =>
        Descriptions.Select(static spec => spec with
        {
            MinClusterLevel = Math.Max(spec.MinClusterLevel, ClusterLevel.Redis8),
        });

    private static CommandSpec[] Descriptions =>
    [
        Family.Update("bf.reserve", -4, Since, "key error_rate capacity [EXPANSION expansion] [NONSCALING]",
            BloomWrites.OnReserve, "RW insert", "Creates an empty Bloom filter."),
        Add("bf.add", 3, "key item", BloomWrites.OnAdd,
            "Adds an item to a Bloom filter, creating the filter if needed. Returns 0 if the item may already exist."),
        Add("bf.madd", -3, "key item [item ...]", BloomWrites.OnAddMany, "Like BF.ADD, for several items."),
        Add("bf.insert", -4,
            "key [CAPACITY capacity] [ERROR error] [EXPANSION expansion] [NOCREATE] [NONSCALING] ITEMS item [item ...]",
            BloomWrites.OnInsert, "Like BF.MADD, with the settings for a filter that has to be created."),
        Family.Read("bf.exists", 3, Since, "key item", BloomReads.OnExists,
            "Returns 1 if an item was probably added to a Bloom filter, and 0 if it certainly was not.", isFast: true),
        Family.Read("bf.mexists", -3, Since, "key item [item ...]", BloomReads.OnExistsMany,
            "Like BF.EXISTS, for several items.", isFast: true),
        Family.Read("bf.card", 2, "2.4.4", "key", BloomReads.OnCount,
            "Returns the number of items that a Bloom filter recognized as new.", isFast: true),
        Family.Read("bf.info", -2, Since, "key [CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION]", BloomReads.OnInfo,
            "Returns the capacity, size and item count of a Bloom filter.", isFast: true),
        Family.Read("bf.debug", 2, Since, "key", BloomReads.OnDebug, "Describes each layer of a Bloom filter.")
            with { MinClusterLevel = ClusterLevel.Redis8Types },
        Family.Read(BloomChunks.Scan, 3, Since, "key iterator", BloomChunks.OnScan,
            "Returns the next iterator and one chunk of a Bloom filter. Start at 0, and stop when 0 is returned."),
        Family.Update(BloomChunks.Load, 4, Since, "key iterator data", BloomChunks.OnLoad, "RW update",
            "Restores one chunk that BF.SCANDUMP returned in Torc or Redis.", isFast: false) with
        {
            KindFor = BloomChunks.KindOfLoad,
            MakePlan = static () => new BloomChunkPlan(),
        },
    ];

    private static CommandSpec Add(string name, int arity, string syntax, WriteHandler handler, string summary) =>
        Family.Update(name, arity, Since, syntax, handler, "RW access update", summary) with { Event = "bf.add" };
}
