using System.Globalization;
using Torc.Base;
using Torc.Core.Replication;
using Torc.Protocols.Resp;
using Torc.Simulator.Checkers;
using Torc.Simulator.Cluster;
using Torc.Simulator.Runs;
using Torc.Simulator.Time;

namespace Torc.Simulator.Clients;

/// <summary>The state that all clients of a run share.</summary>
internal sealed record ClientContext(
    WorkloadOptions Options, EventQueue Queue, Network.SimulatedNetwork Network, History History,
        Func<IReadOnlyList<SimulatedMachine>> Machines, Action<string> ReportBadReply,
    Defect Defect)
{
    private const int AddressOffset = 1000;
    private const ulong ClientLabel = 2UL << 60;

    public static int AddressOf(int client) => AddressOffset + client;

    public static ulong Label(int client) => ClientLabel | (uint)client;
}

/// <summary>
/// A client that connects to a random node, and then repeatedly sends a pipeline, waits for all replies and pauses.
/// After a timeout or a lost connection, it records the unanswered operations as having an unknown outcome, and
/// reconnects to a random node.
/// </summary>
internal sealed class SimulatedClient
{
    private const long ReconnectMsMin = 10;
    private const long ReconnectMsMax = 400;
    private readonly ClientContext _context;
    private readonly int _index;
    private readonly SeededRandom _random;
    private readonly Func<int, bool> _isDropped;
    private readonly ClientConnector _connector;
    private readonly Queue<Operation> _unanswered = new();
    private readonly ConsistencyLevel _readLevel;
    private readonly ConsistencyLevel _writeLevel;
    private readonly bool _flushes;
    private ScheduledEvent? _timeout;
    private ScheduledEvent? _next;
    private int _planned;
    private int _pendingSetupReplies;
    private bool _stopped;

    /// <param name="context">The state that the run's clients share.</param>
    /// <param name="index">The client's number.</param>
    /// <param name="random">The client's own random number generator.</param>
    /// <param name="levels">The run's consistency levels. Some clients pick random levels instead.</param>
    /// <param name="isDropped">
    /// Returns whether the operation with a given number was dropped to shrink a failing run.
    /// </param>
    public SimulatedClient(
        ClientContext context, int index, SeededRandom random, (ConsistencyLevel Read, ConsistencyLevel Write) levels, Func<int, bool> isDropped)
    {
        _context = context;
        _index = index;
        _random = random;
        _isDropped = isDropped;
        (_readLevel, _writeLevel) = levels;
        if (random.Chance(context.Options.OtherLevelShare))
        {
            _readLevel = (ConsistencyLevel)random.Below(Levels.Count);
            _writeLevel = (ConsistencyLevel)random.Below(Levels.Count);
        }
        _flushes = random.Fork("flushes").Chance(context.Options.FlushingShare);
        _connector = new ClientConnector(context.Network, ClientContext.AddressOf(index)) { OnReply = OnReply, OnLost = OnLost };
    }

    public void Start() => Next(_random.Between(0, ReconnectMsMax * Instant.MicrosPerMs), Connect);

    /// <summary>Stops sending commands. Outstanding replies are still recorded.</summary>
    public void Stop() => _stopped = true;

    private void Connect()
    {
        if (_stopped)
            return;
        IReadOnlyList<SimulatedMachine> machines = _context.Machines();
        _connector.Connect(ClusterContext.ClientAddress(machines[_random.Below(machines.Count)].Id), connected =>
        {
            if (!connected)
            {
                ConnectLater();
                return;
            }
            using var bytes = new ByteWriter();
            _pendingSetupReplies = RespRequests.WriteGreeting(
                bytes, _flushes ? Operation.FlushedKeyspace : 0, ReadLevelSent, _writeLevel,
                // Use both pipeline orders, because they exercise different code paths.
                order: _index % 2 == 0 ? "key" : "bulk");
            _connector.Send(bytes.Written);
            StartTimeout();
        });
    }

    private ConsistencyLevel ReadLevelSent => _context.Defect == Defect.WeakReads ? ConsistencyLevel.One : _readLevel;

