namespace Torc.Commands.Sketches.TDigests;

/// <summary>
/// Estimates quantiles and ranks from a compressed t-digest, with the results of RedisBloom. Half of a centroid's
/// weight lies on each side of its mean, and estimates interpolate between neighboring means. A centroid of weight 1 is
/// an exact observation, so nothing is spread around it. The minimum and the maximum are exact too.
/// </summary>
internal sealed class Distribution
{
    private const long RankIfEmpty = -2, RankOutside = -1;

    /// <summary>Leaves room for a difference of two values, multiplied by the greatest weight.</summary>
    private const int HeadroomBits = 66;

    private readonly List<Centroid> _centroids;
    private readonly double[] _before; // the weight before each centroid, and then the total
    private readonly double _total, _min, _max;

    /// <summary>Shrinks huge values, whose sums would overflow. A power of two does not change the rounding.</summary>
    private readonly double _scale;

    public Distribution(TDigest compressed)
    {
        _centroids = compressed.Centroids;
        _total = compressed.Head.Weight;
        _min = compressed.Head.Min;
        _max = compressed.Head.Max;
        _scale = double.IsFinite(Math.ScaleB(Math.MaxMagnitude(_min, _max), HeadroomBits))
            ? 1
            : Math.ScaleB(1, -HeadroomBits);
        _before = new double[_centroids.Count + 1];
        for (int at = 0; at < _centroids.Count; at++)
            _before[at + 1] = _before[at] + _centroids[at].Weight;
    }

    private bool IsEmpty => _total == 0 || _centroids.Count == 0;

    public double Quantile(double fraction)
    {
        if (IsEmpty || _centroids.Count == 1)
            return IsEmpty ? double.NaN : _centroids[0].Mean;
        double index = fraction * _total;
        if (index < 1 || index > _total - 1)
            return index < 1 ? _min : _max;
        Centroid first = _centroids[0], last = _centroids[^1];
        if (index < first.Weight / 2.0)
            return Between(_min, first.Mean, (index - 1) / ((first.Weight / 2.0) - 1));
        if (last.Weight > 2 && _total - index <= last.Weight / 2.0)
            return Between(_max, last.Mean, (_total - index - 1) / ((last.Weight / 2.0) - 1));
        int next = FindFirst(at => CenterOf(at) > index);
        return next == 0 || next == _centroids.Count ? _max : QuantileBefore(next, index);
    }

    /// <summary>The share of the observations that are below a value, plus half of those that are equal.</summary>
    public double ShareBelow(double value)
    {
        if (IsEmpty)
            return double.NaN;
        if (value < _min || value > _max)
            return value < _min ? 0 : 1;
        if (_centroids.Count == 1)
            return 0.5;
        int next = FindFirst(at => _centroids[at].Mean >= value);
        if (next == _centroids.Count)
            return 1 - ShareOfTail(value, _max, _centroids[^1]);
        if (_centroids[next].Mean != value)
            return next == 0 ? ShareOfTail(value, _min, _centroids[0]) : WeightBefore(next, value) / _total;
        int end = FindFirst(at => _centroids[at].Mean > value);
        return next == _centroids.Count - 1 ? 1 - (0.5 / _total) : (_before[next] + _before[end]) / 2 / _total;
    }

    public long RankOf(double value, bool isReversed)
    {
        if (IsEmpty)
            return RankIfEmpty;
        if (value < _min || value > _max)
            return (value < _min) == isReversed ? (long)_total : RankOutside;
        double rank = ShareBelow(value) * _total, whole = Math.Floor(rank);
        return (long)(isReversed
            ? _total - Math.Round(rank, MidpointRounding.AwayFromZero)
            : whole + (rank - whole > 0.5 ? 1 : 0));
    }

    public double ValueAt(long rank, bool isReversed)
    {
        if (IsEmpty)
            return double.NaN;
        if (rank == 0)
            return isReversed ? _max : _min;
        if (rank >= _total)
            return isReversed ? double.NegativeInfinity : double.PositiveInfinity;
        return Quantile((isReversed ? _total - rank - 1 : rank) / _total);
    }

    /// <summary>The mean of the observations between two quantiles.</summary>
    public double TrimmedMean(double low, double high)
    {
        if (_centroids.Count == 1)
            return _centroids[0].Mean;
        double start = Math.Floor(_total * low), end = Math.Ceiling(_total * high), sum = 0, count = 0;
        for (int at = 0; at < _centroids.Count && _before[at] < end; at++)
        {
            double weight = Math.Min(_before[at + 1] - Math.Max(start, _before[at]), end - _before[at]);
            sum += _centroids[at].Mean * _scale * Math.Max(weight, 0);
            count += Math.Max(weight, 0);
        }
        return sum / count / _scale;
    }

    /// <summary>The weight next to a centroid's center that is known to have exactly its mean.</summary>
    private static double ExactHalf(Centroid centroid) => centroid.Weight == 1 ? 0.5 : 0;

    private double Between(double start, double end, double share) =>
        ((start * _scale) + (share * ((end * _scale) - (start * _scale)))) / _scale;

    private double CenterOf(int at) => _before[at] + (_centroids[at].Weight / 2.0);

    private double QuantileBefore(int next, double index)
    {
        Centroid left = _centroids[next - 1], right = _centroids[next];
        double pastLeft = index - CenterOf(next - 1) - ExactHalf(left);
        double beforeRight = CenterOf(next) - index - ExactHalf(right);
        if (pastLeft < 0 || beforeRight <= 0)
            return pastLeft < 0 ? left.Mean : right.Mean;
        double mean = ((left.Mean * _scale * beforeRight) + (right.Mean * _scale * pastLeft))
            / (beforeRight + pastLeft) / _scale;
        return double.MaxNumber(left.Mean, double.MinNumber(mean, right.Mean));
    }

    private double WeightBefore(int next, double value)
    {
        Centroid left = _centroids[next - 1], right = _centroids[next];
        double start = CenterOf(next - 1) + ExactHalf(left), spread = CenterOf(next) - ExactHalf(right) - start;
        double rise = spread * ((value * _scale) - (left.Mean * _scale));
        return spread == 0 ? start : start + (rise / ((right.Mean * _scale) - (left.Mean * _scale)));
    }

    /// <summary>The share beyond a value that lies between an extreme and the outermost centroid.</summary>
    private double ShareOfTail(double value, double extreme, Centroid outermost)
    {
        double distance = (value * _scale) - (extreme * _scale), width = (outermost.Mean * _scale) - (extreme * _scale);
        return (distance == 0 ? 0.5 : 1 + (distance / width * ((outermost.Weight / 2.0) - 1))) / _total;
    }

    /// <summary>Finds by binary search the first centroid that meets a condition, or returns their number.</summary>
    private int FindFirst(Func<int, bool> isMet)
    {
        int low = 0, high = _centroids.Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (isMet(middle))
                high = middle;
            else
                low = middle + 1;
        }
        return low;
    }
}
