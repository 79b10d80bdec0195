using Torc.Node.Clients.Streaming;

namespace Torc.Commands.Streaming;

/// <summary>Returns bytes that are in memory, in pieces of a fixed size.</summary>
internal sealed class MemoryPieces(ReadOnlyMemory<byte> bytes, int pieceBytes) : IPieceSource
{
    private int _read;

    public bool IsAtEnd => _read == bytes.Length;

    public PlanStep Read(ByteWriter to)
    {
        int length = Math.Min(pieceBytes, bytes.Length - _read);
        to.Write(bytes.Span.Slice(_read, length));
        _read += length;
        return default;
    }

    public void Restart() => _read = 0;
}
