using Torc.Node;
using Torc.Node.Clients.Monitoring;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Protocols.Resp;

namespace Torc.Commands.Scripts;

/// <summary>
/// EVAL, EVALSHA and FCALL. A script is a transaction, so other clients see all of its writes or none. If it uses an
/// undeclared key whose row is not available, that key is added to the transaction and the script runs again. A script
/// that runs within one turn of a shard (under the shard's lock) cannot yield. Otherwise, a long script yields between
/// time slices.
/// </summary>
internal sealed class ScriptPlan : CommandPlan, ITransactionBody
{
    private PlanContext _context = null!;
    private ScriptCall? _script;
    private Transaction? _transaction;
    private ScriptRun? _run;
    private TransactionExecutor _commands = null!;
    private ExternalCommands? _external; // runs commands such as KEYS outside the transaction
    private HoldRenewal? _renewal; // extends the holds (expiring locks) on the script's keys
    private long _cpuNanos; // CPU time used by the current run
    private int _yieldPart = -1; // the number of the request whose reply resumes the script, or -1
    private ScriptLoader? _loader;
    private long _startedMicros;
    private int? _seed; // the random seed, which stays the same when the script runs again
    private RunningScript? _running;
    private ScriptTrace? _trace; // slow log entries of the current run
    private int _commandCount; // commands called by the last finished run

    private ScriptCache Cache => _context.Session.Node.Scripts;

    /// <summary>Another node can run the script from its command alone.</summary>
    bool ITransactionBody.CanRunOnOtherNode => true;

    string ITransactionBody.Description => "the script";

    public override void Start(PlanContext context)
    {
        _context = context;
        if (_transaction is not null)
        {
            _transaction.Begin();
            return;
        }
        if (!ScriptLoader.PinOrNeedsLookup(context, context.Call))
        {
            Begin();
            return;
        }
        // The pipeline has already arrived, so this read of the libraries is recent enough for its functions too.
        IEnumerable<Request> later = context.Session.PipelinedPlans.Select(static plan => plan.Call);
        _loader = new ScriptLoader(context, [context.Call, .. later.Where(ScriptLoader.LacksLibraries)]);
    }

    /// <summary>
    /// Creates the transaction before the plan starts, if the script is known. A function is known only once its
    /// library has been read, because that may have changed on another node.
    /// </summary>
    internal override Transaction? Prepare(PlanContext context)
    {
        _context = context;
        if (_transaction is null && !ScriptLoader.LacksLibraries(context.Call) && FindScript() is null)
            context.Reply.Clear();
        return _transaction;
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (_loader is { IsWaiting: true })
        {
            OnLoaderReply(_loader, part, reply);
        }
        else if (part == _yieldPart)
        {
            _yieldPart = -1;
            OnResumed();
        }
        else if (_renewal is { IsInProgress: true })
        {
            _renewal.OnReply(part, reply);
            if (!_renewal.IsInProgress)
                OnRenewed(_renewal);
        }
        else if (_external is { IsWaiting: true })
        {
            _external.OnReply(part, reply);
            if (!_external.IsWaiting)
                _transaction!.Continue(Handle(ScriptWait.Command));
        }
        else if (_external is null || part >= _external.EndPart)
        {
            _transaction?.OnReply(part, reply);
        }
    }

    public override void OnClosed(PlanContext context)
    {
        _transaction?.Close();
        _external?.Close();
        if (!context.IsInUseByShard)
            EndRun();
    }

    TransactionOutcome ITransactionBody.Run(Transaction transaction)
    {
        EndRun();
        _external?.Rewind();
        _startedMicros = _context.Session.Now.MonotonicMicros;
        _cpuNanos = 0;
        _context.Reply.Clear();
        _commands = new TransactionExecutor(transaction);
        _trace = ScriptTrace.CreateIfEnabled(_context.Session);
        _seed ??= _context.NewSeed();
        _run = new ScriptRun(_context.Session, _context.Call, _script!, _seed.Value) { Trace = _trace };
        TransactionOutcome outcome = Handle(_run.Start(_commands, _context.Reply));
        if (transaction.IsRunningOnShard)
            EndRun(); // release the interpreter, so that the shard's next script can reuse it
        return outcome;
    }

    void ITransactionBody.OnValidated(Transaction transaction) => transaction.Continue(Handle(ScriptWait.Command));

    void ITransactionBody.OnDone(Transaction transaction)
    {
        foreach ((Request message, _) in transaction.Messages)
            _context.SendToBroker(message);
        Finish();
    }

    void ITransactionBody.OnFailed(Transaction transaction, ReadOnlySpan<byte> error)
    {
        _context.Reply.Clear();
        if (ErrorKinds.CodeOf(error) == "ERR" && ExceededRoundLimit(transaction.Rows) is { } rounds)
        {
            _context.Reply.Error(
                $"ERR the script has more than {rounds} commands that each depend on the previous reply, on a value "
                + $"that is too large to fetch (a single node allows {ScriptRun.CallsInTurn} commands if their pages "
                + "are in memory); split the script, or read several elements with one command such as HMGET");
        }
        else
        {
            _context.Reply.Error(error);
        }
        Finish();
    }

