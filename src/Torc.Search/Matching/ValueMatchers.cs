using Torc.Search.Indexing;
using Torc.Search.Queries;
using Torc.Search.Tables;
using Torc.Search.Vectors;

namespace Torc.Search.Matching;

/// <summary>
/// Matches a numeric range. Like every matcher, it removes the documents that do not match from a window, a bitmap of
/// candidate IDs. Matchers run in the order of their estimates, so the constant estimates in this file put numeric
/// ranges before geo searches, and vector ranges last.
/// </summary>
internal sealed class RangeMatcher(DoubleColumn numbers, double min, double max, QueryBudget budget) : Matcher
{
    public override long EstimatedMatches => int.MaxValue / 4;

    public static Matcher Of(RangeClause range, DoubleColumn numbers, QueryBudget budget)
    {
        double min = range.IncludesMin ? range.Min : Math.BitIncrement(range.Min), max = range.IncludesMax ? range.Max : Math.BitDecrement(range.Max);
        bool isEmpty = min > max || (!range.IncludesMin && min == range.Min) || (!range.IncludesMax && max == range.Max);
        return isEmpty ? new NothingMatcher() : new RangeMatcher(numbers, min, max, budget);
    }

    public override int Next(int from) => numbers.Next(from, min, max);

    public override void Filter(Window window) => budget.WorkLeft -= numbers.Filter(window, min, max);
}

/// <summary>
/// Matches points within a radius. It filters by latitude range first, and then checks the haversine distance.
/// </summary>
internal sealed class CircleMatcher(GeoField points, CircleClause circle, QueryBudget budget) : Matcher
{
    private readonly double _degrees = double.RadiansToDegrees(circle.RadiusMeters / Earth.RadiusMeters) + 1e-9;

    public override long EstimatedMatches => int.MaxValue / 2;

    public override int Next(int from) => points.Latitudes.Next(from, circle.Latitude - _degrees, circle.Latitude + _degrees);

    public override void Filter(Window window)
    {
        budget.WorkLeft -= points.Latitudes.Filter(window, circle.Latitude - _degrees, circle.Latitude + _degrees);
        foreach (int id in window)
        {
            if (budget.ShouldDeferToNextStep(id))
                return;
            bool isInside = false;
            for (int index = points.Latitudes.Count(id) - 1; index >= 0 && !isInside; index--, budget.WorkLeft -= 8)
                isInside = Earth.DistanceMeters(
                    circle.Longitude, circle.Latitude, points.Longitudes.At(id, index), points.Latitudes.At(id, index))
                    <= circle.RadiusMeters;
            if (!isInside)
                window.Remove(id);
        }
    }
}

internal sealed class VectorRangeMatcher(VectorStore vectors, VectorRangeClause range, QueryBudget budget) : Matcher
{
    public override long EstimatedMatches => int.MaxValue + 1L;

    public override bool IsExpensive => true;

    public override void Filter(Window window)
    {
        foreach (int id in window)
        {
            if (budget.ShouldDeferToNextStep(id))
                return;
            budget.WorkLeft -= vectors.WorkPerDistance * (long)(vectors[id].Length / vectors.VectorBytes);
            if (!(vectors.Distance(range.Target.Vector, id) <= range.Radius))
                window.Remove(id);
        }
    }
}

internal sealed class IdSetMatcher(BitSet members) : Matcher
{
    public override long EstimatedMatches => members.Count;

    public override int Next(int from) => members.Next(from);

    public override void Filter(Window window) => members.Filter(window);
}

/// <summary>
/// Implements the INKEYS option. It is harmless if a resolved document ID is reused for another key, because a query
/// skips documents that were inserted after it started.
/// </summary>
internal sealed class KeysMatcher(NameTable names, byte[][] keys, QueryBudget budget) : Matcher
{
    private readonly BitSet _found = new();
    private int _prepared;

    public override long EstimatedMatches => _found.Count;

    public override bool Prepare()
    {
        for (; _prepared < keys.Length && !budget.IsSpent; _prepared++, budget.WorkLeft -= 20)
        {
            if (names.Find(keys[_prepared]) is int id and >= 0)
                _found.Add(id);
        }
        return _prepared == keys.Length;
    }

    public override int Next(int from) => _found.Next(from);

    public override void Filter(Window window) => _found.Filter(window);
}
