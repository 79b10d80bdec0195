using Torc.Base;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;

namespace Torc.Tests.Node.Cluster.Peers;

public class ForwardMessageTests
{
    [Fact]
    public void The_key_can_be_read_as_soon_as_all_its_bytes_have_arrived()
    {
        var request = new Request { Keyspace = 3 };
        request.Arguments.Add("INCRBY"u8);
        request.Arguments.Add("visits"u8);
        request.Arguments.Add("1"u8);
        request.RouteToPartition(5, 1);
        using var body = new ByteWriter();
        ForwardMessage.WriteBody(body, 7, request);

        ForwardMessage.TryReadKey(body.Written, out byte keyspace, out ReadOnlySpan<byte> key).ShouldBeTrue();
        keyspace.ShouldBe((byte)3);
        key.ToArray().ShouldBe("visits"u8.ToArray());
        int keyEnd = body.Written.IndexOf(key) + key.Length;
        for (int length = 0; length < body.Length; length++)
            ForwardMessage.TryReadKey(body.Written[..length], out _, out _).ShouldBe(length >= keyEnd);
    }

    [Theory]
    [InlineData(8, true, 0x01, "")]
    [InlineData(9, false, 0x00, "")]
    [InlineData(9, true, 0x81, "0600000000000000")]
    public void A_retry_carries_its_first_epoch_from_level_9_on(byte level, bool isRetry, byte kind, string epoch)
    {
        var request = new Request { RequestId = new RequestId(1, 2), MayBeApplied = isRetry };
        request.Attempt.FirstEpoch = 6;
        request.Arguments.Add("INCR"u8);
        request.Arguments.Add("visits"u8);
        request.RouteToPartition(5, 1);
        using ByteWriter body = new(), forward = new();
        ForwardMessage.WriteBody(forward, 7, request);

        IdentifiedForwardMessage.WriteBody(body, 7, request, level, firstUnsettled: 2, [1], isHedge: false);

        body.Written[0].ShouldBe(kind);
        Convert.ToHexString(body.Written[28..^forward.Length]).ShouldBe(epoch);
        IdentifiedForwardMessage.ForwardBodyOf(body.Written).ToArray().ShouldBe(forward.Written.ToArray());
    }

    [Fact]
    public void The_read_of_a_retry_has_flag_16()
    {
        using var body = new ByteWriter();

        ReadMessage.WriteBody(body, 7, keyspace: 0, wantsData: false, "visits"u8, isRetry: true);

        body.Written[9].ShouldBe((byte)16);
        ReadMessage.TryRead(body.Written, out ReadMessage read).ShouldBeTrue();
        read.IsRetry.ShouldBeTrue();
    }
}
