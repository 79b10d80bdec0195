using Torc.Base;

namespace Torc.Simulator.Network;

/// <summary>Receives the events of one end of a simulated connection.</summary>
public interface IConnectionHandler
{
    /// <summary>
    /// Called with received bytes, in the order in which they were sent. As with TCP, message boundaries are not
    /// preserved.
    /// </summary>
    void Received(ConnectionEnd end, ReadOnlySpan<byte> bytes);

    /// <summary>
    /// Called when the other side closes the connection, or it breaks. Not called after a local
    /// <see cref="ConnectionEnd.Close"/>.
    /// </summary>
    void Closed(ConnectionEnd end);
}

/// <summary>
/// One end of a TCP-like connection: bytes arrive in order or not at all. The two ends learn of a break at different
/// times, so a connection can be half open, as real ones are.
/// </summary>
public sealed class ConnectionEnd
{
    private readonly SimulatedNetwork _network;

    internal ConnectionEnd(SimulatedNetwork network, long id, int host, int remoteHost)
    {
        _network = network;
        Id = id;
        Host = host;
        RemoteHost = remoteHost;
    }

    /// <summary>An ID that is unique in the run. The two ends of a connection have consecutive IDs.</summary>
    public long Id { get; }

    public int Host { get; }

    public int RemoteHost { get; }

    public bool IsOpen { get; internal set; } = true;

    internal ConnectionEnd Other { get; set; } = null!;

    internal IConnectionHandler? Handler { get; set; }

    /// <summary>The arrival time of the last chunk that this end sent. Later chunks must not arrive earlier.</summary>
    internal long LastArrivalMicros { get; set; }

    /// <summary>The chunks that are waiting for a cut link to heal. A null chunk marks the end of the stream.</summary>
    internal Queue<byte[]?> Held { get; } = [];

    /// <summary>Whether some sent bytes were lost, so that no later bytes may be delivered.</summary>
    internal bool HasGap { get; set; }

    /// <summary>Bytes that were sent and have neither arrived nor been lost.</summary>
    public long BytesInFlight { get; internal set; }

    public void Send(ReadOnlySpan<byte> bytes)
    {
        Check.That(IsOpen);
        if (!bytes.IsEmpty)
            _network.Send(this, bytes.ToArray());
    }

    /// <summary>Closes gracefully: the other side receives all sent data, and then the end of the stream.</summary>
    public void Close()
    {
        if (!IsOpen)
            return;
        IsOpen = false;
        _network.Send(this, null);
        _network.Forget(this);
    }

    /// <summary>
    /// Drops this end silently, as in a power loss. The other side notices when it writes, or after a timeout.
    /// </summary>
    public void Abandon()
    {
        if (!IsOpen)
            return;
        IsOpen = false;
        HasGap |= Held.Count > 0; // The held chunks are lost, so later chunks must not be delivered either.
        Held.Clear();
        _network.Abandoned(this);
    }
}
