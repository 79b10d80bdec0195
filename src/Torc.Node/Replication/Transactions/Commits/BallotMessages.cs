using Torc.Node.Cluster.Messages;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>
/// A Paxos request on a commit record, the replicated row that decides whether a write batch commits: <c>batch ID |
/// sender's shard u16 | accept u8 | epoch u64 | proposal u64</c>.
/// </summary>
/// <param name="Batch">The batch whose outcome is being decided.</param>
/// <param name="Shard">The shard that gets the <see cref="BallotReply"/>.</param>
/// <param name="IsAccept">True in the second phase, and false when the sender asks for a promise.</param>
/// <param name="Epoch">The placement version of the record's partition in the sender's cluster map.</param>
/// <param name="Proposal">The ballot, with the proposed outcome in its lowest bit (<see cref="Proposals"/>).</param>
internal readonly record struct BallotMessage(BatchId Batch, ushort Shard, bool IsAccept, ulong Epoch, ulong Proposal)
{
    public static BallotMessage Read(ref ByteReader from) =>
        new(BatchId.Read(ref from), from.ReadUInt16(), from.ReadByte() != 0, from.ReadUInt64(), from.ReadUInt64());

    public void Write(ByteWriter to)
    {
        Batch.Write(to);
        to.WriteUInt16(Shard);
        to.WriteByte(IsAccept ? (byte)1 : (byte)0);
        to.WriteUInt64(Epoch);
        to.WriteUInt64(Proposal);
    }
}

/// <summary>
/// An acceptor's answer: <c>request | granted u8 | in sync u8 | promised 16 | accepted 16 | catch-ups</c>.
/// </summary>
/// <param name="Request">The request that is answered.</param>
/// <param name="IsGranted">The acceptor has logged the promise or the acceptance.</param>
/// <param name="IsInSync">Whether its replica of the record's partition is in sync.</param>
/// <param name="Promised">Its highest promise before the request, as a batch's sequence number and a ballot.</param>
/// <param name="Accepted">Its last acceptance before the request, as a batch's sequence number and a proposal.</param>
/// <param name="CatchUps">
/// The nodes that recently began to catch up from the acceptor, which means that they may have lost their logs, and
/// with them their own promises and acceptances.
/// </param>
internal readonly record struct BallotReply(
    BallotMessage Request, bool IsGranted, bool IsInSync, Version Promised, Version Accepted, ServedCatchUp[] CatchUps)
{
    public static BallotReply Read(ref ByteReader from) => new(
        BallotMessage.Read(ref from), from.ReadByte() != 0, from.ReadByte() != 0, from.ReadVersion(),
        from.ReadVersion(), ServedCatchUps.Read(ref from));

    public void Write(ByteWriter to)
    {
        Request.Write(to);
        to.WriteByte(IsGranted ? (byte)1 : (byte)0);
        to.WriteByte(IsInSync ? (byte)1 : (byte)0);
        to.WriteVersion(Promised);
        to.WriteVersion(Accepted);
        ServedCatchUps.Write(to, CatchUps);
    }
}

/// <summary>A proposal is one number: <c>round (31 bits) | proposer's random bits (32) | commit (1)</c>.</summary>
internal static class Proposals
{
    /// <summary>The coordinator's commit at ballot 0, which needs no promise because no ballot is lower.</summary>
    public const ulong CommitAtBallotZero = 1;

    /// <summary>
    /// A ballot above all real ones. A node that has run Paxos to recover a stalled batch sends the outcome under it,
    /// so that other recovering nodes see that the outcome is final.
    /// </summary>
    public const ulong Chosen = 1UL << 63;

    private const int RoundShift = 33;

    public static ulong Above(ulong proposal, uint random) =>
        (((proposal >> RoundShift) + 1) << RoundShift) | ((ulong)random << 1);

    public static ulong Of(ulong ballot, bool commits) => ballot | (commits ? 1UL : 0);

    public static bool Commits(ulong proposal) => (proposal & 1) != 0;
}
