using Torc.Storage;

namespace Torc.Tests.Node.Replication.Chunks;

/// <summary>
/// Tests commands such as RENAME and ZUNIONSTORE on values that are too large for one log record, and are therefore
/// stored in chunks.
/// </summary>
public sealed class MovedChunksTests
{
    private const int Thousands = 20, Fields = Thousands * 1_000;

    private static readonly string Text = ChunkedCluster.Text(3 * ChunkedCluster.RecordBytes);

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void A_hash_is_renamed_copied_and_moved_with_its_expiry_time(int nodes)
    {
        LoopCluster cluster = ChunkedCluster.Of(nodes);
        cluster.FillHash("first", Thousands);
        cluster.Ask(0, "PEXPIREAT", "first", "1900000000000").ShouldBe(":1");
        cluster.Ask(0, "SET", "second", Text).ShouldBe("+OK");
        int client = nodes - 1;

        cluster.Ask(client, "RENAMENX", "first", "second").ShouldBe(":0");
        cluster.Ask(client, "RENAME", "first", "second").ShouldBe("+OK");
        cluster.Ask(client, "COPY", "second", "third").ShouldBe(":1");
        cluster.Ask(client, "HDEL", "second", "field7").ShouldBe(":1");
        cluster.Ask(client, "MOVE", "third", "1").ShouldBe(":1");
        cluster.Elapse(10_000); // the chunks of the old keys are deleted

        cluster.Ask(0, "EXISTS", "first", "third").ShouldBe(":0");
        cluster.Ask(0, "HLEN", "second").ShouldBe($":{Fields - 1}");
        cluster.Ask(0, "SELECT", "1").ShouldBe("+OK");
        cluster.Ask(0, "HMGET", "third", "field7", $"field{Fields - 1}").ShouldBe($"*2 $6 value7 $10 value{Fields - 1}");
        cluster.Ask(0, "PEXPIRETIME", "third").ShouldBe(":1900000000000");
    }

    [Fact]
    public void A_renamed_string_survives_a_crash()
    {
        LoopCluster cluster = ChunkedCluster.Of(1);
        cluster.Ask(0, "SET", "old", Text).ShouldBe("+OK");
        cluster.Ask(0, "APPEND", "old", "!").ShouldBe($":{Text.Length + 1}");

        cluster.Ask(0, "RENAME", "old", "new").ShouldBe("+OK");
        cluster.Restart();

        cluster.Ask(0, "GET", "new").ShouldBe($"${Text.Length + 1} {Text}!");
        cluster.Ask(0, "EXISTS", "old").ShouldBe(":0");
    }

    [Fact]
    public void A_rename_includes_fields_that_are_added_while_it_copies_the_chunks()
    {
        LoopCluster cluster = ChunkedCluster.Of(3, partitions: 2);
        cluster.FillHash("old", Thousands);
        cluster.Elapse(10_000);
        long chunks = cluster.ChunksOf(0);

        cluster[1].Send("RENAME", "old", "new");
        while (cluster.ChunksOf(0) == chunks)
            cluster.RunOnce().ShouldBeTrue();
        cluster.Ask(2, "HSET", "old", "late", "1").ShouldBe(":1");
        cluster.Elapse(1_000);

        cluster[1].TakeOutput().ShouldBe("+OK");
        cluster.Ask(0, "HLEN", "new").ShouldBe($":{Fields + 1}");
        cluster.Ask(0, "EXISTS", "old").ShouldBe(":0");
    }

    [Fact]
    public void A_rename_fails_if_there_is_no_memory_for_a_second_copy()
    {
        LoopCluster cluster = ChunkedCluster.Of(1, StorageMode.Memory, residentBytes: 4 << 20, partitions: 2);
        cluster.Ask(0, "SET", "old", Text).ShouldBe("+OK");
        cluster.Ask(0, "GETRANGE", "old", "0", "0").ShouldBe($"$1 {Text[0]}");
        for (int filler = 0; cluster.Ask(0, "SET", $"filler{filler}", Text[..10_000]) == "+OK"; filler++)
            filler.ShouldBeLessThan(1_000);

        cluster.Ask(0, "RENAME", "old", "new").ShouldStartWith("-OOM");

        cluster.Ask(0, "GET", "old").ShouldBe($"${Text.Length} {Text}");
        cluster.Ask(0, "EXISTS", "new").ShouldBe(":0");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void A_large_result_computed_from_several_keys_is_stored_in_chunks(int nodes)
    {
        LoopCluster cluster = ChunkedCluster.Of(nodes);
        foreach (int[] members in Enumerable.Range(0, Fields).Chunk(500))
            cluster.Ask(0,
                ["ZADD", $"day{members[0] % 1_000}",
                .. members.SelectMany(static member => (string[])[$"{member}", $"player{member}"])])
                .ShouldBe(":500");
        cluster.Ask(0, "SET", "bits", Text).ShouldBe("+OK");

        cluster.Ask(nodes - 1, "ZUNIONSTORE", "week", "2", "day0", "day500").ShouldBe($":{Fields}");
        cluster.Ask(nodes - 1, "ZUNIONSTORE", "week", "2", "day0", "day500", "WEIGHTS", "2", "2").ShouldBe($":{Fields}");
        cluster.Ask(nodes - 1, "BITOP", "NOT", "bits", "bits").ShouldBe($":{Text.Length}");
        cluster.Ask(nodes - 1, "EVAL",
            "redis.call('bitop', 'not', 'a', 'bits') redis.call('rename', 'a', 'b') return redis.call('incr', 'n')",
            "0").ShouldBe(":1");

        cluster.Ask(0, "ZRANGE", "week", "12345", "12345", "WITHSCORES").ShouldBe("*2 $11 player12345 $5 24690");
        cluster.Ask(0, "GET", "b").ShouldBe($"${Text.Length} {Text}");
    }
}
