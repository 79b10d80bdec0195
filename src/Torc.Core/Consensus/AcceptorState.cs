using System.Diagnostics.CodeAnalysis;

namespace Torc.Core.Consensus;

/// <summary>
/// The immutable Paxos state that a voter must persist while it has the cluster map of <see cref="Epoch"/>.
/// <code>
/// +----------+----------+---------+------------------+------------------+----------------+
/// | format 1 | epoch  8 | birth 8 | promised  8 + 8  | accepted  8 + 8  | value, a blob  |
/// +----------+----------+---------+------------------+------------------+----------------+
/// </code>
/// </summary>
/// <param name="Epoch">The map epoch, which identifies the Paxos instance.</param>
/// <param name="Birth">The random ID of the data directory that the state belongs to.</param>
/// <param name="Promised">The highest ballot promised. Lower ballots are rejected.</param>
/// <param name="Accepted">The ballot of <paramref name="Value"/>, or None if nothing was accepted.</param>
/// <param name="Value">The last accepted value, or empty.</param>
public sealed record AcceptorState(ulong Epoch, ulong Birth, Ballot Promised, Ballot Accepted, ReadOnlyMemory<byte> Value)
{
    private const byte Format = 1;

    public void Encode(ByteWriter to)
    {
        to.WriteByte(Format);
        to.WriteUInt64(Epoch);
        to.WriteUInt64(Birth);
        ConsensusMessage.WriteBallot(to, Promised);
        ConsensusMessage.WriteBallot(to, Accepted);
        to.WriteBlob(Value.Span);
    }

    /// <summary>Returns false if the bytes are not a valid encoded state.</summary>
    public static bool TryDecode(ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out AcceptorState? state)
    {
        state = null;
        var from = new ByteReader(bytes);
        if (from.ReadByte() != Format)
            return false;
        ulong epoch = from.ReadUInt64(), birth = from.ReadUInt64();
        Ballot promised = ConsensusMessage.ReadBallot(ref from), accepted = ConsensusMessage.ReadBallot(ref from);
        ReadOnlySpan<byte> value = from.ReadBlob();
        if (!from.IsFullyRead || value.Length > ConsensusMessage.ValueBytesMax || value.IsEmpty != (accepted == Ballot.None) || accepted > promised)
            return false;
        state = new AcceptorState(epoch, birth, promised, accepted, value.ToArray());
        return true;
    }
}
