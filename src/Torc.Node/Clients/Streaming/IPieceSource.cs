namespace Torc.Node.Clients.Streaming;

/// <summary>A long sequence of bytes that a <see cref="LongCommand"/> reads piece by piece.</summary>
internal interface IPieceSource
{
    bool IsAtEnd { get; }

    /// <summary>Appends the next piece, which may be empty. The caller yields the result.</summary>
    PlanStep Read(ByteWriter to);

    /// <summary>Goes back to the start. The same bytes follow again.</summary>
    void Restart();
}
