namespace Torc.Platform.Metrics;

/// <summary>
/// Computes the rates of several counters from their last two samples. One thread must take the samples at regular
/// intervals, and any thread may read the rates.
/// </summary>
internal sealed class RateMeter(int counters)
{
    private const double MicrosPerSecond = 1_000_000;
    private readonly long[] _last = new long[counters];
    private double[] _rates = new double[counters];
    private long _lastMicros;

    /// <summary>A counter's increase per second.</summary>
    internal double this[int counter] => Volatile.Read(ref _rates)[counter];

    internal void Sample(long nowMicros, params ReadOnlySpan<long> values)
    {
        double seconds = (nowMicros - _lastMicros) / MicrosPerSecond;
        if (_lastMicros > 0 && seconds > 0)
        {
            double[] rates = new double[_last.Length];
            for (int counter = 0; counter < rates.Length; counter++)
                rates[counter] = Math.Max(values[counter] - _last[counter], 0) / seconds;
            Volatile.Write(ref _rates, rates);
        }
        values.CopyTo(_last);
        _lastMicros = nowMicros;
    }
}
