using Torc.Node.Clients.Homes;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.PubSub;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Runs the commands that MULTI has queued as one <see cref="Transaction"/>. Database-wide commands at the end of the
/// queue run after the commit, so that no locks are held for them. A database-wide change such as FLUSHDB cannot be
/// part of a transaction, so it splits the queue and runs between two transactions. If any of these steps fails, the
/// rest of the queue does not run. The watched keys are checked by each transaction, until EXEC has made its first
/// write. An error fails only its command, as in Redis, unless it is one of the <see cref="LimitErrors"/>.
/// </summary>
internal sealed class ExecPlan : CommandPlan, ITransactionBody
{
    private const string NotRunError =
        "ERR this command did not run, because an earlier part of the transaction failed; check the earlier replies";

    private const string WatchError =
        "ERR this command did not run, because a watched key changed after an earlier part of the transaction had "
        + "taken effect; start again with WATCH";

    private enum Phase
    {
        /// <summary>Between two transactions or commands.</summary>
        Idle,

        /// <summary>A database-wide command runs outside any transaction.</summary>
        Alone,

        /// <summary>The scripts and functions that the next transaction calls are being read.</summary>
        LoadingScripts,

        InTransaction,
    }

    private MultiQueue _queued = null!;
    private List<WatchedKey> _watched = [];
    private WatchRetries? _retries; // null without WATCH
    private PlanContext _context = null!;
    private Phase _phase;
    private Transaction? _current;
    private TransactionExecutor _executor = null!;
    private ExternalCommands? _external; // runs commands such as KEYS, which need more than the transaction's keys
    private ISuspendedScript? _script;
    private IScriptLoader? _loader; // loads the current transaction's scripts, if necessary
    private Dictionary<int, byte[]>? _preparedReplies; // the replies to SELECT, by position in the queue
    private Dictionary<int, int>? _published; // maps each pending PUBLISH request to its offset in the reply
    // The replies to PUBLISH by offset in EXEC's reply. Several may have the same offset.
    private SortedDictionary<(int At, int Part), byte[]>? _publishReplies;
    private int _next, _end; // the current transaction's range of the queue
    private int _position; // the command in that range that is being prepared or run
    private int _start; // the offset at which the current transaction's replies begin
    private int _checkedEnd; // the offset up to which those replies are known not to be errors
    private int _seed; // the random seed for scripts, which is the same in every retry
    private byte _keyspace; // the database selected by the commands that are prepared so far
    private byte _firstKeyspace; // restored if EXEC aborts
    private int _watchCheckedAt = -1; // the position in the queue at which the watched keys were last unchanged
    private bool _hasSideEffects; // a message was published or an administrative command ran, so EXEC cannot abort
    private bool _isAborted;

    private ExternalCommands External => _external ??= new ExternalCommands(_context);

    bool ITransactionBody.CanRunOnOtherNode =>
        _watched.Count == 0 && _next == 0 && _end == _queued.Commands.Count && _queued.Commands.All(IsPortable);

    IReadOnlyList<Request> ITransactionBody.QueuedCommands => _queued.Commands;

    int ITransactionBody.ReplyStart => _start;

    bool ITransactionBody.IsAborted => _isAborted;

    string ITransactionBody.Description => _next == 0 ? "the transaction" : "this part of the transaction";

    public override void Start(PlanContext context)
    {
        _context = context;
        Session session = context.Session;
        if (session.MultiQueue is not { } transaction)
        {
            Fail("ERR EXEC without MULTI"u8);
            return;
        }
        _queued = transaction;
        _seed = context.NewSeed();
        _firstKeyspace = session.Keyspace;
        session.MultiQueue = null;
        bool hasWatchFailed = session.Watched.HasFailed;
        _watched = session.Watched.Take(_watched);
        _retries = _watched.Count > 0 ? session.Watched.Retries : null;
        _retries?.OnExecStarted(session);
        if (transaction.IsFailed)
        {
            Fail("EXECABORT Transaction discarded because of previous errors."u8);
            return;
        }
        if (hasWatchFailed)
        {
            Fail("EXECABORT Transaction discarded because an earlier WATCH failed; start again with WATCH"u8);
            return;
        }
        if (RequestCommand.IdentifyExec(context.Call, transaction) is { } problem)
        {
            context.Reply.Error($"EXECABORT Transaction discarded because {problem}");
            Finish();
            return;
        }
        context.Reply.ArrayHeader(transaction.Commands.Count);
        Advance();
    }

