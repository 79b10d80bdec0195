namespace Torc.Commands.TimeSeries.Samples;

/// <param name="Time">A nonnegative timestamp, by convention in Unix milliseconds.</param>
internal readonly record struct Sample(long Time, double Value)
{
    /// <summary>Returns the index of the first sample at or after a time, in a list that is sorted by time.</summary>
    public static int LowerBound(List<Sample> samples, long time)
    {
        int low = 0, high = samples.Count;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            (low, high) = samples[middle].Time < time ? (middle + 1, high) : (low, middle);
        }
        return low;
    }
}
