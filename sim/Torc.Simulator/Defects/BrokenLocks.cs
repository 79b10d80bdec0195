using System.Text;
using Torc.Base;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects defects into holds, which reserve a key at its coordinator for a transaction or a blocked client. Either a
/// commit skips some keys, or a blocked client is not woken.
/// </summary>
internal sealed class BrokenLocks(Defect defect) : FrameTampering
{
    /// <summary>
    /// The header size of a forwarded request: operation ID, keyspace, protocol, command kind, key index and
    /// consistency levels.
    /// </summary>
    private const int HeaderBytes = 14;

    /// <summary>The internal commands with which a transaction holds, commits and releases a key.</summary>
    private const string HoldCommand = "torc.hold", CommitCommand = "torc.keep", ReleaseCommand = "torc.release";

    private const int NameAt = 0, KeyAt = 1, HoldAt = 2, PlainHoldArguments = 3;

    /// <summary>The operation IDs of this node's requests that are blocked on a key.</summary>
    private readonly HashSet<ulong> _waits = [];

    protected override void OnSent(in PeerMessage message)
    {
        if (defect == Defect.WakeUpForgotten && message.Kind == PeerMessageKind.Forward
            && ArgumentsOf(message.Body) is { Count: > PlainHoldArguments } arguments && IsNamed(arguments, HoldCommand))
            _waits.Add(new ByteReader(message.Body).ReadUInt64());
    }

    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        if (defect == Defect.TransactionKeyUnwritten && message.Kind == PeerMessageKind.IdentifiedForward)
            Write(to, message, WithoutWrite(message.Body));
        else if (message.Kind == PeerMessageKind.ForwardReply && ForwardReply.TryRead(message.Body, out ForwardReply reply)
            && _waits.Remove(reply.Operation) && reply.Reply[0] == '*')
            WriteEmptyReply(to, message, reply.Operation);
        else
            Write(to, message, message.Body);
    }

    /// <summary>
    /// Turns the commit of about half of all keys into a plain release, which drops the transaction's write.
    /// </summary>
    private static byte[] WithoutWrite(ReadOnlySpan<byte> body)
    {
        ReadOnlySpan<byte> forward = IdentifiedForwardMessage.ForwardBodyOf(body);
        List<byte[]> arguments = ArgumentsOf(forward);
        if (!IsNamed(arguments, CommitCommand) || arguments[KeyAt][^1] % 2 != 0)
            return body.ToArray();
        return [.. body[..^forward.Length], .. Release(forward, arguments[KeyAt], arguments[HoldAt])];
    }

    private static byte[] Release(ReadOnlySpan<byte> forward, byte[] key, byte[] hold)
    {
        using var body = new ByteWriter();
        body.WriteUInt64(new ByteReader(forward).ReadUInt64());
        body.Write(forward[sizeof(ulong)..HeaderBytes]);
        body.WriteUInt32(PlainHoldArguments);
        body.WriteBlob(Encoding.ASCII.GetBytes(ReleaseCommand));
        body.WriteBlob(key);
        body.WriteBlob(hold);
        byte[] release = body.Written.ToArray();
        release[KindOffset] = (byte)CommandKind.Lock;
        return release;
    }

    private const int KindOffset = 10;

    private static void WriteEmptyReply(ByteWriter to, in PeerMessage message, ulong operation)
    {
        var replacement = new PeerBuffer();
        ForwardReply.Write(replacement, message.Partition, operation, refused: false, "+NOTHING\r\n"u8);
        Write(to, message, replacement);
    }

    private static bool IsNamed(List<byte[]> arguments, string name) => Encoding.ASCII.GetString(arguments[NameAt]) == name;

    private static List<byte[]> ArgumentsOf(ReadOnlySpan<byte> forward)
    {
        var reader = new ByteReader(forward[HeaderBytes..]);
        uint count = reader.ReadUInt32();
        var arguments = new List<byte[]>();
        for (uint index = 0; index < count; index++)
            arguments.Add(reader.ReadBlob().ToArray());
        Check.That(reader.IsFullyRead);
        return arguments;
    }
}
