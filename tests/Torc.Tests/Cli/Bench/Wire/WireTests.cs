using System.Buffers;
using System.Text;
using Torc.Cli.Bench.Wire;

namespace Torc.Tests.Cli.Bench.Wire;

/// <summary>
/// Tests how the load generator encodes requests, and that it parses replies that are split at any byte.
/// </summary>
public sealed class WireTests
{
    private static readonly string Value = new('v', 10);

    [Fact]
    public void Resp_requests_are_encoded_as_arrays_of_bulk_strings()
    {
        Encode(new RespWire(10), static (wire, output) => wire.Get(42, output)).ShouldBe("*2\r\n$3\r\nGET\r\n$16\r\nuser000000000042\r\n");
        Encode(new RespWire(10), static (wire, output) => wire.Set(999_999_999_999, "vvvvvvvvvv"u8, output))
            .ShouldBe("*3\r\n$3\r\nSET\r\n$16\r\nuser999999999999\r\n$10\r\nvvvvvvvvvv\r\n");
        Encode(new RespWire(10), static (wire, output) => wire.Scan(9, 2, output))
            .ShouldBe("*3\r\n$4\r\nMGET\r\n$16\r\nuser000000000009\r\n$16\r\nuser000000000010\r\n");
        Encode(new RespWire(10), static (wire, output) => wire.WaitForReplicas(1, output)).ShouldBe("*3\r\n$4\r\nWAIT\r\n$1\r\n1\r\n$1\r\n0\r\n");
    }

    [Fact]
    public void Memcached_requests_are_encoded_as_text_lines() =>
        Encode(new MemcachedWire(), static (wire, output) =>
        {
            wire.Set(1, "vvv"u8, output);
            wire.Get(1, output);
        }).ShouldBe("set user000000000001 0 0 3\r\nvvv\r\nget user000000000001\r\n");

    [Fact]
    public void Resp_replies_parse_when_split_at_any_byte() => AssertParses(
        static () => new RespWire(10),
        Encoding.ASCII.GetBytes($"+OK\r\n$10\r\n{Value}\r\n$-1\r\n:7\r\n-TIMEOUT too few replicas\r\n$3\r\nabc\r\n*2\r\n$1\r\na\r\n$-1\r\n+OK\r\n"),
        (WireReply.Done, 0, ""), (WireReply.Done, 0, ""), (WireReply.KeyMissing, 0, ""), (WireReply.Done, 7, ""), (WireReply.Failed, 0, "TIMEOUT"),
        (WireReply.Done, 0, ""), (WireReply.Done, 0, ""), (WireReply.Done, 0, ""));

    [Fact]
    public void Memcached_replies_parse_when_split_at_any_byte() => AssertParses(
        static () => new MemcachedWire(),
        Encoding.ASCII.GetBytes($"STORED\r\nVALUE user000000000001 0 10\r\n{Value}\r\nEND\r\nEND\r\nSERVER_ERROR out of memory\r\nSTORED\r\n"),
        (WireReply.Done, 0, ""), (WireReply.Done, 0, ""), (WireReply.KeyMissing, 0, ""), (WireReply.Failed, 0, "SERVER_ERROR"), (WireReply.Done, 0, ""));

    [Fact]
    public void Etcd_replies_parse_when_split_at_any_byte() => AssertParses(
        static () => WireWithPendingGet(),
        [
            .. Frame(4, 0, 0, [0, 3, 0, 0, 0, 100]), // SETTINGS
            .. Frame(6, 0, 0, [1, 2, 3, 4, 5, 6, 7, 8]), // PING
            // A response that contains a key.
            .. Frame(1, 4, 1, [0x88]), .. Frame(0, 0, 1, [0, 0, 0, 0, 6, 0x0A, 2, 0x08, 1, 0x12, 0]), .. Frame(1, 5, 1, [0xBF]),
            // A response with only its header field, which means that the key is missing.
            .. Frame(1, 4, 3, [0x88]), .. Frame(0, 0, 3, [0, 0, 0, 0, 4, 0x0A, 2, 0x08, 1]), .. Frame(1, 5, 3, [0xBF]),
            .. Frame(1, 5, 5, [0x88]), // A stream without a message is a gRPC error.
            .. Frame(3, 0, 7, [0, 0, 0, 2]), // RST_STREAM
        ],
        (WireReply.Done, 0, ""), (WireReply.KeyMissing, 0, ""), (WireReply.Failed, 0, "GRPC"), (WireReply.Failed, 0, "RST_STREAM"));

