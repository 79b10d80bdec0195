using Torc.Storage;

namespace Torc.Node.Replication.TombstoneGc;

/// <summary>A tombstone in a <see cref="TombstoneList"/>, identified by hashes of its key and its version.</summary>
internal readonly struct ListedTombstone(in RecordKey key, Version version, long collectableAtMs, bool holdsRequestIds)
{
    private const ulong KeyspaceBits = 0xFF, RequestIdsBit = 0x100, VersionBits = ~(KeyspaceBits | RequestIdsBit);

    private readonly ulong _packed = HashOf(version) | (holdsRequestIds ? RequestIdsBit : 0) | key.Keyspace;

    public ulong KeyHash { get; } = key.Hash;

    /// <summary>The time that a watermark must have reached to collect the tombstone.</summary>
    public long CollectableAtMs { get; init; } = collectableAtMs;

    public byte Keyspace => (byte)(_packed & KeyspaceBits);

    /// <summary>Whether the tombstone had request IDs that were still valid when it arrived.</summary>
    public bool HoldsRequestIds => (_packed & RequestIdsBit) != 0;

    public bool HasVersion(Version version) => (_packed & VersionBits) == HashOf(version);

    private static ulong HashOf(Version version) => StableHash.Combine(version.Stamp, version.ActorValue) & VersionBits;
}
