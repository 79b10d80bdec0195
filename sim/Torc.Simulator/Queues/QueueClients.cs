using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;

namespace Torc.Simulator.Queues;

/// <summary>
/// Clients on all nodes that compete for one <see cref="JobQueue"/>. The contention makes the cluster assign its keys a
/// home: a single shard that runs all transactions on them.
/// </summary>
internal sealed class QueueClients(QueueWorkload workload, CallerContext context, SeededRandom random) : PacedClients
{
    public const int Invariant = 24;

    private const int ProgressInvariant = 22, FirstClient = 2_700;
    private const long TimeoutMicros = 8_000_000;

    private readonly JobQueue _queue = new(workload);
    private readonly List<Violation> _violations = [];
    private RespValue? _final;
    private bool _isFilled, _isReading;

    public IEnumerable<string> Keys => _queue.Keys;

    /// <summary>The moves that were answered without an error.</summary>
    public int Moves { get; private set; }

    public bool IsRead => !_isFilled || _final is not null;

    public void Start()
    {
        if (workload.Clients == 0)
            return;
        Caller filler = NewCaller(workload.Clients);
        filler.After(workload.StartMicros, () => Repeat(filler, _queue.Fill, () => IsStopped, _ => StartMoves()));
    }

    /// <summary>Reads the final state, after the faults have been healed.</summary>
    public void Read()
    {
        _isReading = true;
        if (_isFilled)
            Repeat(NewCaller(workload.Clients + 1), _queue.ReadAll, static () => false, all => _final = all[^1]);
    }

    /// <param name="mayHaveLost">A fault may have destroyed acknowledged writes of the queue.</param>
    public IEnumerable<Violation> Check(bool mayHaveLost) => _violations.Concat(_final is null || mayHaveLost
        ? []
        : _queue.Check(_final).Select(static text => new Violation(Invariant, text)));

    private Caller NewCaller(int number) => new(context, FirstClient + number, random.Fork($"connections {number}"));

    private void StartMoves()
    {
        _isFilled = !IsStopped;
        for (int number = 0; number < workload.Clients; number++)
            Pause(new Client(number, NewCaller(number), random.Fork($"client {number}")));
    }

    protected override void Connect(Client client) => client.Caller.Connect(TimeoutMicros, () => Move(client));

    /// <summary>Pauses until the next multiple of the period, so that all clients send at the same time.</summary>
    protected override long NextPauseMicros(Client client) =>
        workload.PeriodMicros - (context.Queue.NowMicros % workload.PeriodMicros);

    /// <summary>A client that has lost its connection reconnects only when its next move is due.</summary>
    protected override void CallNext(Client client) => Connect(client);

    private void Move(Client client)
    {
        if (IsStopped)
            return;
        (string[][] commands, Action<RespValue[]> onReplies) = _queue.NextMove(client.Random);
        long sentMicros = context.Queue.NowMicros;
        client.Caller.Call(commands, TimeoutMicros, replies =>
        {
            long micros = context.Queue.NowMicros - sentMicros;
            // Ignore replies once the final read has begun, because that read may not include the call.
            if (replies is not null && !_isReading)
                onReplies(replies);
            if (HasSucceeded(replies))
                Moves++;
            else
                client.Caller.Disconnect(); // the node may no longer be a member
            if (workload.ReplyMicrosMax is { } limit && (micros > limit || !HasSucceeded(replies)))
                _violations.Add(new(ProgressInvariant, $"at {sentMicros} us: a move took {micros} us: {replies?[^1]}"));
            Pause(client);
        });
    }

    /// <summary>Sends commands until they succeed.</summary>
    private static void Repeat(Caller caller, string[][] commands, Func<bool> givesUp, Action<RespValue[]> onSuccess) =>
        caller.Connect(TimeoutMicros, () => caller.Call(commands, TimeoutMicros, replies =>
        {
            caller.Disconnect();
            if (HasSucceeded(replies))
                onSuccess(replies!);
            else if (!givesUp())
                caller.After(RetryMicros, () => Repeat(caller, commands, givesUp, onSuccess));
        }));

    private static bool HasSucceeded(RespValue[]? replies) => replies is not null
        && !Array.Exists(replies, static reply => reply.IsError || reply.Items.Any(static item => item.IsError));
}
