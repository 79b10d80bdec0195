using System.Text;
using Torc.Base;
using Torc.Node;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions.Homes;
using Torc.Protocols.Resp;
using static Torc.Tests.Node.Replication.Transactions.Homes.HomeCluster;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Node.Replication.Transactions.Homes;

/// <summary>
/// Tests the formats that nodes use to run transactions at their home, the shard that serves a set of busy keys:
/// envelopes (batches of transactions), their replies, routes (from keys to homes) and request records (stored
/// results).
/// </summary>
public sealed class HomeMessageTests
{
    private const string IdBytes = "01000000000000000200000000000000";

    private static readonly RequestRecord Record = new(Partition: 3, "r"u8.ToArray(), new Version(1, 2));

    [Fact]
    public void The_numbers_are_frozen()
    {
        Enum.GetValues<EnvelopeOutcome>().Select(static outcome => $"{outcome}={(int)outcome}")
            .ShouldBe(["Committed=1", "Returned=2", "UnknownScript=3", "Unknown=4"]);
        Enum.GetValues<CallTraits>().Select(static trait => $"{trait}={(int)trait}")
            .ShouldBe(["None=0", "SameConnection=1", "MultiExec=2", "ClusterClient=4", "CountsKeyUsage=8",
                "Read=16", "NoTouch=32", "BusyKeys=64"]);
    }

    [Fact]
    public void The_formats_are_frozen()
    {
        var message = new Request { Keyspace = 5, Protocol = RespProtocol.Resp3 };
        message.Arguments.Add("a"u8);
        const string Command = "05 03 01000000 01000000 61";

        ShouldWrite(
            new EnvelopeHeader(Record, Shard: 4, SettingsDigest: 5).Write, $"{IdBytes} 0400 0500000000000000 01000000 72");
        ShouldWrite(
            static to => PortableCall.WriteHeader(to, CallTraits.MultiExec, "u"u8, rules: 7, commands: 1),
            "02 01000000 75 0700000000000000 01000000");
        ShouldWrite(
            to => PortableCall.WriteCommand(to, message.Keyspace, message.Protocol, message.Arguments), Command);
        ShouldWrite(
            static to => new EnvelopeReply(Record.Id, EnvelopeOutcome.Committed, "x"u8).Write(to), $"{IdBytes} 01 78");
        ShouldWrite(
            to => CallResult.Write(to, "x"u8, [(message, -1)]), $"01000000 78 01000000 FFFFFFFFFFFFFFFF {Command}");
        ShouldWrite(
            new HomeRoute(Record.Id, Partition: 3, IsBusy: true, IsPinned: false).Write, $"{IdBytes} 0300 01 00");
        ShouldWrite(static to => to.Write(Record.Commit("x"u8, wallMs: 0).Entry.View().Value), $"{IdBytes} 78");
        Encoding.ASCII.GetString(RequestRecord.NameOf(tag: 1, node: 2, shard: 3, number: 4))
            .ShouldBe("request:{1}:2:3:4");
    }

    [Theory]
    [InlineData(PeerMessageKind.Envelope)]
    [InlineData(PeerMessageKind.EnvelopeReply)]
    [InlineData(PeerMessageKind.Routes)]
    [InlineData(PeerMessageKind.RecordQuery)]
    [InlineData(PeerMessageKind.RecordReply)]
    public void A_truncated_or_damaged_message_leaves_the_node_working(PeerMessageKind kind)
    {
        var cluster = new HomeCluster { LosesResults = true };
        foreach (LoopNode node in cluster.Nodes)
            node.SendPipelined("MULTI", Increment("{q}n"), "PUBLISH a b", "LMPOP 1 {q}list LEFT", "EXEC");
        cluster.Loop.Elapse(100);
        (int from, int to, _, ushort partition, byte[] body) = cluster.Messages.First(message => message.Kind == kind);
        LoopNode receiver = cluster.Loop[to];

        foreach (byte[] damaged in Damage(body))
        {
            receiver.ShardTurn(receiver.Node.ShardOf(partition), shard =>
                shard.OnPeerMessage((ushort)from, new PeerMessage(kind, partition, 0, damaged)));
            cluster.Loop.Run();
        }

        cluster.Loop.Events.ShouldContain(nodeEvent =>
            nodeEvent.Kind == NodeEventKind.PeerRefused && nodeEvent.Detail == $"malformed {kind}");
        cluster.Loop.Elapse(1_000);
        cluster.Loop[from].TakeOutput();
        cluster.Run(cluster.Loop[from], Increment("{q}other")).ShouldBe(":1");
    }

    private static IEnumerable<byte[]> Damage(byte[] body)
    {
        for (int at = 0; at < body.Length; at++)
        {
            yield return body[..at];
            foreach (byte value in (byte[])[0, (byte)(body[at] + 1), 0x7F, 0xFF])
                yield return [.. body[..at], value, .. body[(at + 1)..]];
        }
    }

    private static void ShouldWrite(Action<ByteWriter> write, string hex)
    {
        using var bytes = new ByteWriter();
        write(bytes);
        Convert.ToHexString(bytes.Written).ShouldBe(hex.Replace(" ", "", StringComparison.Ordinal));
    }
}
