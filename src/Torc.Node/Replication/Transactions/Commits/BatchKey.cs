using System.Buffers.Binary;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Torc.Node.Cluster.Messages;
using Torc.Storage;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>
/// One key of a transaction's write batch, with its new row, if any. Each replica checks that its stored row is valid,
/// meaning that no other write has changed the key since the transaction read it.
/// <code>
/// partition u16 | epoch u64 | valid below 16 | digest u64 | flags u8 | keyspace u8 | version 16 | patch base 16
///     | key blob | row blob | origin, only with its flag
/// flags: 1 promised, 2 access (from cluster level 8 on), 4 origin (from cluster level 10 on)
/// </code>
/// </summary>
/// <param name="Partition">The key's partition.</param>
/// <param name="Epoch">The version of the coordinator's cluster map in which the partition last changed.</param>
/// <param name="ValidBelow">Any row older than this version is valid.</param>
/// <param name="Digest">The digest of the row that the transactions read, which is valid too.</param>
/// <param name="Entry">The key and its new row. The row is empty if the key was only read.</param>
internal readonly record struct BatchKey(ushort Partition, ulong Epoch, Version ValidBelow, ulong Digest, BatchEntry Entry)
{
    public const int HeaderBytes = FixedBytes + (2 * sizeof(uint));

    private const int FixedBytes = 68, PromisedFlag = 1, AccessFlag = 2, OriginFlag = 4;

    public bool IsWrite => Entry.Row.Length > 0;

    /// <summary>When the key was read, a quorum gave a Paxos promise to reject writes older than the new row.</summary>
    public bool IsPromised { get; init; }

    /// <summary>A command such as GET has read the key, which resets its idle time and counts for eviction.</summary>
    public bool CountsAsAccess { get; init; }

    /// <summary>
    /// The number of writes that the coordinator adds to its statistics on commit. It is not encoded.
    /// </summary>
    public int Changes { get; init; }

    /// <summary>
    /// Whether this is not a client's key, but the internal row that stores the results of transactions forwarded by
    /// another node (<see cref="Homes.RequestRecord"/>). It is validated only by its version, and not by its digest.
    /// </summary>
    public bool IsRequestRecord => Entry.Keyspace == KeyspaceSettings.SystemId;

    /// <summary>A hash of the database and the key, which identifies the key in locks and queues.</summary>
    public ulong DbKeyHash => Entry.DbKeyHash;

    public RecordKey RecordKey => Entry.KeyIn(Partition);

    public int Bytes => HeaderBytes + Entry.Key.Length + Entry.Row.Length + (Entry.Origin?.Bytes ?? 0);

    public static bool TryRead(ref ByteReader from, out BatchKey key)
    {
        ushort partition = from.ReadUInt16();
        ulong epoch = from.ReadUInt64();
        Version below = from.ReadVersion();
        ulong digest = from.ReadUInt64();
        byte flags = from.ReadByte();
        byte keyspace = from.ReadByte();
        Version stamp = from.ReadVersion();
        Version patched = from.ReadVersion();
        var entry = new BatchEntry(keyspace, from.ReadBlob().ToArray(), stamp, from.ReadBlob().ToArray(), patched)
        {
            Origin = (flags & OriginFlag) != 0 ? MoveOrigin.Read(ref from) : null,
        };
        key = new BatchKey(partition, epoch, below, digest, entry)
        {
            IsPromised = (flags & PromisedFlag) != 0,
            CountsAsAccess = (flags & AccessFlag) != 0,
        };
        return !from.Failed && stamp.IsValid && (keyspace < KeyspaceSettings.DataKeyspacesMax || key.IsRequestRecord)
            && (key.IsWrite ? RowView.TryDecode(stamp, entry.Row, out _) : patched.IsNone)
            && (entry.Origin is null || ChunkManifest.IsManifest(entry.Row));
    }

    public void Write(ByteWriter to)
    {
        BatchEntry entry = Entry;
        Span<byte> head = to.GetSpan(FixedBytes)[..FixedBytes];
        BinaryPrimitives.WriteUInt16LittleEndian(head, Partition);
        BinaryPrimitives.WriteUInt64LittleEndian(head[2..], Epoch);
        VersionCodec.Write(head[10..], ValidBelow);
        BinaryPrimitives.WriteUInt64LittleEndian(head[26..], Digest);
        head[34] = (byte)((IsPromised ? PromisedFlag : 0) | (CountsAsAccess ? AccessFlag : 0)
            | (entry.Origin is null ? 0 : OriginFlag));
        head[35] = entry.Keyspace;
        VersionCodec.Write(head[36..], entry.Stamp);
        VersionCodec.Write(head[52..], entry.Base);
        to.Advance(FixedBytes);
        to.WriteBlob(entry.Key);
        to.WriteBlob(entry.Row);
        entry.Origin?.Write(to);
    }
}