    /// <summary>
    /// Commands on a large row are evaluated on the node that coordinates it, in a limited number of round trips.
    /// Returns that limit if a row has reached it and is too large to fetch instead, and otherwise null.
    /// </summary>
    private static int? ExceededRoundLimit(TransactionRows rows)
    {
        for (int index = 0; index < rows.Count; index++)
        {
            if (rows[index].Remote is { IsOutOfRounds: true } remote)
                return remote.RoundsAllowed;
        }
        return null;
    }

    private void OnLoaderReply(ScriptLoader loader, int part, ReadOnlySpan<byte> reply)
    {
        if (!loader.TryAccept(part, reply))
        {
            _context.Reply.Write(reply);
            Finish();
        }
        else if (!loader.IsWaiting)
        {
            Begin();
        }
    }

    /// <summary>Creates the transaction, or writes the error and returns null.</summary>
    private Transaction? FindScript() =>
        _transaction = ScriptCall.TryFind(_context.Session, _context.Call, _context.Reply, out _script)
            ? new Transaction(_context, this) { UsesCommandKeys = true }
            : null;

    private void Begin()
    {
        if (FindScript() is { } transaction)
            transaction.Begin();
        else
            Finish();
    }

    private TransactionOutcome Handle(ScriptWait wait)
    {
        while (wait == ScriptWait.Command && !_transaction!.IsRunningOnShard
            && (_external ??= new ExternalCommands(_context)).TryRun(_run!.Request, _transaction, out ExternalReply answer))
            wait = _run.Resume(_commands, answer, _context.Reply);
        switch (wait)
        {
            case ScriptWait.None:
                return _commands.NeedsSession ? TransactionOutcome.Suspended : TransactionOutcome.Done;
            case ScriptWait.Yield when _transaction!.IsRunningOnShard:
                return TransactionOutcome.Suspended;
            case ScriptWait.Yield:
                if (_running is null)
                    Cache.Running.Add(_running = new(ScriptCall.IsFunctionCommand(_context.Call.Spec), _startedMicros));
                // Yield by issuing a request that has no effect. Its reply resumes the script.
                _yieldPart = _context.Issue(HoldCommands.NewRequest(_context, HoldCommands.Release, _context.Call.Keyspace, default, holdId: 0));
                return TransactionOutcome.Suspended;
            default:
                return TransactionOutcome.Suspended;
        }
    }

    private void OnResumed()
    {
        _renewal ??= new HoldRenewal(_context);
        MarkIfBusy(_running!);
        if (_running!.KilledBy is { } command)
        {
            _run!.Stop($"Script killed by user with {command}.", _context.Reply);
            _transaction!.Discard();
        }
        else if (_cpuNanos > _run!.Limits.CpuMsMax * 1_000_000)
        {
            _run.StopAtLimit(_commands, _run.Limits.StepsError, _context.Reply);
            _transaction!.Continue(TransactionOutcome.Done);
        }
        else if (!_renewal.TryBegin(_transaction!.Rows))
        {
            _transaction.Continue(Handle(RunSlice()));
        }
    }

    private void MarkIfBusy(RunningScript running)
    {
        TorcNode node = _context.Session.Node;
        int thresholdMs = node.Options.Commands.BusyThresholdMs;
        long elapsedMs = (_context.Session.Now.MonotonicMicros - _startedMicros) / Instant.MicrosPerMs;
        if (thresholdMs > 0 && elapsedMs >= thresholdMs && running.BusyCommand is null)
            Cache.Running.MarkBusy(node, running, CommandLog.TruncateArguments(_context.Call));
    }

    /// <summary>
    /// Runs a time slice and measures its CPU time. The first slice does not run here, so short scripts never read the
    /// clock.
    /// </summary>
    private ScriptWait RunSlice()
    {
        INodeHost host = _context.Session.Host;
        long before = host.ThreadCpuNanos;
        ScriptWait wait = _run!.Continue(_commands, _context.Reply);
        _cpuNanos += host.ThreadCpuNanos - before;
        return wait;
    }

    private void OnRenewed(HoldRenewal renewal)
    {
        if (renewal.IsLost && _running!.KilledBy is null)
            _transaction!.RunAgain();
        else
            OnResumed();
    }

    private void EndRun()
    {
        _commandCount = _run?.CommandCount ?? _commandCount;
        _run?.Dispose();
        _run = null;
        if (_running is not null)
            Cache.Running.Remove(_context.Session.Node, _running);
        _running = null;
    }

    private void Finish()
    {
        EndRun();
        _context.Session.ScriptCommandsRun += _commandCount;
        _trace?.Log();
        _context.Finish();
    }
}
