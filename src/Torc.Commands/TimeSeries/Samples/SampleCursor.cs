namespace Torc.Commands.TimeSeries.Samples;

/// <summary>
/// Iterates over the samples in a time range, decoding only the blocks that it reaches. A rank is a block's index.
/// </summary>
internal ref struct SampleCursor
{
    private readonly SeriesRow _row;
    private readonly long _from, _to;
    private readonly int _step;
    private List<Sample> _samples;
    private int _rank, _next;

    public SampleCursor(SeriesRow row, long from, long to, bool isBackwards)
    {
        _row = row;
        (_from, _to, _step, _rank) = (from, to, isBackwards ? -1 : 1, row.RankOf(isBackwards ? to : from));
        _samples = row.SamplesOf(_rank);
        _next = !isBackwards ? Sample.LowerBound(_samples, from) : (to == long.MaxValue ? _samples.Count : Sample.LowerBound(_samples, to + 1)) - 1;
    }

    public Sample Current { get; private set; }

    public bool MoveNext()
    {
        while ((uint)_next >= (uint)_samples.Count)
        {
            if ((uint)(_rank + _step) >= (uint)_row.RankCount)
                return false;
            _samples = _row.SamplesOf(_rank += _step);
            _next = _step > 0 ? 0 : _samples.Count - 1;
        }
        Current = _samples[_next];
        _next += _step;
        return Current.Time >= _from && Current.Time <= _to;
    }
}
