using Torc.Simulator.Checkers;

namespace Torc.Simulator.ActiveActive;

/// <summary>Checks the calls of <see cref="SiteClient"/>s against the guarantees of the active-active policy.</summary>
/// <param name="faults">The faults of the run.</param>
/// <param name="reported">The total number of lost writes that the nodes have reported, by key and site.</param>
internal sealed class SiteChecker(SiteFaults faults, IReadOnlyDictionary<(string Key, int Site), long> reported)
{
    public const int AtomicityInvariant = 26, AvailabilityInvariant = 27, ReportInvariant = 28;

    public List<Violation> Violations { get; } = [];

    /// <summary>The acknowledged writes that are missing at the end.</summary>
    public int LostWrites { get; private set; }

    public bool IsDuringCut(SiteCall call) =>
        faults.Cuts.Exists(cut => cut.FromMicros < call.StartMicros && call.EndMicros < cut.UntilMicros);

    /// <summary>Checks that each site without faults served all of its local commands.</summary>
    public void CheckAvailability(SiteCall[] calls)
    {
        foreach (SiteCall call in calls.Where(call => MustSucceed(call) && !call.IsDone))
            Fail(AvailabilityInvariant, $"a local command failed: {call}");
    }

    /// <summary>
    /// Checks that 90% of the local commands at healthy sites took less than a round trip between sites. Commands that
    /// overlap the conversion of their key to a paged collection are exempt.
    /// </summary>
    public void CheckLatency(SiteCall[] calls, long roundTripMicros)
    {
        SiteCall[] local = Array.FindAll(calls, call => MustSucceed(call) && !call.OverlapsPaging);
        int slow = local.Count(call => call.EndMicros - call.StartMicros >= roundTripMicros);
        if (slow >= local.Length / 10)
            Fail(AvailabilityInvariant, $"{slow} of {local.Length} local commands took a round trip between sites");
    }

    public void CheckKey(TokenKey key, SiteCall[] calls, string[] final)
    {
        foreach (string[] tokens in calls.Select(static call => call.Seen).Append(final))
        {
            if (FindDuplicate(tokens) is { } token)
                Fail(AtomicityInvariant, $"write {token} of {key.Name} was applied twice");
        }
        foreach (SiteCall call in calls.Where(call => call.Action == SiteAction.AddGlobally && IsDuringCut(call)))
        {
            if (call.IsDone)
                Fail(AtomicityInvariant, $"a global write succeeded during a cut: {call}");
        }
        SiteCall[] takes = [.. calls.Where(static call => call.Action == SiteAction.Take)];
        string[] kept = [.. final, .. takes.SelectMany(static call => call.Seen)];
        bool isReported = reported.Keys.Any(report => report.Key == key.Name);
        if (isReported && key.Owner is not null)
            Fail(ReportInvariant, $"a conflict was reported for {key.Name}, which only one site writes locally");
        if (!isReported && FindDuplicate(kept) is { } revived)
            Fail(ReportInvariant, $"a delete of {revived} in {key.Name} was undone without a report");
        if (takes.Length == 0)
            CheckReads(calls);
        if (Array.TrueForAll(takes, static call => call.IsDone))
            CheckLosses(key, [.. calls.Where(call => call.IsAcknowledgedAdd && !kept.Contains(call.Token))]);
    }

    private static string? FindDuplicate(string[] tokens)
    {
        HashSet<string> seen = [];
        return Array.Find(tokens, token => !seen.Add(token));
    }

    private static bool CannotLose(SiteCall write) =>
        write.Action == SiteAction.AddGlobally || write.Key.Owner is not null;

    /// <summary>
    /// Checks that each read saw all earlier global writes, and the earlier writes of its own site if no other site
    /// writes the key locally.
    /// </summary>
    private void CheckReads(SiteCall[] calls)
    {
        SiteCall[] writes = [.. calls.Where(static call => call.IsAcknowledgedAdd && CannotLose(call))];
        foreach (SiteCall read in calls.Where(static call => call is { Action: SiteAction.Read, IsDone: true }))
        {
            HashSet<string> seen = [.. read.Seen];
            SiteCall? missed = Array.Find(writes, write => write.EndMicros < read.StartMicros
                && (write.Site == read.Site || write.Action == SiteAction.AddGlobally) && !seen.Contains(write.Token));
            if (missed is not null)
                Fail(AtomicityInvariant, $"the read at {read.StartMicros} us at site {read.Site} missed {missed}");
        }
    }

    private void CheckLosses(TokenKey key, SiteCall[] lost)
    {
        LostWrites += lost.Length;
        foreach (SiteCall write in lost.Where(CannotLose))
            Fail(AtomicityInvariant, $"a write was lost: {write}");
        foreach (IGrouping<int, SiteCall> site in lost.Where(write => !CannotLose(write)).GroupBy(write => write.Site))
        {
            // The reported count is only an estimate if the winning value may be based on a write attempt that this
            // site abandoned. In that case, a single report is enough.
            int expected = key.HasGlobalWrites || HasFaults(site.Key) ? 1 : site.Count();
            long count = reported.GetValueOrDefault((key.Name, site.Key));
            if (count < expected)
                Fail(ReportInvariant, $"{site.Count()} writes were lost and {count} reported, such as {site.First()}");
        }
    }

    private bool MustSucceed(SiteCall call) => !call.Key.HasGlobalWrites && !HasFaults(call.Site);

    private bool HasFaults(int site) => faults.LocalFaults.Exists(fault => fault.Site == site);

    private void Fail(int invariant, string what) => Violations.Add(new Violation(invariant, what));
}
