using Torc.Simulator.Checkers;

namespace Torc.Simulator.Feeds;

/// <summary>
/// Matches the entries of the full change feed, which retains all history, with the changes that clients have sent. An
/// acknowledged change must have one entry, a refused change none, and a change with an unknown outcome at most one.
/// </summary>
internal sealed class CaptureChecker(IReadOnlyList<SentChange> changes, ILookup<string, ReadEntry> entriesByKey)
{
    public const int Invariant = 29;

    private readonly List<Violation> _violations = [];

    /// <summary>
    /// The changes that were matched to an entry by their token, the unique value that they wrote or removed.
    /// </summary>
    public Dictionary<SentChange, ReadEntry> Identified { get; } = [];

    public List<Violation> Check()
    {
        ILookup<string, SentChange> changesByKey = changes.ToLookup(static change => change.Key);
        foreach (string key in changesByKey.Select(static all => all.Key).Union(entriesByKey.Select(all => all.Key)))
        {
            List<ReadEntry> others = Identify(changesByKey[key], entriesByKey[key]);
            MatchByEvent(changesByKey[key].Where(change => !Identified.ContainsKey(change)), others);
            CheckOrder([.. changesByKey[key].Where(Identified.ContainsKey).OrderBy(change => Identified[change].Id)]);
        }
        CheckTransactions();
        return _violations;
    }

    private static bool IsRequired(SentChange change) =>
        change is { Outcome: OperationOutcome.Done, Write.MustBeCaptured: true };

    private static bool IsPossible(SentChange change) =>
        change.Outcome is OperationOutcome.Done or OperationOutcome.Unknown;

    private static bool Precedes(SentChange first, SentChange second) =>
        first.Number < second.Number && (first.Write == second.Write || (first.Outcome == OperationOutcome.Done
            && (first.Write.Client == second.Write.Client || first.Write.AnsweredMicros < second.Write.SentMicros)));

    /// <summary>Matches entries to changes by token, and returns the entries that remain unmatched.</summary>
    private List<ReadEntry> Identify(IEnumerable<SentChange> sent, IEnumerable<ReadEntry> entries)
    {
        ILookup<(string, string?), SentChange> byToken = sent.Where(static change => change.Token is not null)
            .ToLookup(static change => (change.Event, change.Token));
        List<ReadEntry> others = [];
        foreach (ReadEntry entry in entries.Where(static entry => !entry.IsSnapshot && !entry.IsExpiry))
        {
            if (byToken[(entry.Event, entry.Token)].FirstOrDefault() is not { } change)
                others.Add(entry);
            else if (!Identified.TryAdd(change, entry))
                Report(change, "is in the feed twice");
            else if (!IsPossible(change))
                Report(change, "is in the feed, although it was not applied");
            else if (change.Result is { } result && result != entry.New[""])
                Report(change, $"returned {result}, unlike its entry");
        }
        return others;
    }

    /// <summary>
    /// Matches the remaining changes and entries by event name. A truncated entry has no values and can match any
    /// change with its event, so such entries are used last.
    /// </summary>
    private void MatchByEvent(IEnumerable<SentChange> sent, List<ReadEntry> entries)
    {
        entries = [.. entries.OrderBy(static entry => entry.IsTruncated)];
        sent = sent.Where(IsPossible).OrderBy(static change => (!IsRequired(change), change.Token is null));
        foreach (SentChange change in sent)
        {
            int at = entries.FindIndex(one => one.Event == change.Event && (one.IsTruncated || change.Token is null));
            if (at >= 0)
                entries.RemoveAt(at);
            else if (IsRequired(change))
                Report(change, "is missing from the feed");
        }
        foreach (ReadEntry entry in entries)
            _violations.Add(new Violation(Invariant, $"no write explains the entry {entry}", entry.Key));
    }

    private void CheckOrder(SentChange[] inFeed)
    {
        foreach ((int index, SentChange change) in inFeed.Index())
        {
            if (inFeed.Skip(index).FirstOrDefault(later => Precedes(later, change)) is { } overtaken)
                Report(change, $"is ahead of the earlier {overtaken}");
        }
    }

    private void CheckTransactions()
    {
        Dictionary<string, SentWrite> byId = [];
        foreach (IGrouping<SentWrite, SentChange> found in Identified.Keys.GroupBy(static change => change.Write))
        {
            SentWrite write = found.Key;
            string id = Identified[found.First()].Transaction;
            if (!byId.TryAdd(id, write))
                Report(found.First(), $"shares its transaction ID with the {byId[id]}");
            if (write is { Form: WriteForm.Command, MustBeCaptured: false })
                continue; // at ONE, an MSET of keys that no feed covers is not a transaction
            foreach (SentChange change in found.Where(change => Identified[change].Transaction != id))
                Report(change, $"lacks the ID of its transaction, {id}");
            IEnumerable<SentChange> certain = write.Steps.SelectMany(static step =>
                step.Changes.Where(change => !step.IsConditional || change.Outcome == OperationOutcome.Done));
            foreach (SentChange change in certain.Except(found))
            {
                if (!entriesByKey[change.Key].Any(entry => entry.Transaction == id && entry.Event == change.Event))
                    Report(change, $"is missing from its transaction {id}");
            }
        }
    }

    private void Report(SentChange change, string problem) =>
        _violations.Add(new Violation(Invariant, $"{change} {problem}", change.Key));
}