    [Fact]
    public void The_etcd_client_acknowledges_SETTINGS_and_PING_frames()
    {
        EtcdWire wire = WireWithPendingGet();
        var output = new ArrayBufferWriter<byte>();
        ReadOnlySpan<byte> input = (byte[])[.. Frame(4, 0, 0, []), .. Frame(6, 0, 0, [1, 2, 3, 4, 5, 6, 7, 8]), .. Frame(4, 1, 0, [])];
        wire.Read(ref input, output, out _, out _).ShouldBe(WireReply.NeedMore);
        output.WrittenSpan.ToArray().ShouldBe([.. Frame(4, 1, 0, []), .. Frame(6, 1, 0, [1, 2, 3, 4, 5, 6, 7, 8])]);
    }

    [Fact]
    public void Etcd_requests_are_frames_with_protobuf()
    {
        var output = new ArrayBufferWriter<byte>();
        new EtcdWire("h:1").Set(5, "vv"u8, output);
        byte[] encoded = output.WrittenSpan.ToArray();
        byte[] data = [0, 0, 0, 0, 22, 0x0A, 16, .. "user000000000005"u8, 0x12, 2, (byte)'v', (byte)'v'];
        encoded[^(9 + data.Length)..].ShouldBe(Frame(0, 1, 1, data));
        Encoding.ASCII.GetString(encoded).ShouldContain("/etcdserverpb.KV/Put");
    }

    [Fact]
    public void A_malformed_reply_or_GOAWAY_breaks_the_connection()
    {
        ReadOnlySpan<byte> resp = "?what\r\n"u8, memcached = "VALUE k 0 x\r\n"u8, etcd = Frame(7, 0, 0, [0, 0, 0, 0, 0, 0, 0, 0]);
        new RespWire(10).Read(ref resp, new(), out _, out _).ShouldBe(WireReply.ProtocolError);
        new MemcachedWire().Read(ref memcached, new(), out _, out _).ShouldBe(WireReply.ProtocolError);
        new EtcdWire("h:1").Read(ref etcd, new(), out _, out _).ShouldBe(WireReply.ProtocolError);
    }

    [Fact]
    public void Reading_empty_input_does_not_make_the_next_resp_reply_allocate()
    {
        var wire = new RespWire(10);
        var output = new ArrayBufferWriter<byte>();
        ReadOnlySpan<byte> input = [];
        wire.Read(ref input, output, out _, out _).ShouldBe(WireReply.NeedMore);
        input = "$10\r\nvvvvvvvvvv\r\n"u8;
        long before = GC.GetAllocatedBytesForCurrentThread();
        WireReply reply = wire.Read(ref input, output, out _, out _);
        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBe(0);
        reply.ShouldBe(WireReply.Done);
    }

    private static void AssertParses(Func<IWireProtocol> make, byte[] input, params (WireReply, long, string)[] expected)
    {
        for (int cut = 0; cut <= input.Length; cut++)
        {
            IWireProtocol wire = make();
            var found = new List<(WireReply, long, string)>();
            int left = Replies(wire, input.AsSpan(0, cut), found);
            Replies(wire, input.AsSpan(cut - left), found).ShouldBe(0);
            found.SequenceEqual(expected).ShouldBeTrue($"cut at {cut}: {string.Join(", ", found)}");
        }
    }

    /// <summary>Reads all complete replies, and returns the number of bytes that were not consumed.</summary>
    private static int Replies(IWireProtocol wire, ReadOnlySpan<byte> input, List<(WireReply, long, string)> found)
    {
        while (true)
        {
            WireReply reply = wire.Read(ref input, new(), out long number, out string error);
            if (reply == WireReply.NeedMore)
                return input.Length;
            found.Add((reply, number, error));
        }
    }

    private static EtcdWire WireWithPendingGet()
    {
        var wire = new EtcdWire("h:1");
        wire.Get(1, new());
        return wire;
    }

    private static byte[] Frame(byte type, byte flags, byte stream, byte[] payload) =>
        [0, 0, (byte)payload.Length, type, flags, 0, 0, 0, stream, .. payload];

    private static string Encode(IWireProtocol wire, Action<IWireProtocol, ArrayBufferWriter<byte>> write)
    {
        var output = new ArrayBufferWriter<byte>();
        write(wire, output);
        return Encoding.ASCII.GetString(output.WrittenSpan);
    }
}
