using System.Buffers.Binary;
using System.Text;
using Torc.Base;
using Torc.Protocols.Memcached;
using Torc.Storage;
using Torc.Tests.Node;
using static Torc.Protocols.Memcached.BinaryOpcode;

namespace Torc.Tests.Commands.Memcached;

/// <summary>
/// Tests the memcached binary protocol. Expected responses are written as "opcode status body". The system tests cover
/// real client libraries.
/// </summary>
public sealed class BinaryProtocolTests
{
    private const string NoFlags = "\0\0\0\0", Minute = "\0\0\0<", Forever = NoFlags + "\0\0\0\0";

    private readonly LoopCluster _cluster =
        new(3, storage: new StorageOptions { SegmentBytes = 1 << 16, Mode = StorageMode.Memory });

    private LoopMemcachedClient _client;

    public BinaryProtocolTests() => _client = new LoopMemcachedClient(_cluster, 0);

    [Fact]
    public void Quiet_requests_report_only_hits_and_failures_in_order()
    {
        Call(
            Request(SetQuiet, "k", "flag\0\0\0\0", "v"), Request(AddQuiet, "k", Forever), Request(GetKeyQuiet, "none"),
            Request(AppendQuiet, "k", value: "w"), Request(GetKeyAndTouchQuiet, "k", Minute),
            Request(DeleteQuiet, "none"), Request(GetKey, "none"), Request(NoOperation)).ShouldBe(
        [
            "AddQuiet Exists Data exists for key.", "GetKeyAndTouchQuiet Success flagkvw",
            "DeleteQuiet NotFound Not found", "GetKey NotFound none", "NoOperation Success ",
        ]);
        _cluster[1].CallPipelined("GET k", "TTL k").ShouldBe("$2 vw :60");
    }

    [Fact]
    public void A_CAS_value_allows_only_one_write()
    {
        ulong cas = BinaryPrimitives.ReadUInt64BigEndian(_client.Call(Request(Set, "k", Forever, "1")).AsSpan(16));

        Call(Request(Set, "k", Forever, "2", cas), Request(Delete, "k", cas: cas), Request(Get, "k"))
            .ShouldBe(["Set Success ", "Delete Exists Data exists for key.", $"Get Success {NoFlags}2"]);
    }

    [Fact]
    public void An_increment_creates_its_item_only_if_it_has_an_expiry_time()
    {
        const string zeros = "\0\0\0\0\0\0\0", byTwoFromA = $"{zeros}\u0002{zeros}A";

        Call(
            Request(Increment, "n", byTwoFromA + "\xFF\xFF\xFF\xFF"), Request(Increment, "n", byTwoFromA + Minute),
            Request(Increment, "n", byTwoFromA + Minute))
            .ShouldBe(["Increment NotFound Not found", $"Increment Success {zeros}A", $"Increment Success {zeros}C"]);
    }

    [Fact]
    public void Oversized_and_unknown_requests_are_skipped() => Call(
        Request(SetQuiet, "k", Forever, "old"), Request(SetQuiet, "k", Forever, new string('x', 40_000)),
        Request((BinaryOpcode)99, "k", "abc", "value"), Request(Get, "k"))
        .ShouldBe(["SetQuiet TooLarge Too large.", "99 UnknownCommand Unknown command", "Get NotFound Not found"]);

    [Fact]
    public void A_malformed_request_closes_the_connection()
    {
        Call(Request(Set, "k", "short", "v"), Request(Set, "k", Forever, "v"))
            .ShouldBe([$"Set InvalidArguments {MemcachedErrors.BinaryFormat}"]);

        _cluster[0].IsClosing.ShouldBeTrue();
        _cluster[1].Call("EXISTS", "k").ShouldBe(":0");
    }

    [Fact]
    public void Nothing_is_stored_before_a_SASL_login()
    {
        _client = new LoopMemcachedClient(new LoopCluster(1, replicas: 1, nodeHost: new ScriptedHost("sesame")), 0);
        byte[][] refused =
        [
            Request(SaslStart, "PLAIN", value: "\0default\0wrong"), Request(SaslStart, "PLAIN", value: "sesame"),
            Request(SaslStart, "PLAIN", value: "other\0default\0sesame"), Request(SaslStart, "CRAM-MD5"),
            Request(SetQuiet, "k", Forever, "v"), Request(Flush), Request(Stat),
        ];

        Call(refused).Count(static response => response.Contains("AuthenticationFailed")).ShouldBe(refused.Length);
        Call(Request(SaslMechanisms), Request(SaslStart, "PLAIN", value: "\0default\0sesame"), Request(Get, "k"))
            .ShouldBe(["SaslMechanisms Success PLAIN", "SaslStart Success Authenticated", "Get NotFound Not found"]);
    }

    [Fact]
    public void Corrupt_input_is_read_the_same_however_it_is_split()
    {
        var random = new SeededRandom(1);
        for (int round = 0; round < 2_000; round++)
        {
            byte[] input = [.. Request(Set, "key", Forever, "value"), .. Request(Touch, "k", Minute), .. Request(Quit)];
            input[1 + random.Below(input.Length - 1)] = (byte)random.Below(random.Chance(0.5) ? 40 : 256);
            Parse(input.Chunk(1 + random.Below(30))).ShouldBe(Parse([input]));
        }
    }

    private static List<string> Parse(IEnumerable<byte[]> pieces)
    {
        using var reader = new MemcachedReader();
        MemcachedRequest request = reader.Request;
        List<string> requests = [];
        foreach (byte[] piece in pieces)
        {
            for (ReadOnlySpan<byte> rest = piece; reader.TryRead(ref rest, valueBytesMax: 10);)
            {
                string bytes = Convert.ToHexString([.. request.Key, .. request.Value.Written]);
                requests.Add($"{request.Binary} {request.Verb} {request.Ttl} {bytes}");
            }
        }
        return requests;
    }

    private static byte[] Request(
        BinaryOpcode opcode, string key = "", string extras = "", string value = "", ulong cas = 0)
    {
        byte[] body = Encoding.Latin1.GetBytes(extras + key + value);
        byte[] request = [0x80, (byte)opcode, 0, (byte)key.Length, (byte)extras.Length, .. new byte[19], .. body];
        BinaryPrimitives.WriteInt32BigEndian(request.AsSpan(8), body.Length);
        BinaryPrimitives.WriteUInt64BigEndian(request.AsSpan(16), cas);
        return request;
    }

    private List<string> Call(params byte[][] requests)
    {
        List<string> responses = [];
        for (byte[] rest = _client.Call(requests.SelectMany(static bytes => bytes).ToArray()); rest.Length > 0;)
        {
            int end = 24 + BinaryPrimitives.ReadInt32BigEndian(rest.AsSpan(8));
            string body = Encoding.Latin1.GetString(rest[24..end]);
            responses.Add($"{(BinaryOpcode)rest[1]} {(BinaryStatus)rest[7]} {body}");
            rest = rest[end..];
        }
        return responses;
    }
}
