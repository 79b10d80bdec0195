using Torc.Commands.Collections;
using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Sketches.CuckooFilters;

/// <summary>The cuckoo filter commands of Redis (docs/guides/bloom-filters.md).</summary>
internal static class CuckooCommands
{
    private const string Since = "1.0.0", InsertSyntax = "key [CAPACITY capacity] [NOCREATE] ITEMS item [item ...]";

    private static readonly CollectionFamily Family = new("cf", "cuckoo", "the number of slots that the command uses");

    public static IEnumerable<CommandSpec> Specs =>
        Descriptions.Select(static spec => spec with { MinClusterLevel = ClusterLevel.Redis8Types });

    private static CommandSpec[] Descriptions =>
    [
        Family.Update("cf.reserve", -3, Since,
            "key capacity [BUCKETSIZE bucketsize] [MAXITERATIONS maxiterations] [EXPANSION expansion]",
            CuckooWrites.OnReserve, "RW insert", "Creates an empty cuckoo filter."),
        Add("cf.add", 3, "key item", CuckooWrites.OnAdd,
            "Adds one more copy of an item to a cuckoo filter, creating the filter if needed."),
        Add("cf.addnx", 3, "key item", CuckooWrites.OnAddNew,
            "Like CF.ADD, but adds nothing and returns 0 if the item may already exist."),
        Add("cf.insert", -4, InsertSyntax, CuckooWrites.OnInsert, "Like CF.ADD, for several items."),
        Add("cf.insertnx", -4, InsertSyntax, CuckooWrites.OnInsertNew, "Like CF.ADDNX, for several items."),
        Family.Update("cf.del", 3, Since, "key item", CuckooWrites.OnDelete, "RW access delete",
            "Removes one copy of an item from a cuckoo filter.", usesMemory: false),
        Family.Update("cf.compact", 2, Since, "key", CuckooWrites.OnCompact, "RW update",
            "Moves the items of a small cuckoo filter into its oldest sub-filters.", isFast: false, usesMemory: false),
        Family.Read("cf.exists", 3, Since, "key item", CuckooReads.OnExists,
            "Returns 1 if a cuckoo filter probably has an item, and 0 if it certainly does not.", isFast: true),
        Family.Read("cf.mexists", -3, Since, "key item [item ...]", CuckooReads.OnExistsMany,
            "Like CF.EXISTS, for several items.", isFast: true),
        Family.Read("cf.count", 3, Since, "key item", CuckooReads.OnCount,
            "Returns an upper bound for the copies of an item in a cuckoo filter.", isFast: true),
        Family.Read("cf.info", 2, Since, "key", CuckooReads.OnInfo,
            "Returns the settings, size and item count of a cuckoo filter.", isFast: true),
        Family.Read("cf.debug", 2, Since, "key", CuckooReads.OnDebug,
            "Like CF.INFO, as one line of text.", isFast: true),
        Family.Read("cf.scandump", 3, Since, "key iterator", CuckooChunks.OnScan,
            "Returns the next iterator and one chunk of a cuckoo filter. Start at 0, and stop when 0 is returned."),
        Family.Update(CuckooChunks.Load, 4, Since, "key iterator data", CuckooChunks.OnLoad, "RW update",
            "Restores one chunk that CF.SCANDUMP returned in Torc or Redis.", isFast: false) with
        {
            KindFor = CuckooChunks.KindOfLoad,
            MakePlan = static () => new LongChunkPlan(CuckooChunks.Load),
        },
    ];

    private static CommandSpec Add(string name, int arity, string syntax, WriteHandler handler, string summary) =>
        Family.Update(name, arity, Since, syntax, handler, "RW access update", summary) with { Event = "cf.add" };
}
