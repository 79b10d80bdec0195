using Torc.Search.Tables;

namespace Torc.Search.Matching;

/// <summary>
/// A clause at work on one part. It keeps no place in any list of the part, so the part may change between two steps in any way.
/// </summary>
internal abstract class Matcher
{
    /// <summary>About how many documents it matches: the most selective goes first.</summary>
    public virtual long Estimate => int.MaxValue;

    /// <summary>It reads much of each document, so that windows have to be small.</summary>
    public virtual bool IsHeavy => false;

    /// <summary>What has to be done once before it can match; false when the step ran out first.</summary>
    public virtual bool Prepare() => true;

    /// <summary>No document from <paramref name="from"/> up to the one returned matches. That one need not.</summary>
    public virtual int Next(int from) => from;

    /// <summary>Removes the documents that do not match.</summary>
    public abstract void Keep(Window window);
}

internal sealed class AllMatcher : Matcher
{
    public override void Keep(Window window)
    {
    }
}

internal sealed class NothingMatcher : Matcher
{
    public override long Estimate => 0;

    public override int Next(int from) => Paging.End;

    public override void Keep(Window window) => window.Words.Clear();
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

internal sealed class AndMatcher(Matcher[] children, Proximity? proximity) : ParentMatcher(children)
{
    private Matcher[]? _ordered;

    public override long Estimate => Ordered[0].Estimate;

    public override bool IsHeavy => proximity is not null;

    private Matcher[] Ordered => _ordered ??= [.. Children.OrderBy(child => child.Estimate)];

    public override int Next(int from)
    {
        for (int index = 0; index < Ordered.Length && from != Paging.End; index++)
            from = Ordered[index].Next(from);
        return from;
    }

    public override void Keep(Window window)
    {
        for (int index = 0; index < Ordered.Length && !window.IsEmpty; index++)
            Ordered[index].Keep(window);
        proximity?.Keep(window);
    }
}

/// <param name="tracksBranches">Evaluates every branch and remembers its matches, for <see cref="Proximity"/>.</param>
internal sealed class OrMatcher(Matcher[] children, Allowance allowance, bool tracksBranches) : ParentMatcher(children)
{
    /// <summary>For each branch, its matches in the last window. A heavy plan has windows of one word.</summary>
    private readonly ulong[]? _matched = tracksBranches ? new ulong[children.Length] : null;

    private long? _estimate;

    public bool TracksBranches => _matched is not null;

    public override bool IsHeavy => TracksBranches;

    public override long Estimate => _estimate ??= Math.Min(Children.Sum(child => child.Estimate), int.MaxValue);

    public override int Next(int from)
    {
        int least = Paging.End;
        for (int index = 0; index < Children.Length && least > from; index++)
            least = Math.Min(least, Children[index].Next(from));
        return least;
    }

    public override void Keep(Window window)
    {
        Window unmatched = window.CopyIn(stackalloc ulong[Paging.Words]);
        Span<ulong> room = stackalloc ulong[Paging.Words];
        for (int index = 0; index < Children.Length && (TracksBranches || !unmatched.IsEmpty); index++)
        {
            Window matched = (TracksBranches ? window : unmatched).CopyIn(room);
            Children[index].Keep(matched);
            _matched?[index] = matched.Words[0];
            unmatched.Remove(matched);
            allowance.Work -= 2;
        }
        window.Remove(unmatched);
    }

    /// <summary>For a document of the last window. Always true unless the branches are tracked.</summary>
    public bool MayHaveMatched(int branch, int id) => _matched is null || (_matched[branch] & (1UL << id)) != 0;
}

internal sealed class NotMatcher(Matcher child) : ParentMatcher([child])
{
    public override void Keep(Window window)
    {
        Window matched = window.CopyIn(stackalloc ulong[Paging.Words]);
        Children[0].Keep(matched);
        window.Remove(matched);
    }
}

/// <summary>Its child is prepared for the score alone.</summary>
internal sealed class OptionalMatcher(Matcher child) : ParentMatcher([child])
{
    public override void Keep(Window window)
    {
    }
}
