namespace Torc.Storage.Eviction;

/// <summary>
/// The worth up to which records go. It rises with each byte that stays and falls with each that goes, so that it settles where a given share stays: the quantile, found
/// without sorting. That share bounds what is copied for each byte that is freed.
/// <para>
/// It moves slowly, so that a long stretch of valuable records is not thinned out while cheap ones lie behind it. Only while writers are about to wait does a surcharge rise
/// fast, and make the hand free its share of whatever it passes.
/// </para>
/// </summary>
internal sealed class Threshold
{
    /// <summary>A whole round of records that stay raises it by so much.</summary>
    private const int StepsPerRound = 2 * UseHistory.StepsPerHalfLife;

    /// <summary>So many ordinary records that stay raise the surcharge by one; and it reaches any worth within a part of a round, one in so many, however few records there are.</summary>
    private const int RecordsPerStep = 64, RoundOneIn = 2;

    private double _worth, _surcharge, _worthMax, _slowPerByte, _fastPerByte, _keptPerFreed;

    /// <summary>Writers are about to wait for memory.</summary>
    public bool IsPressed { get; set; }

    public void Set(int worthMax, double keptShare, long meanRecordBytes, long bytesMax)
    {
        _worthMax = worthMax;
        _worth = Math.Min(_worth, worthMax);
        _slowPerByte = StepsPerRound / (double)bytesMax;
        _fastPerByte = Math.Max(1.0 / (RecordsPerStep * meanRecordBytes), RoundOneIn * worthMax / (double)bytesMax);
        _keptPerFreed = keptShare / (1 - keptShare);
    }

    public bool Covers(int worth) => worth <= _worth + _surcharge;

    public void OnKept(long bytes)
    {
        _worth = Math.Min(_worthMax, _worth + (bytes * _slowPerByte));
        if (IsPressed)
            _surcharge = Math.Min(_worthMax - _worth, _surcharge + (bytes * _fastPerByte));
    }

    /// <summary>What the surcharge has freed says nothing against the threshold below it.</summary>
    public void OnFreed(long bytes, int worth)
    {
        if (worth <= _worth)
            _worth = Math.Max(0, _worth - (bytes * _slowPerByte * _keptPerFreed));
        else
            _worth = Math.Min(_worthMax, _worth + (bytes * _slowPerByte));
        _surcharge = Math.Max(0, _surcharge - (bytes * _fastPerByte * _keptPerFreed));
    }
}
