namespace Torc.Commands.TimeSeries.Samples;

/// <summary>
/// Pooled buffers for the sample blocks that a <see cref="SeriesRow"/> has decoded. A block's rank is its index in the
/// series.
/// </summary>
internal sealed class DecodedBlocks
{
    /// <summary>Buffers that have grown beyond these capacities are not reused.</summary>
    private const int KeptSamplesMax = 4 * SampleBlock.SamplesMax, KeptRanksMax = 64;

    private List<Sample> _first = [];

    /// <summary>The samples of the modified blocks, by rank.</summary>
    public SortedList<int, List<Sample>> Changed { get; private set; } = [];

    /// <summary>The samples of the most recently read block.</summary>
    public List<Sample> Read { get; } = [];

    public int ReadRank { get; set; } = -1;

    public ByteWriter Packed { get; } = new();

    public List<Sample> Change(int rank, List<Sample> stored)
    {
        List<Sample> samples = Changed[rank] = Changed.Count == 0 ? _first : [];
        samples.AddRange(stored);
        return samples;
    }

    public void Empty(int rank) => Changed[rank] = [];

    public void Clear()
    {
        Changed = Changed.Capacity > KeptRanksMax ? [] : Changed;
        _first = _first.Capacity > KeptSamplesMax ? [] : _first;
        Changed.Clear();
        _first.Clear();
        ReadRank = -1;
    }
}
