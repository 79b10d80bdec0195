using Torc.Protocols.Resp;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Kills;

/// <summary>Reads every worker's keys through one node, and checks them against the recorded write outcomes.</summary>
internal static class ReadBack
{
    private const int KeysPerBatch = 100;
    private const int ProblemsMax = 10;
    private const int TriesMax = 20;
    private const int RetryPauseMs = 200;

    /// <summary>Returns the number of wrong keys, and descriptions of the first few.</summary>
    /// <param name="node">The node to read through.</param>
    /// <param name="workers">The workers that wrote the keys.</param>
    /// <param name="level">
    /// The read consistency level, or null for the cluster's default. <c>ONE</c> reads the node's own replica.
    /// </param>
    internal static (long Wrong, IReadOnlyList<string> Problems) Through(
        TorcNode node, IReadOnlyList<LoadWorker> workers, string? level = null)
    {
        long wrong = 0;
        var problems = new List<string>();
        Parallel.ForEach(workers, worker =>
        {
            using RespClient client = node.Connect();
            if (level is not null)
                client.Text("TORC.CONSISTENCY", "READ", level).ShouldBe("OK");
            for (int first = 0; first < worker.Keys; first += KeysPerBatch)
            {
                int[] indexes = [.. Enumerable.Range(first, Math.Min(KeysPerBatch, worker.Keys - first))];
                string?[] values = Read(client, [.. indexes.Select(worker.Key)]);
                for (int position = 0; position < indexes.Length; position++)
                {
                    if (worker.Validate(indexes[position], values[position]) is not { } problem)
                        continue;
                    Interlocked.Increment(ref wrong);
                    lock (problems)
                    {
                        if (problems.Count < ProblemsMax)
                            problems.Add($"through node {node.Id}: {problem}");
                    }
                }
            }
        });
        return (wrong, problems);
    }

    /// <summary>Reads the keys, and retries after an error reply, which reveals nothing about their values.</summary>
    private static string?[] Read(RespClient client, string[] keys)
    {
        for (int tries = 1; ; tries++)
        {
            RespValue reply = client.Call(["MGET", .. keys]);
            if (!RespClient.IsError(reply))
                return [.. reply.Items.Select(RespClient.TextOf)];
            if (tries == TriesMax)
                throw new InvalidOperationException($"MGET answers: {RespClient.TextOf(reply)}");
            Thread.Sleep(RetryPauseMs);
        }
    }
}
