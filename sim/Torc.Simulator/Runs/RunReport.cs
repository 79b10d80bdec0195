using System.Globalization;
using System.Text;
using Torc.Simulator.Checkers;

namespace Torc.Simulator.Runs;

/// <summary>Formats simulation results as text.</summary>
public static class RunReport
{
    public static string Summary(RunResult result, double elapsedSeconds)
    {
        RunSettings settings = result.Plan.Settings;
        double simulated = result.SimulatedMicros / 1e6;
        return string.Create(CultureInfo.InvariantCulture,
            $"seed {result.Plan.Seed} hash {result.EventHash:x16} {(result.Failed ? "FAILED" : "ok")}: "
            + $"{simulated:F0} s simulated in {elapsedSeconds:F1} s ({simulated / Math.Max(elapsedSeconds, 0.001):F0}x), {result.Events} events; "
            + $"{settings.Nodes} nodes x{settings.Replicas}, {settings.Partitions} partitions, "
            + $"{(settings.HasMixedShards ? "mixed" : settings.Shards)} shards, {settings.Storage.Durability}; "
            + $"{Join(result.Operations)}; {result.Flushes} flushes, {result.Plan.Faults.Length} faults, {result.Plan.Changes.Length} changes");
    }

    /// <summary>Counts that show what a run exercised.</summary>
    public static string Details(RunResult result) =>
        $"  faults: {Join(result.Faults)}\n"
        + $"  requested changes: {Join(result.Changes)}; {result.Maps} maps, {result.ChangesEnded} changes ended\n"
        + $"  {result.Transactions}; {result.FoundEvicted} keys found evicted; {result.Queries} queries; "
        + $"{result.Leases} leases; "
        + $"{result.Watched.Answers} watch replies, {result.Watched.Resets} watch resets; {result.Waits}; "
        + $"{result.LedgerCalls} ledger calls; {result.PipelineReads} reads of pipelined writes; "
        + $"counted {result.Counted}; {result.Conflicts} reads found siblings\n"
        + $"  coalesced on hot keys: {result.Coalesced.Reads} reads, {result.Coalesced.Writes} writes, "
        + $"{result.Coalesced.Increments} increments\n"
        + $"  {JobQueueSummary(result)}\n  {result.Paging}\n  node events: {Join(result.NodeEvents)}";

    public static string Violations(RunResult result)
    {
        var text = new StringBuilder();
        foreach (Violation violation in result.Violations)
            text.Append("  ").Append(violation).AppendLine();
        foreach (string operation in result.KeyTrace)
            text.Append("    ").AppendLine(operation);
        return text.ToString();
    }

    /// <summary>Lists the clients, faults and topology changes that remain in a plan after shrinking.</summary>
    public static string Schedule(RunPlan plan)
    {
        var text = new StringBuilder();
        text.AppendLine(CultureInfo.InvariantCulture, $"  {plan.DurationMicros / 1e6:F3} s, clients {string.Join(' ', plan.Clients)}");
        foreach (Faults.Fault fault in plan.Faults)
            text.Append("  fault ").Append(fault).AppendLine();
        foreach (Topology.PlannedChange change in plan.Changes)
            text.Append("  change ").Append(change).AppendLine();
        foreach ((int client, int first, int end) in plan.DroppedOperations)
            text.AppendLine(CultureInfo.InvariantCulture, $"  without operations [{first}, {end}) of client {client}");
        return text.ToString();
    }

    private static string JobQueueSummary(RunResult result) =>
        $"{result.QueueMoves} moves of jobs; {result.Envelopes.Sent} envelopes; settlements: "
        + $"{result.Envelopes.Recovered} recovered, {result.Envelopes.Cancelled} cancelled, {result.Envelopes.Unknown} unknown";

    private static string Join<TKey, TValue>(IReadOnlyDictionary<TKey, TValue> counts)
        where TKey : notnull =>
        string.Join(", ", counts.OrderBy(pair => pair.Key.ToString(), StringComparer.Ordinal).Select(pair => $"{pair.Key} {pair.Value}"));
}
