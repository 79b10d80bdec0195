using Torc.Node.Clients.Streaming;

namespace Torc.Commands.Streaming;

/// <summary>
/// Keeps the pieces of a source that is read twice, so that they are not fetched and computed again. A source that
/// exceeds the memory of a command starts over instead.
/// </summary>
internal sealed class CachedPieces(PlanSteps steps, IPieceSource source) : IPieceSource
{
    private List<byte[]>? _pieces = []; // null once they have exceeded the limit
    private long _bytes;
    private int _read;

    public bool IsAtEnd => source.IsAtEnd && (_pieces is null || _read == _pieces.Count);

    public PlanStep Read(ByteWriter to) => PlanStep.Run(ReadAndKeep(to));

    public void Restart()
    {
        _read = 0;
        if (_pieces is null)
            source.Restart();
    }

    private IEnumerable<PlanStep> ReadAndKeep(ByteWriter to)
    {
        if (_read < _pieces?.Count)
        {
            to.Write(_pieces![_read++]);
            yield break;
        }
        int start = to.Length;
        yield return source.Read(to);
        _read++;
        _bytes += to.Length - start;
        if (_bytes > steps.MemoryBytes)
            _pieces = null;
        _pieces?.Add(to.Written[start..].ToArray());
    }
}
