namespace Torc.Platform.Sockets;

/// <summary>
/// The I/O backend of an event loop, which waits for sockets and transfers their data. All calls and callbacks run on
/// the loop's thread, and each request causes one callback.
/// </summary>
internal interface ISocketQueue : IDisposable
{
    /// <summary>Waits for I/O events, and dispatches them to their sockets.</summary>
    void Wait();

    /// <summary>Requests input, which is delivered to <see cref="LoopSocket.OnReceived"/>.</summary>
    void Receive(LoopSocket socket);

    /// <summary>
    /// Copies the bytes and queues a send, which calls <see cref="LoopWriter.OnSent"/> when it completes. Returns false
    /// if the caller must send the bytes itself.
    /// </summary>
    bool TrySend(LoopSocket socket, ReadOnlySpan<byte> bytes);

    /// <summary>Starts the sends from <see cref="TrySend"/> now, instead of at the next wait.</summary>
    void Submit();

    /// <summary>Calls <see cref="LoopWriter.OnWritable"/> when the socket becomes writable.</summary>
    void AwaitWritable(LoopSocket socket);

    /// <summary>Deregisters a socket that is about to be closed.</summary>
    void Deregister(LoopSocket socket);
}
