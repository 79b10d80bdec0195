using System.Collections.Immutable;

namespace Torc.Node.Cluster.Links;

/// <summary>
/// The runs (starts of the process) of one data directory that this node has heard from. They reveal a cloned machine.
/// </summary>
/// <remarks>
/// A run that has ended never sends again, so a run that reappears after another one was heard must be a second process
/// with a copy of the directory. From then on the run with the later start is accepted, and <see cref="LinkHandshake"/>
/// always refuses the other. All nodes make the same choice, whichever process they met first.
/// </remarks>
/// <param name="Birth">The random ID of the data directory.</param>
/// <param name="Current">The incarnation (run ID) of the run that is currently accepted.</param>
/// <param name="Earlier">The incarnations of the runs that were seen before it, oldest first.</param>
public sealed record KnownRuns(ulong Birth, ulong Current, ImmutableArray<ulong> Earlier)
{
    public const int CountMax = 64;

    private const int StartCounterBits = 16;

    /// <summary>
    /// Returns the state after a message from the given run. The runs of a different data directory are forgotten.
    /// </summary>
    public static KnownRuns Observe(KnownRuns? known, ulong birth, ulong run)
    {
        if (known is null || known.Birth != birth)
            return new KnownRuns(birth, run, []);
        if (known.Current == run || known.HasReplaced(birth, run))
            return known;
        ImmutableArray<ulong> earlier = known.Earlier.Remove(run).Add(known.Current);
        return new KnownRuns(birth, run, earlier.Length > CountMax ? earlier.RemoveAt(0) : earlier);
    }

    /// <summary>
    /// Whether the given run is a second process that must yield to the current run. An unknown run never has to yield,
    /// whatever its start counter, because it may come from a restored data directory.
    /// </summary>
    public bool HasReplaced(ulong birth, ulong run) =>
        Birth == birth && Current != run && Earlier.Contains(run) && Order(run) < Order(Current);

    /// <summary>
    /// Orders runs by their start counter, the low bits of an incarnation. A clone that starts while the original is
    /// running has the higher counter.
    /// </summary>
    private static ulong Order(ulong run) => ulong.RotateRight(run, StartCounterBits);
}
