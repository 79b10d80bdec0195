using Torc.Base;
using Torc.Core.Clocks;
using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Core.Repair;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Routing;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Node.Cluster.Peers;

/// <summary>
/// Builds a frame with one valid peer message of each kind, and decodes a message of any of those kinds.
/// </summary>
internal static class PeerMessages
{
    public const ushort Partition = 7;
    public static readonly Version SomeVersion = new(0x1234_5678_9ABC_0001, Actor.Of(3, 77).Value);

    public static byte[] OfEveryKind()
    {
        var buffer = new PeerBuffer();
        using var row = new ByteWriter();
        Version version = RowWriter.String(row, SomeVersion, "value"u8, 1_900_000_000_000);
        RowView.TryDecode(version, row.Written, out RowView view).ShouldBeTrue();

        WriteMessage.Write(buffer, Partition, 1, 0, "key"u8, version, row.Written);
        using var body = new ByteWriter();
        WriteMessage.WriteBody(body, 14, 0, "key"u8, version, row.Written);
        // A relay asks one node to pass a write on to other replicas, which receive it as a passed write.
        RelayMessage.Write(buffer, Partition, [4, 5], body.Written);
        PassedWriteMessage.Write(buffer, Partition, 3, body.Written);
        ProposalMessage.WriteTo(buffer, Partition, 17, 0, "key"u8, view, new ProposalBase(new Version(5, 1), true, 3));
        ProposalRefusal.Write(buffer, Partition, 14, 0, "key"u8, version);
        new WriteReply(2, WriteStatus.Superseded, IsInSync: true, version).Write(buffer, Partition);
        ReadMessage.Write(buffer, Partition, 3, 15, wantsData: true, "key"u8);
        ReadReply.Write(buffer, Partition, 4, isInSync: true, withData: true, view);
        ReadReply.Write(buffer, Partition, 5, isInSync: false, withData: true, RowView.Absent);
        ReadReply.WriteFailure(buffer, Partition, 6, ReadStatus.Damaged, isInSync: false);
        HintMessage.Write(buffer, Partition, 12, target: 4, 0, "key"u8, version, row.Written);
        new HintReply(13, 4, WriteStatus.Refused, version).Write(buffer, Partition);
        new ScanMessage(7, 2, 99, 100).Write(buffer, Partition);
        using var entries = new ByteWriter();
        ScanReply.WriteEntry(entries, StableHash.Hash64("key"u8), "key"u8, view);
        ScanReply.Write(buffer, Partition, 8, ReadStatus.Answered, isInSync: true, 1000, version, 1, entries.Written);
        new ListMessage(9, 254, 0, 0, 5).Write(buffer, Partition);
        using var listing = new RangeListing();
        listing.Add(StableHash.Hash64("key"u8), "key"u8, version, 42).ShouldBeTrue();
        listing.Encode(ListReply.Begin(buffer, Partition, 10, ReadStatus.Answered, isInSync: true, 0));
        buffer.End();
        new TreeRootsMessage(14, WantsWatermarks: true).Write(buffer, Partition);
        TreeRootsReply.Begin(
            buffer, Partition, new TreeRootsMessage(14, WantsWatermarks: true), isInSync: true,
            new ReplicaWatermark(1, 2, 3));
        buffer.End();
        new WatermarkMessage(15, WatermarkStep.Hold, 99).Write(buffer, Partition);
        new WatermarkReply(15, WatermarkStep.Hold, WatermarkAnswer.NotYet).Write(buffer, Partition);
        ForwardReply.Write(buffer, Partition, 11, refused: true, "-UNAVAILABLE\r\n"u8);
        new HeartbeatMessage
        {
            SentMicros = 5,
            WallMs = 6,
            MapEpoch = 7,
            SyncMicros = 8,
            Sickness = Sickness.SlowDisk,
            HasHints = true,
            HasFullDisk = true,
            IsStopping = true,
            Level = 3,
            CatchingUpBits = [1, 2, 3],
            BehindBits = [4],
        }.Write(buffer, PeerMessageKind.Heartbeat);
        new JoinRequest(9, new NodeInfo(NodeInfo.NoId, "10.0.0.9:7379", "host", 6379, 8379, "dc1", "rack1", 100, 77))
            .Write(buffer);
        new JoinAnswer(JoinStatus.Refused, NodeInfo.NoId, "why").Write(buffer);
        // An interest message lists the pub/sub topics for which a node has subscribers.
        InterestMessage.Add(InterestMessage.Begin(buffer, 16, isReset: true), TopicKind.Pattern, "n*"u8, 3);
        buffer.End();
        new InterestAck(16).Write(buffer);
        PublicationMessage.Write(buffer, TopicKind.Channel, "news"u8, "hello"u8);
        return buffer.Seal().ToArray();
    }

