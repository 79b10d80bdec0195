namespace Torc.Node.Clients.Streaming;

/// <summary>
/// The reply with which a plan ends if it has received reply handles. The command then continues with its
/// <see cref="LongCommand"/>. The state travels as a reply because a transaction may run the plan several times, and
/// keeps only the reply of the run whose reads were a snapshot.
/// <code>2 | a blob for each part</code>
/// </summary>
internal static class Handover
{
    private const byte Mark = 2;

    public static bool Is(ReadOnlySpan<byte> reply) => reply is [Mark, ..];

    /// <summary>Starts the reply. The caller writes the parts as blobs.</summary>
    public static void Begin(ByteWriter reply) => reply.WriteByte(Mark);

    public static List<byte[]> PartsOf(ReadOnlySpan<byte> reply)
    {
        List<byte[]> parts = [];
        for (var from = new ByteReader(reply[1..]); from.Remaining > 0;)
            parts.Add(from.ReadBlob().ToArray());
        return parts;
    }
}
