using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Clients.Streaming;

namespace Torc.Commands.Streaming;

/// <summary>Writes what takes the place of an element, which may be nothing.</summary>
internal delegate void ElementMap(ByteWriter to, scoped in ElementReader element);

/// <summary>Converts each packed element of a source whose pieces have only whole elements.</summary>
internal sealed class MappedPieces(IPieceSource elements, RowKind kind, ElementMap map) : IPieceSource
{
    private readonly ByteWriter _piece = new(0);

    public bool IsAtEnd => elements.IsAtEnd;

    public PlanStep Read(ByteWriter to) => PlanStep.Run(ReadAndMap(to));

    public void Restart() => elements.Restart();

    private IEnumerable<PlanStep> ReadAndMap(ByteWriter to)
    {
        _piece.Clear();
        yield return elements.Read(_piece);
        ReadOnlySpan<byte> packed = _piece.Written;
        while (PackedElements.TryTake(kind, ref packed, out ElementReader element))
            map(to, element);
    }
}
