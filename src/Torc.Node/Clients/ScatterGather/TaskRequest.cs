using System.Runtime.InteropServices;
using Torc.Node.Replication.HotKeys;

namespace Torc.Node.Clients.ScatterGather;

/// <summary>What a task asks a shard to do. The numbers are part of the wire format, and must not change.</summary>
public enum TaskPurpose : byte
{
    /// <summary>Compute the shard's partial result.</summary>
    Compute = 1,

    /// <summary>
    /// Compute the partial result, and also return the hashes by which replicas are compared
    /// (<see cref="TaskDigests"/>).
    /// </summary>
    ComputeWithDigests = 2,

    /// <summary>Return only the hashes for comparison.</summary>
    DigestsOnly = 3,

    /// <summary>Return only the partitions' Merkle roots.</summary>
    MerkleRoots = 4,

    /// <summary>List the keys and version digests of the rows that the query reads.</summary>
    List = 5,

    /// <summary>Repair this replica by reading the given keys at the request's consistency level.</summary>
    Repair = 6,

    /// <summary>
    /// Sent to a node to which partitions are moving. It only confirms that it knows of no newer replica sets for them.
    /// </summary>
    ConfirmReplicaSets = 7,

    /// <summary>Cancel the running task that has the same ID.</summary>
    Cancel = 8,

    /// <summary>Reply after the shard has served other clients. This is never sent to another node.</summary>
    Pause = 9,

    /// <summary>
    /// Return the node's hot keys as a <see cref="HotKeyListing"/> instead of a <see cref="TaskReply"/>.
    /// <see cref="TaskRequest.Argument"/> is the number of keys.
    /// </summary>
    HotKeys = 10,

    /// <summary>List the shard's partitions that have live keys, so that a scan can skip the others.</summary>
    SurveyKeys = 11,

    /// <summary>
    /// List the shard's partitions that have any records, even deleted ones, so that FLUSHDB can skip the others.
    /// </summary>
    SurveyRecords = 12,

    /// <summary>
    /// Return the node's latest write conflicts. <see cref="TaskRequest.Argument"/> is the number of conflicts.
    /// </summary>
    Conflicts = 13,

    /// <summary>Describe some rows of this replica, or pull them from another (<see cref="ReplicaCheck"/>).</summary>
    CheckReplica = 14,

    /// <summary>
    /// Return the timestamp of a key's last lost write as a u64, which is 0 if there is none, and then its
    /// <see cref="Replication.ActiveActive.LostValue"/>. <see cref="TaskRequest.Argument"/> is the conflict's ID.
    /// </summary>
    LostValue = 15,
}

/// <summary>
/// Asks one shard to do its part of a <see cref="ScatterGatherQuery"/>. It is the first argument of <c>torc.job</c>,
/// and the client's command follows.
/// </summary>
/// <remarks>
/// <code>
/// | purpose u8 | node u16 | id u64 | needed epoch u64 | known epoch u64 | argument u64 |
/// | wall clock ms i64 | ms left u32 | count u16 | partitions u16 … | key blobs … |
/// </code>
/// </remarks>
internal readonly record struct TaskRequest(TaskPurpose Purpose, ushort Node, ushort[] Partitions)
{
    /// <summary>The task's cluster-wide unique ID. A Cancel request carries the ID of the task to cancel.</summary>
    public ulong Id { get; init; }

    /// <summary>
    /// The last epoch (version) of the sender's cluster map that changed the placement of any of the partitions. A
    /// replica with an older map refuses the task.
    /// </summary>
    public ulong NeededEpoch { get; init; }

    /// <summary>The epoch of the sender's map. A replica refuses partitions that have changed since then.</summary>
    public ulong KnownEpoch { get; init; }

    /// <summary>
    /// An extra argument whose meaning depends on the purpose and the query (see <see cref="GatherOptions.Argument"/>).
    /// </summary>
    public ulong Argument { get; init; }

    /// <summary>The Unix time against which all replicas check expiry.</summary>
    public long WallMs { get; init; }

    public int MsLeft { get; init; }

    /// <summary>The keys for <see cref="TaskPurpose.Repair"/>, or an encoded <see cref="ReplicaCheck"/>.</summary>
    public ReadOnlyMemory<byte> Keys { get; init; }

    public void Write(ByteWriter to)
    {
        to.WriteByte((byte)Purpose);
        to.WriteUInt16(Node);
        to.WriteUInt64(Id);
        to.WriteUInt64(NeededEpoch);
        to.WriteUInt64(KnownEpoch);
        to.WriteUInt64(Argument);
        to.WriteInt64(WallMs);
        to.WriteUInt32((uint)MsLeft);
        WritePartitions(to, Partitions);
        to.Write(Keys.Span);
    }

    /// <summary>Decodes a task. Returns false if it is malformed or a partition is out of range.</summary>
    public static bool TryRead(ReadOnlySpan<byte> bytes, int partitionCount, out TaskRequest task)
    {
        var from = new ByteReader(bytes);
        task = new TaskRequest((TaskPurpose)from.ReadByte(), from.ReadUInt16(), [])
        {
            Id = from.ReadUInt64(),
            NeededEpoch = from.ReadUInt64(),
            KnownEpoch = from.ReadUInt64(),
            Argument = from.ReadUInt64(),
            WallMs = from.ReadInt64(),
            MsLeft = (int)from.ReadUInt32(),
            Partitions = ReadPartitions(ref from),
            Keys = from.TakeRest().ToArray(),
        };
        return !from.Failed
            && task is { Purpose: >= TaskPurpose.Compute and <= TaskPurpose.LostValue, MsLeft: >= 0 }
            && !task.Partitions.AsSpan().ContainsAnyExceptInRange((ushort)0, (ushort)(partitionCount - 1));
    }

    public static void WritePartitions(ByteWriter to, ReadOnlySpan<ushort> partitions)
    {
        to.WriteUInt16((ushort)partitions.Length);
        to.Write(MemoryMarshal.AsBytes(partitions));
    }

    public static ushort[] ReadPartitions(ref ByteReader from) =>
        MemoryMarshal.Cast<byte, ushort>(from.Take(from.ReadUInt16() * sizeof(ushort))).ToArray();
}
