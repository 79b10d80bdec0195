namespace Torc.Simulator.Checkers;

/// <summary>
/// Checks invariant 1 (no acknowledged write is lost) for APPEND: if an append was acknowledged before a second append
/// began, every value that the second produced must contain the first. Concurrent appends are exempt, because they may
/// overwrite each other while nodes disagree about which nodes are healthy. So are appends that a SET, a delete or an
/// expiry may have erased.
/// </summary>
public static class AppendChecker
{
    public static IEnumerable<Violation> Check(History history)
    {
        foreach (KeyHistory key in history.ByKey())
        {
            if (key.Mutations.Any(mutation => mutation.ExpiryMs != 0))
                continue;
            List<(Operation Append, long ResetMicros)> appends = key.Mutations
                .Where(mutation => mutation.Kind == OperationKind.Append && mutation.Outcome == OperationOutcome.Done)
                .Where(append => !key.Mutations.Any(other => MayHideOverlapping(append, other)))
                .Select(append => (append, NextResetMicros(key, append)))
                .ToList();
            foreach (ObservedRead observed in key.Reads)
            {
                Operation last = observed.LastWriter;
                if (last.Kind != OperationKind.Append)
                    continue;
                foreach ((Operation append, long resetMicros) in appends)
                {
                    if (observed.Read.CompletedMicros <= resetMicros && IsLost(history, key, append, last, observed))
                        yield return new Violation(1, $"{observed.Read} returned {last} without the append before it: {append}", key.Key);
                }
            }
        }
    }

    /// <summary>The start of the first SET or delete that may have come after the append.</summary>
    private static long NextResetMicros(KeyHistory key, Operation append) =>
        key.Mutations.Where(other => IsReset(other) && !other.Precedes(append))
            .Select(static reset => reset.InvokedMicros).DefaultIfEmpty(long.MaxValue).Min();

    private static bool IsLost(History history, KeyHistory key, Operation append, Operation last, ObservedRead observed)
    {
        if (!append.Precedes(last) || observed.Writers.Contains(append))
            return false;
        int holders = history.Holders(append, observed.Read);
        if (key.Mutations.Any(other => MayHaveMissed(history, other, append, observed.Read) && other.InvokedMicros < observed.Read.CompletedMicros))
            return false;
        if (history.LossExcuses(holders, append, observed.Read) || MayBeAttempt(history, last, holders, observed.Read))
            return false;
        return !key.Mutations.Any(other => IsReset(other) && other.InvokedMicros < observed.Read.CompletedMicros
            && MaySupersede(history, other, observed));
    }

    /// <summary>
    /// Returns whether the read may have seen an uncommitted attempt of the last append. A node that wrote a key last
    /// applies the next update to its own row, which may be stale, before the other replicas reject the update. A read
    /// of too few replicas can see that row.
    /// </summary>
    private static bool MayBeAttempt(History history, Operation last, int holders, Operation read) =>
        !last.Precedes(read) && holders + history.ReplicasRead(read) <= history.ReplicaCount(read);

    /// <summary>
    /// Returns whether another append may have missed this append, because their replica sets need not overlap. The
    /// other append then writes a value with a later timestamp, which later appends at any consistency level extend.
    /// </summary>
    private static bool MayHaveMissed(History history, Operation other, Operation append, Operation read) =>
        other.Kind == OperationKind.Append && other.MayHaveApplied && !other.Precedes(append) && !ReferenceEquals(other, append)
        && history.Holders(append, read) + history.RequiredForUpdateRead(other.Level, read) <= history.ReplicaCount(read);

    /// <summary>
    /// Returns whether a SET or delete that preceded the append may still have the later timestamp. That can happen if
    /// its consistency level was so weak that the append did not read it. This explains only values that start from
    /// that SET or delete.
    /// </summary>
    private static bool MaySupersede(History history, Operation reset, ObservedRead observed)
    {
        int readBefore = observed.Writers.Min(writer => history.RequiredForUpdateRead(writer.Level, observed.Read));
        if (history.Holders(reset, observed.Read) + readBefore > history.ReplicaCount(observed.Read))
            return false;
        Operation first = observed.Writers[0];
        return reset.Kind == OperationKind.Delete ? first.Kind == OperationKind.Append : ReferenceEquals(first, reset);
    }

    private static bool MayHideOverlapping(Operation append, Operation other) =>
        !ReferenceEquals(append, other) && other.WritesValue && other.MayHaveApplied
        && !other.Precedes(append) && !append.Precedes(other);

    private static bool IsReset(Operation other) => other.Kind switch
    {
        OperationKind.Write or OperationKind.WriteIfAbsent => other.MayHaveApplied,
        OperationKind.Delete => other.Outcome != OperationOutcome.Refused,
        _ => false,
    };
}
