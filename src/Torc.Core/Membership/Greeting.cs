using System.Diagnostics.CodeAnalysis;
using Torc.Core.Maps;

namespace Torc.Core.Membership;

/// <summary>
/// The message that nodes exchange while a cluster forms. It starts with a format byte, whose value is 2. The numbers
/// below are sizes in bytes.
/// <code>
/// format 1 | settings digest 8 | sender, as in the cluster map | level 1 | identity count 2 | identities, 8 each |
/// map, a blob
/// </code>
/// The highest bit of the level is <see cref="AllowsDefaultPartitions"/>. Older versions read it as part of a level
/// above their own, which does not change the level that they choose.
/// </summary>
/// <param name="SettingsDigest">The hash of the sender's <see cref="FormationSettings"/>.</param>
/// <param name="Sender">The sender's proposed entry in the cluster map.</param>
/// <param name="Level">The highest <see cref="ClusterLevel"/> that the sender allows.</param>
/// <param name="Identities">
/// For each initial member by ID, a hash of its description as the sender last received it, including its data
/// directory ID and level. 0 means unknown.
/// </param>
/// <param name="Map">The sender's map; null while it has none.</param>
public sealed record Greeting(ulong SettingsDigest, NodeInfo Sender, byte Level, IReadOnlyList<ulong> Identities, ClusterMap? Map)
{
    private const byte Format = 2;
    private const byte DefaultPartitionsFlag = 0x80;

    /// <summary>Whether the sender has no configured partition count, and supports the newer, larger default.</summary>
    public bool AllowsDefaultPartitions { get; init; }

    internal byte EncodedLevel => AllowsDefaultPartitions ? (byte)(Level | DefaultPartitionsFlag) : Level;

    /// <summary>The sender is a member of a large cluster, and sends its map only to the peers that need it.</summary>
    public bool OmitsMap => Map is null && Identities.Count == 0;

    public void Encode(ByteWriter to)
    {
        to.WriteByte(Format);
        to.WriteUInt64(SettingsDigest);
        ClusterMapCodec.WriteNode(to, Sender);
        to.WriteByte(EncodedLevel);
        to.WriteUInt16((ushort)Identities.Count);
        foreach (ulong identity in Identities)
            to.WriteUInt64(identity);
        using var map = new ByteWriter();
        Map?.Encode(map);
        to.WriteBlob(map.Written);
    }

    public static bool TryDecode(ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out Greeting? greeting)
    {
        greeting = null;
        var from = new ByteReader(bytes);
        if (from.ReadByte() != Format)
            return false;
        ulong settingsDigest = from.ReadUInt64();
        if (!ClusterMapCodec.TryReadNode(ref from, out NodeInfo? sender))
            return false;
        byte encodedLevel = from.ReadByte();
        var level = (byte)(encodedLevel & ~DefaultPartitionsFlag);
        int count = from.ReadUInt16();
        if (from.Failed || level < ClusterLevel.Oldest || count > ClusterMap.NodesMax)
            return false;
        var identities = new ulong[count];
        for (int index = 0; index < count; index++)
            identities[index] = from.ReadUInt64();
        ReadOnlySpan<byte> mapBytes = from.ReadBlob();
        if (!from.IsFullyRead)
            return false;
        ClusterMap? map = null;
        if (!mapBytes.IsEmpty && !ClusterMap.TryDecode(mapBytes, out map))
            return false;
        greeting = new Greeting(settingsDigest, sender, level, identities, map)
        {
            AllowsDefaultPartitions = encodedLevel != level,
        };
        return true;
    }
}
