namespace Torc.Commands.TimeSeries.Samples;

/// <summary>
/// Pooled buffers for the sample blocks that a <see cref="SeriesRow"/> has decoded. A block's rank is its index in the
/// series.
/// </summary>
internal sealed class DecodedBlocks
{
    /// <summary>Buffers that have grown beyond these capacities are not reused.</summary>
    private const int KeptSamplesMax = 4 * SampleBlock.SamplesMax, KeptRanksMax = 64;

    private List<Sample> _reusedSamples = [];

    /// <summary>The samples of the modified blocks, by rank.</summary>
    public SortedList<int, List<Sample>> Changed { get; private set; } = [];

    /// <summary>The samples of the most recently read block.</summary>
    public List<Sample> LastRead { get; } = [];

    public int LastReadRank { get; set; } = -1;

    public ByteWriter EncodeBuffer { get; } = new();

    public List<Sample> BeginEdit(int rank, List<Sample> stored)
    {
        List<Sample> samples = Changed[rank] = Changed.Count == 0 ? _reusedSamples : [];
        samples.AddRange(stored);
        return samples;
    }

    public void MarkEmpty(int rank) => Changed[rank] = [];

    public void Clear()
    {
        Changed = Changed.Capacity > KeptRanksMax ? [] : Changed;
        _reusedSamples = _reusedSamples.Capacity > KeptSamplesMax ? [] : _reusedSamples;
        Changed.Clear();
        _reusedSamples.Clear();
        LastReadRank = -1;
    }
}