    private void SendBatch()
    {
        if (_stopped || !_connector.IsConnected)
            return;
        using var bytes = new ByteWriter();
        int count = 1 + _random.Below(_context.Options.PipelineMax);
        for (int sent = 0; sent < count; sent++)
        {
            int number = _planned++;
            if (_isDropped(number))
                continue;
            Operation operation = Invoke(number);
            _unanswered.Enqueue(operation);
            RespRequests.Write(bytes, operation);
        }
        if (_unanswered.Count == 0)
        {
            Pause();
            return;
        }
        _connector.Send(bytes.Written);
        StartTimeout();
    }

    private Operation Invoke(int number)
    {
        SeededRandom random = _random.Fork(number.ToString(CultureInfo.InvariantCulture));
        long now = _context.Queue.NowMicros;
        if ((_flushes ? OperationPlan.DrawInFlushed(random, _context.Options) : OperationPlan.Draw(random, _context.Options)) is not { } plan)
            return _context.History.Invoke(Flush(now));
        bool mayExpire = plan.Kind is OperationKind.Write or OperationKind.WriteIfAbsent or OperationKind.Expire;
        var operation = new Operation
        {
            Id = _context.History.NextId,
            Observer = _index,
            Key = plan.Key(_context.Options.KeyEpochAt(now)),
            Kind = plan.Kind,
            Level = plan.Kind == OperationKind.Read ? _readLevel : _writeLevel,
            InvokedMicros = now,
            ExpiryMs = mayExpire && plan.LifetimeMs != 0 ? _context.History.WallMsAt(now) + plan.LifetimeMs : 0,
        };
        if (operation.WritesValue || operation.Kind == OperationKind.ChangeElement)
            operation.Value = plan.Value(operation.Id);
        return _context.History.Invoke(operation);
    }

    private Operation Flush(long now) => new()
    {
        Id = _context.History.NextId,
        Observer = _index,
        Key = Operation.EveryKey,
        IsFlush = true,
        Kind = OperationKind.Delete,
        Level = _writeLevel,
        InvokedMicros = now,
    };

    private void OnReply(RespValue reply)
    {
        if (_pendingSetupReplies > 0)
        {
            _pendingSetupReplies--;
            if (reply.Text != "OK")
                _context.ReportBadReply($"a greeting was answered {reply}");
            if (_pendingSetupReplies > 0)
                return;
        }
        else if (!_unanswered.TryDequeue(out Operation? operation))
        {
            _context.ReportBadReply($"client {_index} got an unsolicited reply: {reply}");
        }
        else if (!ReplyReading.TryComplete(operation, reply, _context.Queue.NowMicros))
        {
            _context.ReportBadReply($"{operation} was answered {reply}");
            History.Complete(operation, OperationOutcome.Unknown, _context.Queue.NowMicros);
        }
        if (_unanswered.Count > 0)
            return;
        _timeout?.Cancel();
        Pause();
    }

    private void OnLost()
    {
        _timeout?.Cancel();
        _pendingSetupReplies = 0;
        foreach (Operation operation in _unanswered)
            History.Complete(operation, OperationOutcome.Unknown, _context.Queue.NowMicros);
        _unanswered.Clear();
        ConnectLater();
    }

    private void StartTimeout()
    {
        _timeout?.Cancel();
        _timeout = Later(_context.Options.TimeoutMs * Instant.MicrosPerMs, () =>
        {
            _connector.Drop();
            OnLost();
        });
    }

    private void Pause()
    {
        long micros = (long)_random.Exponential(_context.Options.PauseMeanMicros);
        if (_random.Chance(SwitchNodeChance))
        {
            _connector.Drop();
            Next(micros, Connect);
        }
        else
        {
            Next(micros, SendBatch);
        }
    }

    private const double SwitchNodeChance = 0.01;

    private void ConnectLater() => Next(_random.Between(ReconnectMsMin, ReconnectMsMax) * Instant.MicrosPerMs, Connect);

    /// <summary>
    /// Schedules the client's next action and cancels the previous one, so that a reconnect replaces a batch that was
    /// scheduled for the lost connection.
    /// </summary>
    private void Next(long micros, Action action)
    {
        _next?.Cancel();
        _next = Later(micros, action);
    }

    private ScheduledEvent Later(long micros, Action action) => _context.Queue.After(micros, ClientContext.Label(_index), action);
}
