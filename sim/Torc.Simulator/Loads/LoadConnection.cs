using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Simulator.Clients;
using Torc.Simulator.Cluster;

namespace Torc.Simulator.Loads;

/// <summary>A pipelined connection to one machine, which reconnects automatically until it is closed.</summary>
internal sealed class LoadConnection
{
    private const long RetryMicros = 200_000;
    private readonly CallerContext _context;
    private readonly ClientConnector _connector;
    private readonly Queue<Action<RespValue?>> _pending = new();
    private readonly int _machine;
    private readonly string[][] _setup;
    private bool _isClosed;

    public LoadConnection(CallerContext context, int machine, IReadOnlyList<string[]>? setup = null)
    {
        _context = context;
        _machine = machine;
        // The requests stand for independent clients, so they must not wait for each other.
        _setup = [.. setup ?? [], ["TORC.CONSISTENCY", "PIPELINE-ORDER", "key"]];
        _connector = new ClientConnector(context.Network, ClientContext.AddressOf(machine)) { OnReply = reply => _pending.Dequeue()(reply), OnLost = OnLost };
        Connect();
    }

    public bool IsConnected => _connector.IsConnected;

    public bool IsIdle => _pending.Count == 0;

    /// <param name="command">The command name and its arguments.</param>
    /// <param name="onReply">Called with the reply, or with null if the connection is lost first.</param>
    public void Send(string[] command, Action<RespValue?> onReply)
    {
        _pending.Enqueue(onReply);
        using var bytes = new ByteWriter();
        RespRequests.Write(bytes, command);
        _connector.Send(bytes.Written);
    }

    public void Close()
    {
        _isClosed = true;
        _connector.Drop();
        OnLost();
    }

    private void Connect()
    {
        if (_isClosed)
            return;
        _connector.Connect(ClusterContext.ClientAddress(_machine), connected =>
        {
            if (connected)
                Array.ForEach(_setup, command => Send(command, static _ => { }));
            else
                OnLost();
        });
    }

    private void OnLost()
    {
        while (_pending.TryDequeue(out Action<RespValue?>? onReply))
            onReply(null);
        _context.Queue.After(RetryMicros, ClientContext.Label(_machine), Connect);
    }
}
