using System.Runtime.InteropServices;
using Torc.Node.Cluster.Messages;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>A replica's answer for one key of a batch. These numbers are sent between nodes.</summary>
internal enum KeyVote : byte
{
    Prepared = 0,

    /// <summary>The replica has locked the key, but is catching up, so its vote does not count.</summary>
    NotInSync = 1,

    /// <summary>Other work has locked the key, is ahead in the queue for it, or holds a Paxos promise for it.</summary>
    Conflict = 2,

    /// <summary>The replica has a newer row than the one that was read.</summary>
    Newer = 3,

    /// <summary>The replica lacks the row that was read, and the batch does not replace it entirely.</summary>
    Behind = 4,

    /// <summary>
    /// The replica has another epoch (placement version) of the partition, or keeps the partition in another shard.
    /// </summary>
    Misdirected = 5,
    DiskFull = 6,
    MemoryFull = 7,
    TooLarge = 8,
    MissingChunks = 9, // the replica lacks pieces of a large value that the write refers to
}

/// <summary>
/// The answer to a <see cref="PrepareMessage"/>.
/// <code>batch ID | part u16 | committed u8 | shards u16 | newest 16 | votes blob | catch-ups</code>
/// </summary>
/// <param name="Batch">The batch.</param>
/// <param name="Part">The number of the part, which is the share of the batch that was sent to this shard.</param>
/// <param name="HasCommitted">
/// Besides voting, the replica has accepted "commit" in the Paxos round that decides the batch's outcome
/// (<see cref="PrepareMode.LockAndCommit"/>).
/// </param>
/// <param name="Shards">The number of shards on the replica's node.</param>
/// <param name="Newest">The newest version that made the replica refuse a key.</param>
/// <param name="Votes">One vote for each key of the part.</param>
/// <param name="CatchUps">
/// The nodes that recently began to catch up from the replica, and so may have lost their logs and the votes in them.
/// </param>
internal sealed record VoteMessage(
    BatchId Batch,
    ushort Part,
    bool HasCommitted,
    ushort Shards,
    Version Newest,
    KeyVote[] Votes,
    ServedCatchUp[] CatchUps)
{
    /// <summary>Returns null if the bytes are malformed.</summary>
    public static VoteMessage? Read(ReadOnlySpan<byte> body)
    {
        var from = new ByteReader(body);
        var vote = new VoteMessage(
            BatchId.Read(ref from), from.ReadUInt16(), from.ReadByte() != 0, from.ReadUInt16(), from.ReadVersion(),
            MemoryMarshal.Cast<byte, KeyVote>(from.ReadBlob()).ToArray(), ServedCatchUps.Read(ref from));
        return from.IsFullyRead && vote.Shards > 0 ? vote : null;
    }

    public void Write(ByteWriter to)
    {
        Batch.Write(to);
        to.WriteUInt16(Part);
        to.WriteByte(HasCommitted ? (byte)1 : (byte)0);
        to.WriteUInt16(Shards);
        to.WriteVersion(Newest);
        to.WriteBlob(MemoryMarshal.AsBytes(Votes.AsSpan()));
        ServedCatchUps.Write(to, CatchUps);
    }
}
