using Torc.Core.Rows;

namespace Torc.Commands.TimeSeries.Samples;

/// <summary>
/// Iterates once over the samples of a packed series. <see cref="SampleCursor"/> looks up each block by its index,
/// which would take quadratic time on a long series that is stored as one contiguous value.
/// </summary>
/// <param name="series">The stored value.</param>
/// <param name="from">Blocks that end before this time are skipped.</param>
internal ref struct SampleScan(ReadOnlySpan<byte> series, long from = 0)
{
    private readonly List<Sample> _samples = [];
    private ElementReader _blocks = new(RowKind.Series, series, 0);
    private int _index;

    public readonly Sample Current => _samples[_index];

    public bool MoveNext()
    {
        for (_index++; _index >= _samples.Count; _index = 0)
        {
            // The series is a list of blocks, whose last element is the metadata. An element's Name is its bytes.
            if (_blocks.Remaining <= 1)
                return false;
            _blocks.MoveNext();
            _samples.Clear();
            var block = new SampleBlock(_blocks.Name);
            Check.That(block.LastTime < from || block.TryRead(_samples));
        }
        return true;
    }
}