    /// <summary>Handles the reply to a request that this plan has issued. The part is that request's number.</summary>
    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (_published?.Remove(part, out int at) == true)
        {
            if (at >= 0)
                (_publishReplies ??= [])[(at, part)] = reply.ToArray();
            Advance();
            return;
        }
        if (_phase == Phase.LoadingScripts)
        {
            OnLoaderReply(part, reply);
        }
        else if (_external is { IsWaiting: true })
        {
            _external.OnReply(part, reply);
            if (!_external.IsWaiting)
                OnExternalDone();
        }
        else if (_external is null || part >= _external.EndPart)
        {
            _current?.OnReply(part, reply);
        }
    }

    public override void OnClosed(PlanContext context)
    {
        _current?.Close();
        _external?.Close();
        _watched.ForEach(static key => key.Release()); // a shard may still be reading the list
        if (!context.IsInUseByShard)
            EndScript();
    }

    TransactionOutcome ITransactionBody.Run(Transaction transaction)
    {
        EndScript(); // the previous run may have been suspended in a script
        _isAborted = false;
        foreach (WatchedKey watched in _watched)
            _isAborted |= watched.HasChangedIn(transaction.Find(watched.Keyspace, watched.Key));
        if (_isAborted && !transaction.IsMissingRows)
            return TransactionOutcome.Done;
        _context.Reply.Truncate(_start);
        _checkedEnd = _start;
        _executor = new TransactionExecutor(transaction);
        _external?.Rewind();
        return RunFrom(_next);
    }

    void ITransactionBody.OnValidated(Transaction transaction) => OnExternalDone();

    void ITransactionBody.OnDone(Transaction transaction)
    {
        EndScript(); // an earlier run may have been suspended in a script
        _isAborted &= transaction.RetryCheck is not { HasAnswered: true };
        if (_isAborted)
        {
            Abort();
            return;
        }
        _watchCheckedAt = _end;
        _hasSideEffects |= transaction.Messages.Count > 0;
        if (_watched.Count > 0 && (_end == _queued.Commands.Count || MayHaveWritten()))
            Unwatch();
        foreach ((Request message, int at) in transaction.Messages)
            (_published ??= []).Add(_context.SendToBroker(message), at);
        EndTransaction();
    }

    void ITransactionBody.OnFailed(Transaction transaction, ReadOnlySpan<byte> error) => FailTransaction(error);

    private void FailTransaction(ReadOnlySpan<byte> error)
    {
        if (_next == 0)
        {
            Fail(error);
            return;
        }
        _context.Reply.Truncate(_start);
        _end = Math.Max(_end, _next + 1); // a failed check of the watched keys is reported by the next command
        for (int i = _next; i < _end; i++)
        {
            if (!TryWritePreparedReply(i))
                _context.Reply.Error(error);
        }
        SkipFrom(_end, NotRunError);
        EndTransaction();
    }

    /// <summary>Whether another node could run the command, without this client's connection.</summary>
    private bool IsPortable(Request request) =>
        GuestRunner.MayRun(request) && !request.Spec.Has(CommandTraits.SkippedAfterError)
        && _context.Session.Login.MayRun(request);

    /// <summary>Ends EXEC because a watched key has changed.</summary>
    private void Abort()
    {
        if (_hasSideEffects)
        {
            _context.Reply.Truncate(_start);
            SkipFrom(_next, WatchError);
            InsertPublishReplies();
        }
        else
        {
            _context.Session.Keyspace = _firstKeyspace;
            _context.Reply.Clear();
            _context.Reply.NullArray(_context.Call.Protocol);
        }
        Finish();
    }

    /// <summary>Whether the current transaction has a write command or a script that is not read-only.</summary>
    private bool MayHaveWritten()
    {
        for (int i = _next; i < _end; i++)
        {
            Request request = _queued.Commands[i];
            if (request.Spec.IsWrite || request.Spec.Script?.MayWrite(_context.Session, request) == true)
                return true;
        }
        return false;
    }

    /// <summary>
    /// Whether the watched keys must be checked now, if necessary by a transaction without commands. This is the case
    /// at the start of the queue, and again before a database-wide change such as FLUSHDB.
    /// </summary>
    private bool MustCheckWatch() =>
        _watched.Count > 0 && _watchCheckedAt < _next
        && (_watchCheckedAt < 0
            || (_next < _queued.Commands.Count && MultiQueue.IsDatabaseWideChange(_queued.Commands[_next])));

    private void Advance()
    {
        while (!_context.Finished && _phase == Phase.Idle && _published is null or { Count: 0 })
        {
            if (_next == _queued.Commands.Count && !MustCheckWatch())
            {
                InsertPublishReplies();
                Finish();
                return;
            }
            _start = _context.Reply.Length;
            _keyspace = _context.Session.Keyspace;
            _external?.Clear();
            _context.RefreshDatabaseMapping(); // A SWAPDB may have run between two transactions, or between WATCH and EXEC.
            _end = _queued.EndOfTransaction(_next);
            if (_end > _next || MustCheckWatch())
            {
                _loader = LoadScripts();
                if (_loader is null)
                    BeginTransaction();
                else
                    _phase = Phase.LoadingScripts;
                return;
            }
            RunAlone(Bind(_next++));
        }
    }

    private IScriptLoader? LoadScripts()
    {
        for (int i = _next; i < _end; i++)
        {
            if (_queued.Commands[i].Spec.Script is { } script)
                return script.Load(_context, _queued.Commands.Take(i.._end));
        }
        return null;
    }

    private void OnLoaderReply(int part, ReadOnlySpan<byte> reply)
    {
        if (!_loader!.TryAccept(part, reply))
        {
            FailTransaction(ReplyReader.ErrorText(reply));
        }
        else if (!_loader.IsWaiting)
        {
            _context.RefreshDatabaseMapping();
            BeginTransaction();
        }
    }

    private void OnExternalDone()
    {
        switch (_phase)
        {
            case Phase.Alone:
                RunExternalAlone(_queued.Commands[_next - 1]);
                Advance();
                break;
            default:
                _current!.Continue(TryRunExternal() ? RunFrom(_position + 1) : TransactionOutcome.Suspended);
                break;
        }
    }

    /// <summary>Gives each command its database, and begins the transaction.</summary>
    private void BeginTransaction()
    {
        for (_position = _next; _position < _end; _position++)
        {
            Request request = Bind(_position);
            if (request.Spec.Has(CommandTraits.SelectsDatabase))
                Select(request);
        }
        _phase = Phase.InTransaction;
        _current = new Transaction(_context, this);
        foreach (WatchedKey watched in _watched)
            _current.Add(watched.Keyspace, watched.Key);
        for (int i = _next; i < _end; i++)
        {
            Request request = _queued.Commands[i];
            foreach (int keyIndex in request.Spec.Keys.Of(request.Arguments))
                _current.Add(request.Keyspace, request.Arguments[keyIndex]);
        }
        if (!_context.Call.RequestId.IsNone)
        {
            Request write = _queued.Commands.First(static command => RequestCommand.KeyForId(command) > 0);
            byte[] key = write.Arguments[RequestCommand.KeyForId(write)].ToArray();
            _current.RetryCheck = new RetryCheck(write.Keyspace, key, queuedCommands: _end - _next);
        }
        _current.Begin();
    }

    /// <summary>SELECT runs ahead of the transaction, because it decides which keys the later commands name.</summary>
    private void Select(Request request)
    {
        using var reply = new ByteWriter();
        if (MayRun(request, reply))
            _keyspace = RunOnSession(request, reply);
        (_preparedReplies ??= [])[_position] = reply.Written.ToArray();
    }

    private bool TryWritePreparedReply(int position)
    {
        if (_preparedReplies?.GetValueOrDefault(position) is not { } reply)
            return false;
        _context.Reply.Write(reply);
        return true;
    }

    private TransactionOutcome RunFrom(int first)
    {
        for (_position = first; _position < _end && !_executor.HasExceededLimit; _position++)
        {
            Request request = _queued.Commands[_position];
            request.Protocol = _context.Session.Protocol; // HELLO may have changed it
            _executor.RecordForMonitor(request);
            int replyStart = _context.Reply.Length;
            if (TryWritePreparedReply(_position) || !MayRun(request, _context.Reply))
                _executor.FailIfLimitError(request, _context.Reply, replyStart);
            else if (request.Spec.Has(CommandTraits.SkippedAfterError) && HasFailedCommand())
                _context.Reply.Error(NotRunError);
            else if (!TryRun(request) || _executor.NeedsSession)
                return TransactionOutcome.Suspended;
        }
        return TransactionOutcome.Done;
    }

    /// <summary>Whether a reply of the current transaction is an error. Each reply is parsed only once.</summary>
    private bool HasFailedCommand()
    {
        _checkedEnd += ReplyReader.LengthBeforeError(_context.Reply.Written[_checkedEnd..]);
        return _checkedEnd < _context.Reply.Length;
    }

    /// <summary>Returns false if the command has to wait.</summary>
    private bool TryRun(Request request)
    {
        if (request.Spec.Script is { } script)
        {
            _script = script.RunInTransaction(_executor, request, _seed + _position, _context.Reply);
            return _script is null || TryRunExternal();
        }
        if (TransactionExecutor.IsDatabaseWide(request))
            return _executor.IsMissingRows || TryRunExternal();
        int replyStart = _context.Reply.Length;
        if (request.Kind == CommandKind.Session && !_executor.IsRunningOnShard)
            RunOnSession(request, _context.Reply);
        else
            _executor.Run(request, _context.Reply);
        _executor.FailIfLimitError(request, _context.Reply, replyStart);
        return true;
    }

    /// <summary>Continues the database-wide command or the suspended script at the current position.</summary>
    private bool TryRunExternal()
    {
        if (_executor.IsRunningOnShard)
        {
            // A transaction that runs optimistically on a shard's thread cannot wait. It will lock its keys and run
            // again in the session.
            EndScript();
            return false;
        }
        do
        {
            Request request = _script?.Command ?? _queued.Commands[_position];
            if (!External.TryRun(request, _current, out ExternalReply answer))
                return false;
            if (request.Spec.IsWrite)
                Unwatch(); // a flush cannot be undone, so a later run must not abort because of it
            if (_script is null)
                _context.Reply.Write(_executor.TakeExternalReply(request, answer));
            else if (_script.Resume(answer, _context.Reply))
                EndScript();
        }
        while (_script is not null);
        return true;
    }

    private void EndScript()
    {
        _script?.Dispose();
        _script = null;
    }

    private void EndTransaction()
    {
        _context.Session.Keyspace = _keyspace;
        _next = _end;
        _current = null;
        _phase = Phase.Idle;
        Advance();
    }

    /// <summary>Answers the rest of the queue with an error.</summary>
    private void SkipFrom(int first, string error)
    {
        for (int i = first; i < _queued.Commands.Count; i++)
            _context.Reply.Error(error);
        _next = _end = _queued.Commands.Count;
        Unwatch();
    }

    private void Unwatch()
    {
        _watched.ForEach(static key => key.Release());
        _watched.Clear();
    }

    private void RunAlone(Request request)
    {
        ReportToMonitors(request);
        int replyStart = _context.Reply.Length;
        if (!MayRun(request, _context.Reply))
        {
            if (MultiQueue.IsDatabaseWideChange(request) && !_context.Reply.LimitErrorFrom(replyStart).IsEmpty)
                SkipFrom(_next, NotRunError);
            return;
        }
        if (request.Kind == CommandKind.Session)
            _context.Session.Keyspace = RunOnSession(request, _context.Reply);
        else
            RunExternalAlone(request);
    }

    private void RunExternalAlone(Request request)
    {
        _phase = Phase.Alone;
        if (!External.TryRun(request, transaction: null, out ExternalReply answer))
            return;
        _context.Reply.Write(answer.Bytes);
        _phase = Phase.Idle;
        if (!MultiQueue.IsDatabaseWideChange(request))
            return;
        bool isError = ReplyReader.IsError(answer.Bytes);
        _hasSideEffects |= !isError;
        if (answer.LimitError is not [])
            SkipFrom(_next, NotRunError);
        else if (!isError && request.Spec.IsWrite)
            Unwatch();
    }

    /// <summary>
    /// Runs a connection-level command, and returns the database that it leaves selected. The connection's own database
    /// is not changed yet, because EXEC may abort.
    /// </summary>
    private byte RunOnSession(Request request, ByteWriter reply)
    {
        Session session = _context.Session;
        byte before = session.Keyspace;
        session.Keyspace = request.Keyspace;
        request.Spec.OnSession!(new SessionContext(session, request, session.Now, reply));
        byte after = session.Keyspace;
        session.Keyspace = before;
        return after;
    }

    /// <summary>Authorizes and validates a queued command. On failure, writes the error and returns false.</summary>
    private bool MayRun(Request request, ByteWriter reply)
    {
        if (_context.Session.Login.Reauthorize(request, isAtExec: true) is not { } error)
            return request.Spec.Check is null || request.Spec.Check(request, reply);
        // If the user's rules allow the command, it was refused because a change feed now owns its key.
        reply.Error(error, isLimit: _context.Session.Login.MayRun(request));
        return false;
    }

    /// <summary>
    /// Returns a queued command, set to the database and protocol that the commands before it have selected.
    /// </summary>
    private Request Bind(int position)
    {
        Request request = _queued.Commands[position];
        request.Keyspace = _keyspace;
        request.Protocol = _context.Session.Protocol;
        return request;
    }

    /// <summary>
    /// Inserts the replies to PUBLISH at their positions. They arrive late, because messages are published after the
    /// commit.
    /// </summary>
    private void InsertPublishReplies()
    {
        if (_publishReplies is null)
            return;
        byte[] reply = _context.Reply.Written.ToArray();
        int written = 0;
        _context.Reply.Clear();
        foreach (((int at, _), byte[] answer) in _publishReplies)
        {
            _context.Reply.Write(reply.AsSpan(written, at - written));
            _context.Reply.Write(answer);
            written = at;
        }
        _context.Reply.Write(reply.AsSpan(written));
    }

    private void Fail(ReadOnlySpan<byte> error)
    {
        _context.Reply.Clear();
        _context.Reply.Error(error);
        Finish();
    }

    private void ReportToMonitors(Request request)
    {
        if (_context.Session.Node.Broker.Monitors.IsActive)
            MonitorLine.Write(_context.Session.Broker.EventWriter(), _context.Session, request);
    }

    private void Finish()
    {
        Unwatch();
        _retries?.OnExecEnded(_context, _isAborted);
        ReportToMonitors(_context.Call);
        _queued?.End();
        _context.Finish();
    }
}
