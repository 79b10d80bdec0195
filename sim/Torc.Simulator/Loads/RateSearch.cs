namespace Torc.Simulator.Loads;

/// <summary>Finds the highest request rate at which a cluster meets a bound.</summary>
internal static class RateSearch
{
    /// <summary>Narrows a range of rates whose low end meets the bound and whose high end misses it.</summary>
    public static (double Low, double High) Bisect(double low, double high, int steps, Func<double, bool> meetsBound)
    {
        for (int step = 0; step < steps; step++)
        {
            double rate = (low + high) / 2;
            (low, high) = meetsBound(rate) ? (rate, high) : (low, rate);
        }
        return (low, high);
    }
}
