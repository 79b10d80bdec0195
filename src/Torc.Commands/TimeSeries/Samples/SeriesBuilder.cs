using System.Runtime.InteropServices;
using Torc.Core.Rows;

namespace Torc.Commands.TimeSeries.Samples;

/// <summary>Packs samples that arrive in time order into the stored form of a series.</summary>
internal sealed class SeriesBuilder : IDisposable
{
    private readonly List<Sample> _samples = [];
    private readonly ByteWriter _blocks = new(), _block = new();
    private int _blockCount;

    /// <summary>False if the sample is out of order. Of two samples with the same time, the later wins.</summary>
    public bool TryAppend(Sample sample)
    {
        if (sample.Time < (_samples.Count == 0 ? 0 : _samples[^1].Time))
            return false;
        if (_samples.Count > 0 && sample.Time == _samples[^1].Time)
            _samples.RemoveAt(_samples.Count - 1);
        if (_samples.Count == SampleBlock.SamplesTarget)
            EndBlock();
        _samples.Add(sample);
        return true;
    }

    public void Finish(SeriesHead head, ByteWriter value)
    {
        if (_samples.Count > 0)
            EndBlock();
        ElementWriter.WriteHeader(value, _blockCount + 1);
        value.Write(_blocks.Written);
        ElementWriter.WriteBytes(value, (head with { ClosedSamples = 0 }).Encode());
    }

    public void Dispose()
    {
        _blocks.Dispose();
        _block.Dispose();
    }

    private void EndBlock()
    {
        SampleBlock.Write(CollectionsMarshal.AsSpan(_samples), _block);
        ElementWriter.WriteBytes(_blocks, _block.Written);
        _blockCount++;
        _block.Clear();
        _samples.Clear();
    }
}
