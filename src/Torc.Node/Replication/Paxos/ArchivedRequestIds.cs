using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Torc.Core.Rows;

namespace Torc.Node.Replication.Paxos;

/// <summary>
/// Keeps the older client-supplied request IDs of a busy row without their replies, at 8 bytes each. A retry that finds
/// its ID here is not applied again. It gets its first reply if the replicas still have that in memory
/// (<see cref="ReplacedRequests"/>), and otherwise an error.
/// </summary>
/// <remarks>
/// The IDs from one second form a block, which is an entry of the row's list (<see cref="RowRequestIds"/>). A block
/// looks like a client-supplied ID, so every write copies and expires it like one. Its number is even, whereas those of
/// requests are odd, and stays the same as the block grows.
/// <code>node 0xFFFF | even number u64 | written ms of the newest ID u64 | varint length | { ID number u64 }</code>
/// </remarks>
internal static class ArchivedRequestIds
{
    public const string FullReason = "this key has received too many request IDs in the last minute";

    public const string FullError = $"BUSY {FullReason}; try again later, or spread the writes over several keys";

    /// <summary>The number of client-supplied IDs that keep their replies when another one is added.</summary>
    private const int RepliesMax = 256;

    /// <summary>The size of a client-supplied entry with an empty reply.</summary>
    private const int EntryBytesMin = 19;

    /// <summary>Limits the size of a row, which each update copies.</summary>
    private const int BytesMax = 512 << 10;

    /// <summary>The blocks may take an eighth of a log record, which leaves room for the value.</summary>
    private const int RecordSizeDivisor = 8;

    private const long BlockMs = 1_000;

    public static bool IsBlock(RequestId id) => id.Node == RequestId.ClientSuppliedNode && (id.Number & 1) == 0;

    public static bool IsClientRequest(RequestId id) => id.Node == RequestId.ClientSuppliedNode && !IsBlock(id);

    /// <summary>Returns false if the list is too short for <see cref="Trim"/> to change it.</summary>
    public static bool MayNeedTrim(ReadOnlySpan<byte> entries) => entries.Length > RepliesMax * EntryBytesMin;

    /// <summary>Consumes the first ID of a block's content. Returns false at the end.</summary>
    public static bool TryRead(ref ReadOnlySpan<byte> block, out RequestId id)
    {
        bool isRead = BinaryPrimitives.TryReadUInt64LittleEndian(block, out ulong number);
        id = new RequestId(RequestId.ClientSuppliedNode, number);
        block = isRead ? block[sizeof(ulong)..] : default;
        return isRead;
    }

    public static bool Contains(ReadOnlySpan<byte> entries, RequestId id)
    {
        if (!IsClientRequest(id))
            return false;
        ulong stored = BitConverter.IsLittleEndian ? id.Number : BinaryPrimitives.ReverseEndianness(id.Number);
        while (RowRequestIds.TryRead(ref entries, out RowRequestEntry entry))
        {
            if (IsBlock(entry.Id) && MemoryMarshal.Cast<byte, ulong>(entry.Reply).Contains(stored))
                return true;
        }
        return false;
    }

    /// <summary>Whether a new client-supplied ID must be refused until older ones have expired.</summary>
    public static bool IsFull(ReadOnlySpan<byte> entries, long wallMs, int recordBytesMax)
    {
        int freeBytes = Math.Min(BytesMax, recordBytesMax / RecordSizeDivisor);
        if (entries.Length < freeBytes)
            return false;
        while (RowRequestIds.TryRead(ref entries, out RowRequestEntry entry))
        {
            if (IsBlock(entry.Id) && wallMs - entry.WrittenMs < InDoubtRequests.ClientIdLifetimeMs)
                freeBytes -= entry.Reply.Length;
        }
        return freeBytes <= 0;
    }

    /// <summary>
    /// Makes room for another client-supplied ID: if too many have replies, the oldest is moved to a block. The other
    /// entries keep their order, on which <see cref="RowRequestIds.FollowsPlainWrite"/> relies.
    /// </summary>
    /// <param name="list">The list, which is changed in place.</param>
    /// <param name="canArchive">Whether the cluster level allows blocks. If not, the oldest ID is dropped.</param>
    public static void Trim(ByteWriter list, bool canArchive)
    {
        if (!MayNeedTrim(list.Written) || CountRequests(list.Written, out int oldestAt, out int blockAt) <= RepliesMax)
            return;
        ReadOnlySpan<byte> afterOldest = list.Written[oldestAt..], between = list.Written[blockAt..oldestAt];
        _ = RowRequestIds.TryRead(ref afterOldest, out RowRequestEntry oldest);
        bool extendsBlock = RowRequestIds.TryRead(ref between, out RowRequestEntry block)
            && oldest.WrittenMs / BlockMs <= block.WrittenMs / BlockMs;
        using var tail = new ByteWriter();
        if (extendsBlock)
        {
            WriteBlock(tail, block, oldest);
            tail.Write(between);
        }
        else if (canArchive)
        {
            RequestId id = oldest.Id with { Number = (oldest.Id.Number << 2) | 2 }; // even, and never 0
            WriteBlock(tail, new RowRequestEntry(id, oldest.WrittenMs, []), oldest);
        }
        tail.Write(afterOldest);
        list.Truncate(extendsBlock ? blockAt : oldestAt);
        list.Write(tail.Written);
    }

    /// <summary>Counts the client-supplied IDs that are not in blocks.</summary>
    /// <param name="entries">The list.</param>
    /// <param name="oldestAt">The offset of the first such ID.</param>
    /// <param name="blockAt">The offset of the last block before that ID, or of the ID if there is no block.</param>
    private static int CountRequests(ReadOnlySpan<byte> entries, out int oldestAt, out int blockAt)
    {
        int count = 0;
        int? lastBlockAt = null;
        oldestAt = 0;
        ReadOnlySpan<byte> rest = entries;
        for (int at = 0; RowRequestIds.TryRead(ref rest, out RowRequestEntry entry); at = entries.Length - rest.Length)
        {
            if (count == 0 && IsBlock(entry.Id))
                lastBlockAt = at;
            else if (IsClientRequest(entry.Id) && ++count == 1)
                oldestAt = at;
        }
        blockAt = lastBlockAt ?? oldestAt;
        return count;
    }

    private static void WriteBlock(ByteWriter to, in RowRequestEntry block, in RowRequestEntry added)
    {
        using var numbers = new ByteWriter();
        numbers.Write(block.Reply);
        numbers.WriteUInt64(added.Id.Number);
        long writtenMs = Math.Max(block.WrittenMs, added.WrittenMs);
        RowRequestIds.Write(to, new RowRequestEntry(block.Id, writtenMs, numbers.Written));
    }
}
