namespace Torc.Commands.Dumps;

/// <summary>The first byte of a dump: Redis's number for the value's type and encoding.</summary>
internal enum DumpType : byte
{
    String = 0,
    List = 1,
    Set = 2,

    /// <summary>A sorted set whose scores are stored as strings.</summary>
    OldSortedSet = 3,
    Hash = 4,
    SortedSet = 5,
    Module = 7,
    ZipMap = 9,
    ZipList = 10,
    IntegerSet = 11,
    ZipListSortedSet = 12,
    ZipListHash = 13,

    /// <summary>A list of several ziplists.</summary>
    ZipLists = 14,
    OldStream = 15,
    ListPackHash = 16,
    ListPackSortedSet = 17,

    /// <summary>A quicklist whose nodes are listpacks or single large elements.</summary>
    ListPacks = 18,
    Stream = 19,
    ListPackSet = 20,

    /// <summary>
    /// A stream that also records each consumer's active time, which is its last successful read or claim.
    /// </summary>
    StreamWithActivity = 21,

    /// <summary>A hash with field TTLs, as Valkey 9 writes it. Previews of Redis 7.4 also used this number.</summary>
    ValkeyHashWithTtls = 22,

    /// <summary>
    /// Previews of Redis 7.4: <see cref="ListPackHashWithTtls"/> without the earliest expiry time.
    /// </summary>
    PreviewListPackHashWithTtls = 23,
    HashWithTtls = 24,
    ListPackHashWithTtls = 25,

    /// <summary>Redis 8.6: also has the idempotency IDs of producers.</summary>
    StreamWithProducers = 26,

    /// <summary>Redis 8.8: also has the pending entries that XNACK released.</summary>
    StreamWithReleased = 27,
    Array = 28,
}
