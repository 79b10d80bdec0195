namespace Torc.Simulator.Checkers;

/// <summary>
/// Checks invariant 6: no read returns a key once all of its possible expiry times have passed by more than the maximum
/// clock error, or than the <see cref="TimeDoubts"/> allow. <see cref="StaleReadChecker"/> checks that no key expires
/// early.
/// </summary>
public static class ExpiryChecker
{
    public static IEnumerable<Violation> Check(History history)
    {
        foreach (KeyHistory key in history.ByKey())
        {
            foreach (ObservedRead observed in key.Reads)
            {
                if (MustBeGone(history, key, observed))
                    yield return new Violation(6, $"{observed.Read} returned {observed.Writers[0]} after it expired", key.Key);
            }
        }
    }

    /// <summary>
    /// Returns whether the write of the value certainly superseded a TTL change, because the change completed first and
    /// their replica sets overlapped. With weak consistency levels or hinted writes the sets need not overlap, and then
    /// only the nodes' clocks decide the order.
    /// </summary>
    private static bool IsSuperseded(History history, Operation change, Operation origin, Operation read) =>
        change.Precedes(origin) && history.Holders(change, read) + history.Holders(origin, read) > history.ReplicaCount(read)
        && !history.LossExcuses(history.Holders(change, read), change, read, origin.CompletedMicros);

    private static bool MustBeGone(History history, KeyHistory key, ObservedRead observed)
    {
        Operation origin = observed.Writers[0];
        long wallMs = history.WallMsAt(observed.Read.InvokedMicros);
        if (MayKeepAlive(origin))
            return false;
        foreach (Operation change in key.Mutations)
        {
            bool mayApply = change.Kind == OperationKind.Expire && change.MayHaveApplied
                && !IsSuperseded(history, change, origin, observed.Read) && change.InvokedMicros <= observed.Read.CompletedMicros;
            if (mayApply && MayKeepAlive(change))
                return false;
        }
        return true;

        bool MayKeepAlive(Operation setter) =>
            (setter.ExpiryMs == 0 || setter.ExpiryMs >= wallMs || setter.ExpiryMs + LatenessMsMax() >= wallMs)
            && key.FindSuperseding(setter, observed.Read, mutation => mutation.Kind == OperationKind.Expire) is null;

        long LatenessMsMax() => history.TimeDoubts.LatenessMsMax(
            observed.Read, NeedsPeer(history, observed.Read), history.ClockErrorMsMax);
    }

    /// <summary>After a move, the count of replicas read is nominal, and the key may have only one.</summary>
    private static bool NeedsPeer(History history, Operation read) =>
        history.ReplicasRead(read) > 1 && !(read.MayHaveMoved && read.ReplicasMin == 1);
}
