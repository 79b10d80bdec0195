using System.Diagnostics.CodeAnalysis;

namespace Torc.Core.Consensus;

/// <summary>The Paxos message types. The numbers are sent to peers, so they must not change.</summary>
public enum ConsensusKind : byte
{
    /// <summary>Asks acceptors to reject lower ballots from now on, and to report any accepted value.</summary>
    Prepare = 1,

    /// <summary>
    /// Grants a promise. <see cref="ConsensusMessage.Accepted"/> and the value describe the last accepted proposal, if
    /// any.
    /// </summary>
    Promised = 2,

    /// <summary>Asks acceptors to accept the value.</summary>
    Accept = 3,

    /// <summary>The value of this ballot is accepted.</summary>
    Accepted = 4,

    /// <summary>
    /// Rejects a request. <see cref="ConsensusMessage.Accepted"/> is the higher ballot that was promised.
    /// </summary>
    Preempted = 5,

    /// <summary>
    /// The sender has a different cluster map, whose epoch is in <see cref="ConsensusMessage.Epoch"/>.
    /// </summary>
    OtherEpoch = 6,

    /// <summary>Announces the decided value.</summary>
    Decided = 7,
}

/// <summary>
/// A message between proposers and voters. All kinds share one little-endian format
/// (docs/internals/formats/cluster-map.md).
/// <code>
/// +----------+---------+----------+------------+------------+-----------------+------------------+-----------------+
/// | format 1 | kind  1 | epoch  8 | sender   2 | birth    8 | ballot   8 + 8  | accepted  8 + 8  | value, a blob   |
/// +----------+---------+----------+------------+------------+-----------------+------------------+-----------------+
/// </code>
/// </summary>
/// <param name="Kind">The message type.</param>
/// <param name="Epoch">The Paxos instance, which decides the successor of the map with this epoch.</param>
/// <param name="Sender">The sender. A vote counts only if its birth (data directory ID) matches the map.</param>
/// <param name="Ballot">The ballot of the request, which a reply repeats.</param>
/// <param name="Accepted">A second ballot, whose meaning is described in <see cref="ConsensusKind"/>.</param>
/// <param name="Value">The opaque value. Empty means no value, so a real value has at least one byte.</param>
public sealed record ConsensusMessage(
    ConsensusKind Kind, ulong Epoch, Voter Sender, Ballot Ballot, Ballot Accepted, ReadOnlyMemory<byte> Value)
{
    /// <summary>Large enough for any cluster map.</summary>
    public const int ValueBytesMax = 8 << 20;

    private const byte Format = 1;

    public void Encode(ByteWriter to)
    {
        to.WriteByte(Format);
        to.WriteByte((byte)Kind);
        to.WriteUInt64(Epoch);
        to.WriteUInt16(Sender.Node);
        to.WriteUInt64(Sender.Birth);
        WriteBallot(to, Ballot);
        WriteBallot(to, Accepted);
        to.WriteBlob(Value.Span);
    }

    /// <summary>Returns false if the bytes are not a valid encoded message.</summary>
    public static bool TryDecode(ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out ConsensusMessage? message)
    {
        message = null;
        var from = new ByteReader(bytes);
        if (from.ReadByte() != Format)
            return false;
        var kind = (ConsensusKind)from.ReadByte();
        ulong epoch = from.ReadUInt64();
        var sender = new Voter(from.ReadUInt16(), from.ReadUInt64());
        Ballot ballot = ReadBallot(ref from), accepted = ReadBallot(ref from);
        ReadOnlySpan<byte> value = from.ReadBlob();
        if (!from.IsFullyRead || value.Length > ValueBytesMax || !Enum.IsDefined(kind))
            return false;
        if (kind is ConsensusKind.Accept or ConsensusKind.Decided && value.IsEmpty)
            return false;
        if (kind == ConsensusKind.Promised && value.IsEmpty != (accepted == Ballot.None))
            return false;
        message = new ConsensusMessage(kind, epoch, sender, ballot, accepted, value.ToArray());
        return true;
    }

    internal static void WriteBallot(ByteWriter to, Ballot ballot)
    {
        to.WriteUInt64(ballot.Round);
        to.WriteUInt64(ballot.Proposer.Value);
    }

    internal static Ballot ReadBallot(ref ByteReader from) => new(from.ReadUInt64(), new Clocks.Actor(from.ReadUInt64()));
}
