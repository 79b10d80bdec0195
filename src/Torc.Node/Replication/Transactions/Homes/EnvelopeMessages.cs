using Torc.Node.Cluster.Messages;

namespace Torc.Node.Replication.Transactions.Homes;

/// <summary>
/// The outcome of an envelope: a message in which the clients' node (the origin) sends transactions (calls) to the
/// shard that runs all transactions on their keys (the home). The numbers are part of the wire format.
/// </summary>
internal enum EnvelopeOutcome : byte
{
    /// <summary>The leading calls, for which the reply has results, are committed. The others will not run.</summary>
    Committed = 1,

    /// <summary>No call has run or will run, and the origin should run them itself.</summary>
    Returned = 2,

    /// <summary>No call has run or will run, because the home does not have the first call's script.</summary>
    UnknownScript = 3,

    /// <summary>
    /// The home tried to commit some of the calls, and does not know whether it succeeded. The origin must find out
    /// from the <see cref="RequestRecord"/>, a row that is written in the same commit.
    /// </summary>
    Unknown = 4,
}

/// <summary>
/// The beginning of an envelope, which <see cref="PortableCall"/>s follow. The message's partition is the home's.
/// <code>ID 16 | origin's shard u16 | settings digest u64 | record name blob</code>
/// </summary>
/// <param name="Record">The replicated row that will store the envelope's results. It has the envelope's ID.</param>
/// <param name="Shard">The shard that gets the reply.</param>
/// <param name="SettingsDigest">
/// A hash of the settings that affect results. The home runs the calls only if its own hash matches.
/// </param>
internal readonly record struct EnvelopeHeader(RequestRecord Record, ushort Shard, ulong SettingsDigest)
{
    public static EnvelopeHeader Read(ushort partition, ref ByteReader from)
    {
        Version id = from.ReadVersion();
        ushort shard = from.ReadUInt16();
        ulong settings = from.ReadUInt64();
        return new EnvelopeHeader(new RequestRecord(partition, from.ReadBlob().ToArray(), id), shard, settings);
    }

    public void Write(ByteWriter to)
    {
        to.WriteVersion(Record.Id);
        to.WriteUInt16(Shard);
        to.WriteUInt64(SettingsDigest);
        to.WriteBlob(Record.Name);
    }
}

/// <summary>The home's answer: <c>ID 16 | outcome u8 | results</c> (<see cref="CallResult"/>).</summary>
internal readonly ref struct EnvelopeReply(Version id, EnvelopeOutcome outcome, ReadOnlySpan<byte> results)
{
    public Version Id { get; } = id;

    public EnvelopeOutcome Outcome { get; } = outcome;

    public ReadOnlySpan<byte> Results { get; } = results;

    public static bool TryRead(ReadOnlySpan<byte> body, out EnvelopeReply reply)
    {
        var from = new ByteReader(body);
        reply = new EnvelopeReply(from.ReadVersion(), (EnvelopeOutcome)from.ReadByte(), from.TakeRest());
        return !from.Failed && Enum.IsDefined(reply.Outcome);
    }

    public void Write(ByteWriter to)
    {
        to.WriteVersion(Id);
        to.WriteByte((byte)Outcome);
        to.Write(Results);
    }
}
