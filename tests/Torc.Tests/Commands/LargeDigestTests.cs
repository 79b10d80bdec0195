using System.IO.Hashing;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Node;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Commands;

/// <summary>Digests and conditions on values work on a string that is too large to be read in one piece.</summary>
public sealed class LargeDigestTests
{
    private const int Bytes = 70 << 20;

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_large_string_has_a_digest_and_can_be_changed_conditionally(int nodes)
    {
        LoopCluster cluster = Open(nodes);
        byte[] value = new byte[Bytes];
        value[^1] = (byte)'z';
        string digest = $"{XxHash3.HashToUInt64(value):x16}";
        cluster.Ask(0, "SETRANGE", "k", $"{Bytes - 1}", "z").ShouldBe($":{Bytes}");

        cluster.Ask(0, "DIGEST", "k").ShouldBe($"$16 {digest}");
        cluster.Ask(0, "DELIFEQ", "k", "z").ShouldBe(":0");
        cluster.Ask(0, "DELEX", "k", "IFDNE", digest).ShouldBe(":0");
        cluster.Ask(0, "SET", "k", "new", "IFEQ", "z").ShouldBe("$-1");
        cluster.Ask(0, "SET", "k", "new", "IFDEQ", digest).ShouldBe("+OK");

        cluster.Ask(0, "GET", "k").ShouldBe("$3 new");
    }

    [Fact]
    public void A_comparison_covers_every_piece_of_the_value()
    {
        LoopCluster cluster = Open(nodes: 1);
        string start = new('v', 100_000);
        cluster.Ask(0, "SET", "k", start).ShouldBe("+OK");
        cluster.Ask(0, "APPEND", "k", "a").ShouldBe(":100001");

        cluster.Ask(0, "DELIFEQ", "k", start + "b").ShouldBe(":0");
        cluster.Ask(0, "DELIFEQ", "k", start + "a").ShouldBe(":1");
    }

    private static LoopCluster Open(int nodes) => new(
        nodes, shards: 1, storage: new StorageOptions { SegmentBytes = 4 << 20, LargeRows = new LargeCollections() });
}
