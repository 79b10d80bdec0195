using Torc.Storage;

namespace Torc.Tests.Node.Replication.Transactions;

/// <summary>Tests transactions on in-memory nodes that run out of memory.</summary>
public sealed class TransactionsInFullMemoryTests
{
    private const int TransactionCount = 400;

    /// <summary>An acknowledged transaction must have written all its keys, and a refused one none.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_transaction_that_does_not_fit_is_refused_entirely(int nodes)
    {
        var cluster = new LoopCluster(nodes, shards: 1, storage: new StorageOptions
        {
            SegmentBytes = 1 << 18,
            Mode = StorageMode.Memory,
            ResidentBytesMax = 4 << 20
        });
        string value = new('v', 10_000), bothValues = $"*2 $10000 {value} $10000 {value}", nothing = "*2 $-1 $-1";
        int committed = 0, refused = 0, unknown = 0;
        for (int i = 0; i < TransactionCount; i++)
        {
            string reply = cluster[0].CallPipelined("MULTI", $"SET {{{i}}}a {value}", $"SET {{{i}}}b {value}", "EXEC");
            if (!reply.Contains("*2", StringComparison.Ordinal) && !reply.Contains('-', StringComparison.Ordinal))
            {
                // The transaction waits until compaction has tried to free memory, and the nodes have reported that
                // they are full.
                cluster.Elapse(1_000);
                reply += cluster[0].TakeOutput();
            }
            string found = cluster[0].CallAndWait("MGET", $"{{{i}}}a", $"{{{i}}}b");
            if (reply.EndsWith("*2 +OK +OK", StringComparison.Ordinal))
            {
                found.ShouldBe(bothValues, $"transaction {i}");
                committed++;
            }
            else if (reply.Contains("-TIMEOUT", StringComparison.Ordinal)) // replicas fill up at different times
            {
                found.ShouldBeOneOf(bothValues, nothing);
                unknown++;
            }
            else
            {
                reply.ShouldContain("-OOM ");
                found.ShouldBe(nothing, $"transaction {i}");
                refused++;
            }
        }
        committed.ShouldBeGreaterThan(100);
        refused.ShouldBeGreaterThan(50);
        unknown.ShouldBeLessThan(5);
    }
}
