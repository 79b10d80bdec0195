namespace Torc.Server.Platform.Sockets;

/// <summary>
/// What a loop's sockets are served by: it moves their bytes and waits for them. Everything happens on the loop's thread, once for each time
/// that it is asked for.
/// </summary>
internal interface ISocketQueue : IDisposable
{
    /// <summary>Waits until something happened, and hands it to the sockets.</summary>
    void Wait();

    /// <summary>Asks for input; <see cref="LoopSocket.OnReceived"/> is called with it.</summary>
    void Receive(LoopSocket socket);

    /// <summary>
    /// Takes over what is to be sent, and calls <see cref="LoopWriter.OnSent"/> when the network has all of it. False: the sender has to do it itself.
    /// </summary>
    bool TrySend(LoopSocket socket, ReadOnlySpan<byte> bytes);

    /// <summary>Starts the sends from <see cref="TrySend"/> now, instead of at the next wait.</summary>
    void Submit();

    /// <summary>Calls <see cref="LoopWriter.OnWritable"/> when the network takes more.</summary>
    void AwaitWritable(LoopSocket socket);

    /// <summary>The socket is about to be closed.</summary>
    void Forget(LoopSocket socket);
}
