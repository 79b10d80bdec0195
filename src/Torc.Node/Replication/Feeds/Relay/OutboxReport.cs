using Torc.Node.Cluster.Messages;

namespace Torc.Node.Replication.Feeds.Relay;

/// <summary>
/// Reports that a key's outbox (its undelivered change feed entries) is not empty. A replica sends it to the relay,
/// which moves the entries into the feed's stream. It is advisory, and may be lost, repeated or outdated.
/// <code>outbox version (16 bytes) | outbox size u32 | outbox key</code>
/// </summary>
internal readonly record struct OutboxReport(Version Version, int Bytes, byte[] Key)
{
    public static bool TryRead(ReadOnlySpan<byte> body, out OutboxReport report)
    {
        var from = new ByteReader(body);
        report = new OutboxReport(
            from.ReadVersion(), int.CreateSaturating(from.ReadUInt32()), from.TakeRest().ToArray());
        return !from.Failed;
    }

    public void Send(PeerBuffer to, ushort streamPartition)
    {
        ByteWriter body = to.Begin(PeerMessageKind.OutboxReport, streamPartition);
        body.WriteVersion(Version);
        body.WriteUInt32((uint)Bytes);
        body.Write(Key);
        to.End();
    }
}
