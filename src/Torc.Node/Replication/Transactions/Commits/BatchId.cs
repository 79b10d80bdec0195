using Torc.Core.Clocks;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>
/// Identifies a write batch and its commit record, the replicated row that decides whether the batch commits: <c>actor
/// u64 | record u32 | record partition u16 | sequence u64</c>.
/// </summary>
/// <param name="Actor">Identifies the coordinator's node and its <see cref="RecordSeries"/>.</param>
/// <param name="Record">The coordinator's shard in the high 10 bits, and the number of one of its records.</param>
/// <param name="RecordPartition">The partition that stores the commit record.</param>
/// <param name="Sequence">Rises with each batch of the coordinator's shard.</param>
internal readonly record struct BatchId(ulong Actor, uint Record, ushort RecordPartition, ulong Sequence)
{
    public const int ShardShift = 22;

    public ushort Node => new Actor(Actor).NodeId;

    /// <summary>
    /// The coordinator's shard. Messages are addressed by partition, and shard i always owns partition i, so this
    /// number also serves as the shard's address.
    /// </summary>
    public ushort Shard => (ushort)(Record >> ShardShift);

    public RecordSeries Series => new(Actor, Shard);

    public static BatchId Read(ref ByteReader from) =>
        new(from.ReadUInt64(), from.ReadUInt32(), from.ReadUInt16(), from.ReadUInt64());

    public void Write(ByteWriter to)
    {
        to.WriteUInt64(Actor);
        to.WriteUInt32(Record);
        to.WriteUInt16(RecordPartition);
        to.WriteUInt64(Sequence);
    }
}
