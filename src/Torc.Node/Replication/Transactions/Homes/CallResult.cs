using Torc.Node.Replication.Contracts;

namespace Torc.Node.Replication.Transactions.Homes;

/// <summary>
/// The result of a <see cref="PortableCall"/>, a transaction that ran on another node, for the client's node to
/// deliver.
/// <code>
/// reply blob | count u32 | for each message: position of its reply i64 | command
/// </code>
/// </summary>
/// <param name="Reply">
/// The RESP reply. Empty if the call did not run, because an earlier call of its connection has to block.
/// </param>
/// <param name="Messages">
/// The PUBLISH commands that the client's node runs after the commit, each with the position in the reply where its
/// answer belongs, or -1 for none.
/// </param>
internal sealed record CallResult(byte[] Reply, (Request Request, int At)[] Messages)
{
    public bool WasSkipped => Reply.Length == 0;

    public static void Write(ByteWriter to, ReadOnlySpan<byte> reply, IReadOnlyList<(Request Request, int At)> messages)
    {
        to.WriteBlob(reply);
        to.WriteUInt32((uint)messages.Count);
        for (int index = 0; index < messages.Count; index++)
        {
            (Request message, int at) = messages[index];
            to.WriteInt64(at);
            PortableCall.WriteCommand(to, message.Keyspace, message.Protocol, message.Arguments);
        }
    }

    /// <summary>Decodes consecutive results. Returns null if the bytes are malformed.</summary>
    public static List<CallResult>? ReadAll(ReadOnlySpan<byte> bytes, CommandTable table)
    {
        List<CallResult> results = [];
        for (var from = new ByteReader(bytes); from.Remaining > 0;)
        {
            byte[] reply = from.ReadBlob().ToArray();
            uint count = from.ReadUInt32();
            if (from.Failed || count > from.Remaining)
                return null;
            (Request, int)[] messages = count == 0 ? [] : new (Request, int)[count];
            for (int index = 0; index < count; index++)
            {
                long at = from.ReadInt64();
                if (at < -1 || at > reply.Length || PortableCall.ReadCommand(ref from, table) is not { } message)
                    return null;
                messages[index] = (message, (int)at);
            }
            results.Add(new CallResult(reply, messages));
        }
        return results;
    }
}
