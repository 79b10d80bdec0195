namespace Torc.Core.Membership;

/// <summary>
/// The φ accrual failure detector (Hayashibara, Défago, Yared, Katayama, SRDS 2004). It models heartbeat intervals as
/// normally distributed, and rates a silence by φ = -log10 of the probability that the next heartbeat arrives even
/// later. A threshold of 8 gives one false positive in 10^8.
/// </summary>
/// <remarks>
/// The threshold is converted to a number of standard deviations once, so that checking a peer takes one comparison.
/// The deviation has a lower bound, because it approaches zero with regular heartbeats, and the slightest delay would
/// then count as a failure. The tail of the normal distribution uses the logistic approximation of Bowling, Khasawneh,
/// Kaewkuekool and Cho (2009).
/// </remarks>
internal sealed class PhiAccrual(int samplesMax)
{
    private const double DeviationsMax = 40;
    private readonly int[] _intervalsMs = new int[samplesMax];
    private int _count;
    private int _next;
    private long _sum;
    private long _squares;

    public void Add(long intervalMs)
    {
        Check.That(intervalMs is >= 0 and < int.MaxValue);
        if (_count == _intervalsMs.Length)
        {
            long oldest = _intervalsMs[_next];
            _sum -= oldest;
            _squares -= oldest * oldest;
        }
        else
        {
            _count++;
        }
        _intervalsMs[_next] = (int)intervalMs;
        _sum += intervalMs;
        _squares += intervalMs * intervalMs;
        _next = (_next + 1) % _intervalsMs.Length;
    }

    /// <summary>The silence, in milliseconds, at which φ reaches a limit.</summary>
    /// <param name="deviations">The limit, converted with <see cref="DeviationsOf"/>.</param>
    /// <param name="expectedMs">The mean interval to assume until there are samples.</param>
    /// <param name="deviationMsMin">The lower bound of the standard deviation.</param>
    public long SilenceMsMax(double deviations, long expectedMs, double deviationMsMin)
    {
        double mean = _count == 0 ? expectedMs : (double)_sum / _count;
        double variance = _count == 0 ? 0 : Math.Max(0, (double)_squares / _count - mean * mean);
        return (long)Math.Round(mean + deviations * Math.Max(Math.Sqrt(variance), deviationMsMin));
    }

    /// <summary>Returns φ for a silence that exceeds the mean by the given number of standard deviations.</summary>
    public static double Phi(double deviations)
    {
        double odds = Math.Exp(-deviations * (1.5976 + 0.070566 * deviations * deviations));
        return -Math.Log10(odds / (1 + odds));
    }

    /// <summary>The inverse of <see cref="Phi"/>.</summary>
    public static double DeviationsOf(double phi)
    {
        const int halvings = 60;
        double low = 0, high = DeviationsMax;
        for (int i = 0; i < halvings; i++)
        {
            double middle = (low + high) / 2;
            if (Phi(middle) < phi)
                low = middle;
            else
                high = middle;
        }
        return high;
    }
}
