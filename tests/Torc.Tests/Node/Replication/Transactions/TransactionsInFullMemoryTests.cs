using Torc.Storage;

namespace Torc.Tests.Node.Replication.Transactions;

/// <summary>Tests transactions on in-memory nodes that run out of memory.</summary>
public sealed class TransactionsInFullMemoryTests
{
    private const int Units = 400;

    /// <summary>An acknowledged transaction must have written all its keys, and a refused one none.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_unit_that_does_not_fit_is_refused_whole(int nodes)
    {
        var cluster = new LoopCluster(nodes, shards: 1, storage: new StorageOptions
        {
            SegmentBytes = 1 << 18,
            Mode = StorageMode.Memory,
            ResidentBytesMax = 4 << 20
        });
        string value = new('v', 10_000), whole = $"*2 $10000 {value} $10000 {value}", nothing = "*2 $-1 $-1";
        int made = 0, refused = 0, unknown = 0;
        for (int i = 0; i < Units; i++)
        {
            string reply = cluster[0].CallTogether("MULTI", $"SET {{{i}}}a {value}", $"SET {{{i}}}b {value}", "EXEC");
            if (!reply.Contains("*2", StringComparison.Ordinal) && !reply.Contains('-', StringComparison.Ordinal))
            {
                // The transaction waits until compaction has tried to free memory, and the nodes have reported that
                // they are full.
                cluster.Elapse(1_000);
                reply += cluster[0].TakeOutput();
            }
            string found = cluster[0].CallPatiently("MGET", $"{{{i}}}a", $"{{{i}}}b");
            if (reply.EndsWith("*2 +OK +OK", StringComparison.Ordinal))
            {
                found.ShouldBe(whole, $"transaction {i}");
                made++;
            }
            else if (reply.Contains("-TIMEOUT", StringComparison.Ordinal)) // replicas fill up at different times
            {
                found.ShouldBeOneOf(whole, nothing);
                unknown++;
            }
            else
            {
                reply.ShouldContain("-OOM ");
                found.ShouldBe(nothing, $"transaction {i}");
                refused++;
            }
        }
        made.ShouldBeGreaterThan(100);
        refused.ShouldBeGreaterThan(50);
        unknown.ShouldBeLessThan(5);
    }
}
