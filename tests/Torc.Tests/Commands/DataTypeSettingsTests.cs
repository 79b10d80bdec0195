using System.Buffers.Binary;
using System.Text;
using Torc.Commands;
using Torc.Core.Rows.Streams;
using Torc.Node;
using Torc.Tests.Node;

namespace Torc.Tests.Commands;

/// <summary>The settings of data types apply wherever a write runs: at its coordinator, or in a script.</summary>
public sealed class DataTypeSettingsTests
{
    private static readonly CommandOptions Options = new()
    {
        SparseHyperLogLogBytesMax = 24,
        StreamBlockEntriesMax = 2,
        StreamIdempotency = IdempotencyHeader.Default with { DurationSeconds = 7, IdsMax = 1 },
        RefusesUnknownRdbVersions = true,
    };

    private readonly LoopNode _node = new LoopCluster(4, options: new NodeOptions { Families = Options })[3];

    [Fact]
    public void A_HyperLogLog_becomes_dense_above_the_limit()
    {
        _node.CallPipelined("PFADD a 1", "PFADD b 2", "PFADD c 3", "PFDEBUG ENCODING a").ShouldEndWith("+sparse");
        _node.CallPipelined("PFMERGE all a b c", "PFDEBUG ENCODING all").ShouldEndWith("+dense");
        _node.Call("EVAL", "return redis.call('pfadd', KEYS[1], 4, 5, 6)", "1", "a").ShouldBe(":1");
        _node.CallPipelined("PFDEBUG ENCODING a", "PFCOUNT a").ShouldBe("+dense :4");
    }

    [Fact]
    public void Approximate_trimming_removes_up_to_a_hundred_blocks_of_the_configured_size()
    {
        _node.Call("EVAL", "for i = 1, 205 do redis.call('xadd', KEYS[1], '*', 'f', 'v') end", "1", "s");
        _node.Call("XTRIM", "s", "MAXLEN", "~", "0", "LIMIT", "3").ShouldBe(":2");
        _node.Call("XTRIM", "s", "MAXLEN", "~", "0").ShouldBe(":200");
        _node.Call("XTRIM", "s", "MAXLEN", "~", "2").ShouldBe(":0");
    }

    [Fact]
    public void A_stream_adopts_the_idempotency_limits()
    {
        _node.CallPipelined("XADD s IDMP p 1 * f v", "XADD s IDMP p 2 * f v", "XADD s IDMP p 1 * f v", "XLEN s")
            .ShouldEndWith(":3");
        _node.Call("XINFO", "STREAM", "s").ShouldContain("idmp-duration :7 $12 idmp-maxsize :1 ");
    }

    [Theory]
    [InlineData(14, true, "+OK")]
    [InlineData(80, true, "+OK")]
    [InlineData(15, true, "-ERR DUMP payload version or checksum are wrong")]
    [InlineData(222, false, "+OK")]
    public void A_strict_check_refuses_unknown_RDB_versions(ushort version, bool isStrict, string reply)
    {
        LoopNode node = isStrict ? _node : new LoopCluster(1)[0];
        byte[] withoutChecksum = [0, 1, (byte)'v', .. new byte[10]];
        BinaryPrimitives.WriteUInt16LittleEndian(withoutChecksum.AsSpan(3), version);
        Encoding.ASCII.GetString(node.CallForBytes([.. "RESTORE"u8], [.. "k"u8], [.. "0"u8], withoutChecksum))
            .ShouldBe(reply + "\r\n");
    }
}
