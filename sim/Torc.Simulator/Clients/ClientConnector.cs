using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Simulator.Network;

namespace Torc.Simulator.Clients;

/// <summary>
/// Manages a client's single connection: sends commands, and parses the replies in order. The client must connect again
/// after the connection is lost.
/// </summary>
internal sealed class ClientConnector(SimulatedNetwork network, int address) : IConnectionHandler
{
    private readonly RespReplyReader _reader = new();
    private ConnectionEnd? _end;
    private int _attempt;

    public bool IsConnected => _end is { IsOpen: true };

    /// <summary>Called with the reply to the oldest unanswered command.</summary>
    public required Action<RespValue> OnReply { get; init; }

    public required Action OnLost { get; init; }

    public void Connect(int nodeAddress, Action<bool> connected)
    {
        Check.That(!IsConnected);
        int attempt = ++_attempt;
        network.Connect(address, nodeAddress, this, end =>
        {
            if (attempt != _attempt)
            {
                end?.Close();
                return;
            }
            _end = end;
            _reader.Reset();
            connected(IsConnected);
        });
    }

    public void Send(ReadOnlySpan<byte> bytes) => _end!.Send(bytes);

    /// <summary>Closes the connection without calling <see cref="OnLost"/>.</summary>
    public void Drop()
    {
        _attempt++;
        _end?.Close();
        _end = null;
    }

    public void Received(ConnectionEnd end, ReadOnlySpan<byte> bytes)
    {
        ReadOnlySpan<byte> rest = bytes;
        while (end == _end && !rest.IsEmpty)
        {
            ReplyOutcome outcome = _reader.Read(ref rest, out RespValue? reply, out RespError? error);
            if (outcome == ReplyOutcome.Error)
                throw new InvariantException($"a node sent a malformed reply: {error!.Message}");
            if (outcome == ReplyOutcome.Reply)
                OnReply(reply!);
        }
    }

    public void Closed(ConnectionEnd end)
    {
        if (end != _end)
            return;
        _end = null;
        OnLost();
    }
}
