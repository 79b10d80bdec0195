using Torc.Storage;

namespace Torc.Node.Replication.TombstoneGc;

/// <summary>A tombstone in a <see cref="TombstoneList"/>, identified by hashes of its key and its version.</summary>
internal readonly struct ListedTombstone(
    in RecordKey key, Version version, long collectableAtMs, bool holdsRequestIds, bool holdsClientId)
{
    private const ulong KeyspaceBits = 0xFF, RequestIdsBit = 0x100, ClientIdBit = 0x200;
    private const ulong VersionBits = ~(KeyspaceBits | RequestIdsBit | ClientIdBit);

    private readonly ulong _packed =
        HashOf(version) | (holdsRequestIds ? RequestIdsBit : 0) | (holdsClientId ? ClientIdBit : 0) | key.Keyspace;

    public ulong KeyHash { get; } = key.Hash;

    /// <summary>The time that a watermark must have reached to collect the tombstone.</summary>
    public long CollectableAtMs { get; init; } = collectableAtMs;

    public byte Keyspace => (byte)(_packed & KeyspaceBits);

    /// <summary>Whether the tombstone had request IDs that were still valid when it arrived.</summary>
    public bool HoldsRequestIds => (_packed & RequestIdsBit) != 0;

    /// <summary>Whether one of those IDs came from TORC.REQUEST, and so lasts much longer than the others.</summary>
    public bool HoldsClientId => (_packed & ClientIdBit) != 0;

    public bool HasVersion(Version version) => (_packed & VersionBits) == HashOf(version);

    private static ulong HashOf(Version version) => StableHash.Combine(version.Stamp, version.ActorValue) & VersionBits;
}