    /// <summary>
    /// Decodes a message as the shard or the control plane would. Returns true if the message is valid.
    /// </summary>
    public static bool Decode(in PeerMessage message) => message.Kind switch
    {
        PeerMessageKind.Write => WriteMessage.TryRead(message.Body, out _),
        PeerMessageKind.WriteReply => WriteReply.TryRead(message.Body, out _),
        PeerMessageKind.Proposal => ProposalMessage.TryRead(message.Body, out _),
        PeerMessageKind.ProposalRefusal => ProposalRefusal.TryRead(message.Body, out _),
        PeerMessageKind.Relay => RelayMessage.TryRead(message.Body, out _),
        PeerMessageKind.PassedWrite => PassedWriteMessage.TryRead(message.Body, out _),
        PeerMessageKind.Hint => HintMessage.TryRead(message.Body, out _),
        PeerMessageKind.HintReply => HintReply.TryRead(message.Body, out _),
        PeerMessageKind.Read => ReadMessage.TryRead(message.Body, out _),
        PeerMessageKind.ReadReply => ReadReply.TryRead(message.Body, out _),
        PeerMessageKind.Scan => ScanMessage.TryRead(message.Body, out _),
        PeerMessageKind.ScanReply => ScanReply.TryRead(message.Body, out ScanReplyView view) && EntriesDecode(view),
        PeerMessageKind.List => ListMessage.TryRead(message.Body, out _),
        PeerMessageKind.ListReply => ListReply.TryRead(message.Body, out ListReply list) && ListingDecodes(list),
        PeerMessageKind.TreeRoots => TreeRootsMessage.TryRead(message.Body, out _),
        PeerMessageKind.TreeRootsReply => TreeRootsReply.TryRead(message.Body, out TreeRootsReply roots)
            && roots.TryReadRest(true, out _, out _, out _),
        PeerMessageKind.Floor => WatermarkMessage.TryRead(message.Body, out _),
        PeerMessageKind.FloorReply => WatermarkReply.TryRead(message.Body, out _),
        PeerMessageKind.ForwardReply => ForwardReply.TryRead(message.Body, out _),
        PeerMessageKind.Heartbeat or PeerMessageKind.HeartbeatEcho => HeartbeatMessage.TryRead(message.Body, out _),
        PeerMessageKind.JoinRequest => JoinRequest.TryRead(message.Body, out _),
        PeerMessageKind.JoinAnswer => JoinAnswer.TryRead(message.Body, out _),
        PeerMessageKind.Greeting => Greeting.TryDecode(message.Body, out _),
        PeerMessageKind.Interest => TopicsDecode(InterestMessage.Read(message.Body)),
        PeerMessageKind.InterestAck => InterestAck.TryRead(message.Body, out _),
        PeerMessageKind.Publication => PublicationMessage.TryRead(message.Body, out _),
        _ => false,
    };

    private static bool TopicsDecode(InterestMessage interest)
    {
        while (interest.TryNext(out _, out _, out _))
        {
        }
        return interest.IsComplete;
    }

    private static bool EntriesDecode(in ScanReplyView view)
    {
        var reader = new ByteReader(view.Entries);
        int count = 0;
        while (reader.Remaining > 0 && ScanEntry.TryRead(ref reader, out _))
            count++;
        return !reader.Failed && count == view.Count;
    }

    private static bool ListingDecodes(in ListReply reply)
    {
        using var listing = new RangeListing();
        return listing.TryDecode(reply.Listing, 0, reply.End);
    }
}
