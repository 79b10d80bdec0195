using System.Globalization;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;

namespace Torc.Simulator.Transactions;

/// <summary>A simulated client that sends transactions one after another, to any node.</summary>
internal sealed class TransactionClient
{
    private const double LeaveChance = 0.02;
    private const long RetryMicros = 50_000;
    private readonly CallerContext _context;
    private readonly TransactionWorkload _workload;
    private readonly History _history;
    private readonly int _index;
    private readonly SeededRandom _random;
    private readonly Func<int, bool> _isDropped;
    private readonly Caller _caller;
    private readonly Queue<string> _toRead = new();
    private int _planned;
    private bool _stopped;

    /// <param name="context">The environment shared by all simulated clients.</param>
    /// <param name="workload">The parameters of the generated transactions.</param>
    /// <param name="history">Records each transaction, using the name of its key group as the key.</param>
    /// <param name="index">This client's number.</param>
    /// <param name="random">This client's own random generator.</param>
    /// <param name="isDropped">
    /// Whether the transaction with a given number was removed while shrinking a failed run.
    /// </param>
    public TransactionClient(CallerContext context, TransactionWorkload workload, History history, int index, SeededRandom random, Func<int, bool> isDropped)
    {
        (_context, _workload, _history, _index, _random, _isDropped) = (context, workload, history, index, random, isDropped);
        _caller = new Caller(context, index, random.Fork("connections"));
    }

    /// <summary>Whether all groups passed to <see cref="Read"/> have been read.</summary>
    public bool IsDone { get; private set; } = true;

    public void Start() => Pause();

    /// <summary>Stops sending new transactions. Replies to pending transactions may still arrive.</summary>
    public void Stop() => _stopped = true;

    /// <summary>Reads the final state of the key groups after the run, retrying each read until it succeeds.</summary>
    public void Read(IReadOnlyList<string> groups)
    {
        foreach (string group in groups)
            _toRead.Enqueue(group);
        ReadNext();
    }

    private void ReadNext()
    {
        IsDone = _toRead.Count == 0;
        if (!IsDone)
        {
            _caller.Connect(TimeoutMicros, () => Run([TransactionPlan.Reading(_toRead.Peek())], transaction =>
            {
                if (transaction.Outcome == OperationOutcome.Done)
                    _toRead.Dequeue();
                else
                    _caller.Disconnect(); // the node may have left the cluster
                _caller.After(transaction.Outcome == OperationOutcome.Done ? 0 : RetryMicros, ReadNext);
            }));
        }
    }

    private long TimeoutMicros => _workload.TimeoutMs * Instant.MicrosPerMs;

    private void Pause()
    {
        if (_random.Chance(LeaveChance))
            _caller.Disconnect();
        _caller.After(1 + (long)_random.Exponential(_workload.PauseMeanMicros), () =>
        {
            if (!_stopped)
                _caller.Connect(TimeoutMicros, Begin);
        });
    }

    private void Begin()
    {
        int number = _planned++;
        if (_stopped)
            return;
        if (_isDropped(number))
        {
            Pause();
            return;
        }
        SeededRandom random = _random.Fork(number.ToString(CultureInfo.InvariantCulture));
        TransactionPlan[] plans = TransactionDraws.Next(random, _workload, _context.Queue.NowMicros, _history.NextId);
        TransactionPlan plan = plans[0];
        if (plan.Watched.Length == 0)
        {
            Run(plans, _ => Pause());
            return;
        }
        string[] keys = [.. plan.Watched.Select(name => TransactionPlan.Key(plan.Group, name))];
        _caller.Call([["WATCH", .. keys], .. keys.Select(static key => (string[])["GET", key])], TimeoutMicros, replies =>
        {
            if (replies is not null && !Array.Exists(replies, static reply => reply.IsError))
            {
                Run([plan.With([.. replies[1..].Select(TransactionReplies.TextOf)])], _ => Pause());
                return;
            }
            _caller.Disconnect(); // disconnecting clears the watched keys
            Pause();
        });
    }

    /// <summary>Sends one plan, or a pipeline of plans that have one request each.</summary>
    private void Run(TransactionPlan[] plans, Action<Operation> answered)
    {
        Operation? firstAttempt =
            _workload.MayRepeatWrites && plans is [{ IsBlindWrite: true } write] ? Record(write) : null;
        Operation[] operations = Array.ConvertAll(plans, Record);
        _caller.Call([.. plans.SelectMany(static plan => plan.ToRequests())], TimeoutMicros, replies =>
        {
            if (firstAttempt is not null)
                TransactionReplies.TryComplete(firstAttempt, plans[0].Form, replies?[0], _context.Queue.NowMicros);
            for (int index = 0; index < operations.Length; index++)
            {
                RespValue? reply = replies?[^(operations.Length - index)];
                if (!TransactionReplies.TryComplete(operations[index], plans[index].Form, reply, _context.Queue.NowMicros))
                    _context.ReportBadReply($"{operations[index]} was answered {reply}");
            }
            answered(operations[^1]);
        });
    }

    private Operation Record(TransactionPlan plan) => _history.Invoke(new Operation
    {
        Id = _history.NextId,
        Observer = _index,
        Key = plan.Group,
        Kind = OperationKind.Transaction,
        Value = plan.Commands,
        InvokedMicros = _context.Queue.NowMicros,
    });
}
