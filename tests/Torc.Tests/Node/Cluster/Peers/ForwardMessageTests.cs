using Torc.Base;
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
}
