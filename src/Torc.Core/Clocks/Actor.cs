namespace Torc.Core.Clocks;

/// <summary>
/// Identifies the process that issued a version, by node ID and incarnation. The incarnation changes at every start, so
/// a node that has lost the end of its log cannot issue the same version twice.
/// </summary>
/// <param name="Value">
/// The node ID in the high 16 bits, and the incarnation in the low 48. The incarnation is a 32-bit random seed that is
/// drawn at every start, followed by a 16-bit start counter.
/// </param>
public readonly record struct Actor(ulong Value)
{
    public const int IncarnationBits = 48;
    public const ulong IncarnationMax = (1UL << IncarnationBits) - 1;

    public ushort NodeId => (ushort)(Value >> IncarnationBits);

    public ulong Incarnation => Value & IncarnationMax;

    /// <summary>
    /// Returns the actor under which a shard writes the keys of other shards. Each shard has its own clock, so two
    /// shards could otherwise give two writes of one key the same version. It differs from this actor only in the seed.
    /// </summary>
    public Actor OfShard(int shard) => new(Value ^ ((ulong)(shard + 1) << (IncarnationBits - 16)));

    /// <summary>
    /// Returns the actor of a version that this process issues for another node to write. It has that node's ID, and a
    /// seed that is a hash of this actor, so that it differs from that node's own even if their seeds are similar.
    /// </summary>
    public Actor Through(ushort writer) =>
        Of(writer, Incarnation ^ ((ulong)(uint)StableHash.Combine(Value, writer) << 16));

    public static Actor Of(ushort nodeId, ulong incarnation)
    {
        Check.That(incarnation <= IncarnationMax);
        return new Actor(((ulong)nodeId << IncarnationBits) | incarnation);
    }
}
