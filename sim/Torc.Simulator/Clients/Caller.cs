using Torc.Base;
using Torc.Core.Replication;
using Torc.Protocols.Resp;
using Torc.Simulator.Cluster;
using Torc.Simulator.Network;
using Torc.Simulator.Runs;
using Torc.Simulator.Time;

namespace Torc.Simulator.Clients;

/// <summary>The state that all <see cref="Caller"/>s of a run share.</summary>
internal sealed record CallerContext(
    EventQueue Queue, SimulatedNetwork Network, Func<IReadOnlyList<SimulatedMachine>> Machines,
    Action<string> ReportBadReply, Defect Defect = Defect.None);

/// <summary>
/// A simulated client connection with one call in progress at a time. A call sends a pipeline of commands, and passes
/// all their replies to a callback. The callback gets null if the connection is lost or the call times out.
/// </summary>
internal sealed class Caller
{
    private const long RetryMicros = 100_000;
    private readonly CallerContext _context;
    private readonly int _client;
    private readonly SeededRandom _random;
    private readonly ClientConnector _connector;
    private readonly List<RespValue> _replies = [];
    private Action<RespValue[]?>? _onReplies;
    private ScheduledEvent? _timeout;
    private int _expectedReplies;

    public Caller(CallerContext context, int client, SeededRandom random)
    {
        _context = context;
        _client = client;
        _random = random;
        _connector = new ClientConnector(context.Network, ClientContext.AddressOf(client)) { OnReply = OnReply, OnLost = () => End(null) };
    }

    /// <summary>The consistency level of the connection's reads and writes.</summary>
    public ConsistencyLevel Level { get; init; } = ConsistencyLevel.Quorum;

    public bool IsConnected => _connector.IsConnected;

    public bool IsBusy => _onReplies is not null;

    /// <summary>Tries random nodes until a connection succeeds.</summary>
    /// <param name="ready">Called when the connection is ready, or immediately if it is already open.</param>
    /// <param name="timeoutMicros">The timeout of the initial TORC.CONSISTENCY command.</param>
    public void Connect(long timeoutMicros, Action ready)
    {
        if (IsConnected)
        {
            ready();
            return;
        }
        IReadOnlyList<SimulatedMachine> machines = _context.Machines();
        ConnectTo(machines[_random.Below(machines.Count)], timeoutMicros, ready, () => After(RetryMicros, () => Connect(timeoutMicros, ready)));
    }

    /// <summary>Makes one attempt to connect to the given node.</summary>
    public void ConnectTo(SimulatedMachine machine, long timeoutMicros, Action ready, Action failed) =>
        _connector.Connect(ClusterContext.ClientAddress(machine.Id), connected =>
        {
            string level = Levels.NameOf(Level);
            if (connected)
                Call([["TORC.CONSISTENCY", "READ", level, "WRITE", level]], timeoutMicros, replies => (replies is null ? failed : ready)());
            else
                failed();
        });

    public void Call(IReadOnlyList<string[]> commands, long timeoutMicros, Action<RespValue[]?> onReplies)
    {
        Check.That(!IsBusy);
        _onReplies = onReplies;
        _expectedReplies = commands.Count;
        _timeout = After(timeoutMicros, Disconnect);
        using var bytes = new ByteWriter();
        foreach (string[] command in commands)
            RespRequests.Write(bytes, command);
        _connector.Send(bytes.Written);
    }

    /// <summary>Closes the connection, and fails the call in progress, if any.</summary>
    public void Disconnect()
    {
        _connector.Drop();
        End(null);
    }

    public ScheduledEvent After(long micros, Action action) => _context.Queue.After(micros, ClientContext.Label(_client), action);

    private void OnReply(RespValue reply)
    {
        if (!IsBusy)
        {
            _context.ReportBadReply($"client {_client} got an unsolicited reply: {reply}");
            return;
        }
        _replies.Add(reply);
        if (_replies.Count == _expectedReplies)
            End([.. _replies]);
    }

    private void End(RespValue[]? replies)
    {
        _timeout?.Cancel();
        _replies.Clear();
        Action<RespValue[]?>? onReplies = _onReplies;
        _onReplies = null;
        onReplies?.Invoke(replies);
    }
}
