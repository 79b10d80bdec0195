using System.Runtime.InteropServices;
using Torc.Node.Replication.HotKeys;

namespace Torc.Node.Clients.ScatterGather;

/// <summary>What a task asks a shard to do. The numbers are part of the wire format, and must not change.</summary>
public enum TaskPurpose : byte
{
    /// <summary>Its partial result.</summary>
    Compute = 1,

    /// <summary>The same, with marks to compare.</summary>
    ComputeAndMark = 2,

    /// <summary>The marks alone.</summary>
    Mark = 3,

    /// <summary>Only the roots of the partitions' trees.</summary>
    Roots = 4,

    /// <summary>Keys and versions of what the job reads.</summary>
    List = 5,

    /// <summary>Reads some keys at the request's level, which repairs this copy.</summary>
    Mend = 6,

    /// <summary>Of a node to which partitions move: only that it knows no newer sets of them.</summary>
    Confirm = 7,

    /// <summary>Ends what runs under the order's id.</summary>
    Cancel = 8,

    /// <summary>Never sent to another node: answered when others have had their turn.</summary>
    Pause = 9,

    /// <summary>The hot keys of the whole node (<see cref="HotKeyListing"/>), in the place of a <see cref="TaskReply"/>. The order's subject says how many.</summary>
    HotKeys = 10,

    /// <summary>The shard's partitions with live keys, for a scan. See <see cref="ShardSurvey"/>.</summary>
    SurveyKeys = 11,

    /// <summary>The shard's partitions with any records, for a flush.</summary>
    SurveyRecords = 12,

    /// <summary>The latest conflicts of the whole node. The subject says how many.</summary>
    Conflicts = 13,
}

/// <summary>
/// Asks one shard to do its part of a <see cref="ScatterGatherQuery"/>. It is the first argument of <c>torc.job</c>,
/// and the client's command follows.
/// </summary>
/// <remarks>
/// <code>
/// | purpose u8 | node u16 | id u64 | needed epoch u64 | known epoch u64 | subject u64 |
/// | wall clock ms i64 | ms left u32 | count u16 | partitions u16 … | key blobs … |
/// </code>
/// </remarks>
internal readonly record struct TaskRequest(TaskPurpose Purpose, ushort Node, ushort[] Partitions)
{
    /// <summary>No other order of the cluster has it, but the one that cancels this.</summary>
    public ulong Id { get; init; }

    /// <summary>The latest epoch at which one of the partitions changed for the asker. A replica with an older map refuses.</summary>
    public ulong NeededEpoch { get; init; }

    /// <summary>Of the asker's map. A replica refuses partitions that have changed since.</summary>
    public ulong KnownEpoch { get; init; }

    /// <summary>See <see cref="GatherOptions.Subject"/>.</summary>
    public ulong Subject { get; init; }

    /// <summary>By which all replicas judge what has expired.</summary>
    public long WallMs { get; init; }

    public int MsLeft { get; init; }

    /// <summary>Of <see cref="TaskPurpose.Mend"/>.</summary>
    public ReadOnlyMemory<byte> Keys { get; init; }

    public void Write(ByteWriter to)
    {
        to.WriteByte((byte)Purpose);
        to.WriteUInt16(Node);
        to.WriteUInt64(Id);
        to.WriteUInt64(NeededEpoch);
        to.WriteUInt64(KnownEpoch);
        to.WriteUInt64(Subject);
        to.WriteInt64(WallMs);
        to.WriteUInt32((uint)MsLeft);
        WritePartitions(to, Partitions);
        to.Write(Keys.Span);
    }

    /// <summary>False: the bytes are no order for a cluster of so many partitions.</summary>
    public static bool TryRead(ReadOnlySpan<byte> bytes, int partitionCount, out TaskRequest order)
    {
        var from = new ByteReader(bytes);
        order = new TaskRequest((TaskPurpose)from.ReadByte(), from.ReadUInt16(), [])
        {
            Id = from.ReadUInt64(),
            NeededEpoch = from.ReadUInt64(),
            KnownEpoch = from.ReadUInt64(),
            Subject = from.ReadUInt64(),
            WallMs = from.ReadInt64(),
            MsLeft = (int)from.ReadUInt32(),
            Partitions = ReadPartitions(ref from),
            Keys = from.TakeRest().ToArray(),
        };
        return !from.Failed
            && order is { Purpose: >= TaskPurpose.Compute and <= TaskPurpose.Conflicts, MsLeft: >= 0 }
            && !order.Partitions.AsSpan().ContainsAnyExceptInRange((ushort)0, (ushort)(partitionCount - 1));
    }

    public static void WritePartitions(ByteWriter to, ReadOnlySpan<ushort> partitions)
    {
        to.WriteUInt16((ushort)partitions.Length);
        to.Write(MemoryMarshal.AsBytes(partitions));
    }

    public static ushort[] ReadPartitions(ref ByteReader from) => MemoryMarshal.Cast<byte, ushort>(from.Take(from.ReadUInt16() * sizeof(ushort))).ToArray();
}
