namespace Torc.Simulator.Checkers;

/// <summary>
/// Checks invariants 1 and 4: no acknowledged write is lost, no delete is undone, no read returns a value that was
/// never written, and no read returns an older value than an earlier quorum read. The check is sound but not complete,
/// because it accepts any order of concurrent operations and of operations with an unknown outcome.
/// </summary>
public static class StaleReadChecker
{
    private const int LostInvariant = 1;
    private const int BackwardsInvariant = 4;

    public static IEnumerable<Violation> Check(History history)
    {
        foreach (KeyHistory key in history.ByKey())
        {
            foreach (Violation phantom in key.Phantoms)
                yield return phantom;
            foreach (ObservedRead observed in key.Reads)
            {
                if (CheckValue(key, observed.Read, observed.LastWriter) is { } violation)
                    yield return violation;
            }
            foreach (Operation absence in key.Absences)
            {
                if (CheckAbsence(history, key, absence) is { } violation)
                    yield return violation;
            }
        }
    }

    private static Violation? CheckValue(KeyHistory key, Operation read, Operation writer)
    {
        Evidence? evidence = key.FindSuperseding(writer, read, mutation => mutation.WritesValue || mutation.Kind == OperationKind.Delete);
        if (evidence is null)
            return null;
        string undone = evidence.Mutation.Kind == OperationKind.Delete ? "the delete was undone" : "the write was lost";
        return new Violation(InvariantOf(evidence), $"{read} returned {writer}, but {undone}: {evidence}", key.Key);
    }

    /// <summary>
    /// Checks an operation that found the key absent. Either no write had to be visible to it, or there must be a
    /// delete or a past expiry time that no visible write supersedes.
    /// </summary>
    private static Violation? CheckAbsence(History history, KeyHistory key, Operation read)
    {
        Evidence? lost = key.FindSuperseding(null, read, mutation => mutation.WritesValue);
        if (lost is null)
            return null;
        foreach (Operation cause in key.Mutations)
        {
            if (ReferenceEquals(cause, read) || cause.InvokedMicros > read.CompletedMicros || cause.Outcome == OperationOutcome.Refused)
                continue;
            if (cause.Kind == OperationKind.Delete && key.FindSuperseding(cause, read, mutation => mutation.WritesValue) is null)
                return null;
            bool mayHaveExpired = cause.MayHaveApplied && cause.ExpiryMs != 0
                && cause.ExpiryMs - history.ClockErrorMsMax <= history.WallMsAt(read.CompletedMicros);
            if (mayHaveExpired && key.FindSuperseding(cause, read, SetsExpiry) is null)
                return null;
        }
        return new Violation(InvariantOf(lost), $"{read} found nothing, but {lost}", key.Key);
    }

    private static bool SetsExpiry(Operation mutation) =>
        mutation.Kind is OperationKind.Write or OperationKind.WriteIfAbsent or OperationKind.Expire;

    private static int InvariantOf(Evidence evidence) => evidence.SeenBy is null ? LostInvariant : BackwardsInvariant;
}
