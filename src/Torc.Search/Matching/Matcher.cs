using Torc.Search.Tables;

namespace Torc.Search.Matching;

/// <summary>
/// Evaluates one query clause on a shard's local index, one window (a bitmap of document IDs) at a time. A matcher
/// holds no cursor into the index, so the index may change freely between the steps in which a query runs.
/// </summary>
internal abstract class Matcher
{
    /// <summary>The estimated number of matches, used to evaluate the most selective clause first.</summary>
    public virtual long EstimatedMatches => int.MaxValue;

    /// <summary>Whether testing a document is expensive, so that windows must be small.</summary>
    public virtual bool IsExpensive => false;

    /// <summary>
    /// Does the one-time setup. Returns false if the step's work budget ran out, and must then be called again.
    /// </summary>
    public virtual bool Prepare() => true;

    /// <summary>
    /// Returns the first candidate ID at or after <paramref name="from"/>. None of the skipped documents match, but the
    /// candidate may not match either.
    /// </summary>
    public virtual int Next(int from) => from;

    /// <summary>Removes the documents that do not match.</summary>
    public abstract void Filter(Window window);
}

internal sealed class AllMatcher : Matcher
{
    public override void Filter(Window window)
    {
    }
}

internal sealed class NothingMatcher : Matcher
{
    public override long EstimatedMatches => 0;

    public override int Next(int from) => Paging.EndOfIds;

    public override void Filter(Window window) => window.Words.Clear();
}

internal abstract class ParentMatcher(Matcher[] children) : Matcher
{
    private int _prepared;

    public Matcher[] Children { get; } = children;

    public override bool Prepare()
    {
        while (_prepared < Children.Length && Children[_prepared].Prepare())
            _prepared++;
        return _prepared == Children.Length;
    }
}

/// <summary>An intersection. The optional proximity check tests word positions, as for a phrase.</summary>
internal sealed class AndMatcher(Matcher[] children, Proximity? proximity) : ParentMatcher(children)
{
    private Matcher[]? _ordered;

    public override long EstimatedMatches => Ordered[0].EstimatedMatches;

    public override bool IsExpensive => proximity is not null;

    private Matcher[] Ordered => _ordered ??= [.. Children.OrderBy(child => child.EstimatedMatches)];

    public override int Next(int from)
    {
        for (int index = 0; index < Ordered.Length && from != Paging.EndOfIds; index++)
            from = Ordered[index].Next(from);
        return from;
    }

    public override void Filter(Window window)
    {
        for (int index = 0; index < Ordered.Length && !window.IsEmpty; index++)
            Ordered[index].Filter(window);
        proximity?.Filter(window);
    }
}

/// <param name="tracksBranches">
/// Evaluates every branch and remembers its matches, which the check of word positions (<see cref="Proximity"/>) needs.
/// </param>
internal sealed class OrMatcher(Matcher[] children, QueryBudget budget, bool tracksBranches) : ParentMatcher(children)
{
    /// <summary>
    /// Each branch's matches in the last window. 64 bits suffice, because an expensive matcher limits windows to that
    /// size.
    /// </summary>
    private readonly ulong[]? _matched = tracksBranches ? new ulong[children.Length] : null;

    private long? _estimate;

    public bool TracksBranches => _matched is not null;

    public override bool IsExpensive => TracksBranches;

    public override long EstimatedMatches => _estimate ??= Math.Min(Children.Sum(child => child.EstimatedMatches), int.MaxValue);

    public override int Next(int from)
    {
        int least = Paging.EndOfIds;
        for (int index = 0; index < Children.Length && least > from; index++)
            least = Math.Min(least, Children[index].Next(from));
        return least;
    }

    public override void Filter(Window window)
    {
        Window unmatched = window.CopyTo(stackalloc ulong[Paging.WordsPerPage]);
        Span<ulong> buffer = stackalloc ulong[Paging.WordsPerPage];
        for (int index = 0; index < Children.Length && (TracksBranches || !unmatched.IsEmpty); index++)
        {
            Window matched = (TracksBranches ? window : unmatched).CopyTo(buffer);
            Children[index].Filter(matched);
            _matched?[index] = matched.Words[0];
            unmatched.Remove(matched);
            budget.WorkLeft -= 2;
        }
        window.Remove(unmatched);
    }

    /// <summary>
    /// Whether a branch matched a document of the last window. Always true unless branches are tracked.
    /// </summary>
    public bool MayHaveMatched(int branch, int id) => _matched is null || (_matched[branch] & (1UL << id)) != 0;
}

internal sealed class NotMatcher(Matcher child) : ParentMatcher([child])
{
    public override void Filter(Window window)
    {
        Window matched = window.CopyTo(stackalloc ulong[Paging.WordsPerPage]);
        Children[0].Filter(matched);
        window.Remove(matched);
    }
}

/// <summary>Matches every document. The child clause is prepared only because it contributes to the score.</summary>
internal sealed class OptionalMatcher(Matcher child) : ParentMatcher([child])
{
    public override void Filter(Window window)
    {
    }
}
