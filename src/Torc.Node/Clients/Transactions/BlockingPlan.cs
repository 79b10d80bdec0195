// Runs a blocking command, such as BLPOP, which waits until one of its keys has data.
//
// 1. The command runs as a Transaction on all its keys. If it finds data, it replies. Pipelined calls of one command
//    do this together, up to and including the first call that finds nothing.
// 2. Otherwise it waits at each key's coordinator. The first coordinator with data holds (reserves) the key for this
//    client, so no other client can take the data.
// 3. The command runs as a transaction on that key, and only then ends its waits on the other keys. If keys A and B
//    receive data at once and this client takes from A, the next waiting client is thus offered the rest of A before B.
//
// Each wait expires after a short time, and is renewed with the time at which the client began to wait. The client
// therefore finds a new coordinator when one dies, and keeps its place in the queue.

using Torc.Core.Feeds;
using Torc.Core.Rows;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Transactions;

internal sealed class BlockingPlan(Blocking blocking) : CommandPlan, ITransactionBody, IUnblockable
{
    private sealed record Awaited(int ArgumentIndex, byte[] Key)
    {
        public Version SeenVersion { get; set; } // the row version in which the command last found no data

        public ulong HoldId { get; set; }

        /// <summary>The ID of the change feed, if the key is one of its streams.</summary>
        public ulong? Feed { get; init; }
    }

    private Dictionary<int, Awaited>? _waits; // by "part", the sequence number of a request of this plan
    private List<Awaited>? _keys;
    private PlanContext _context = null!;
    private CommandBuffer? _pinnedArguments; // the arguments for retries, if they differ from the original ones
    private Request? _narrowed; // the command, rewritten for the one key that has data
    private Transaction? _transaction;
    private long _sinceMs, _startedMicros;
    private double _timeoutMs;
    private int? _retryMs;
    private bool _isUnblocked, _unblockedWithError;

    /// <summary>Whether the command has found no data and is waiting, so that it can safely be ended early.</summary>
    public bool IsWaiting => _transaction is null;

    bool ITransactionBody.StopsPipeline => FoundNothing;

    /// <summary>
    /// Whether the first attempt may run on another node. A stream command may not, because its wait needs the row
    /// version in which it found no entries. Other types have data whenever the key exists.
    /// </summary>
    bool ITransactionBody.CanRunOnOtherNode => blocking.Kind != RowKind.Stream && _narrowed is null;

    private bool FoundNothing => ReplyReader.IsNull(_context.Reply.Written);

    /// <summary>The distinct keys to wait for. A call that finds data at once never needs them.</summary>
    private List<Awaited> Keys => _keys ??= FindKeys();

    /// <summary>The keys that the client waits for. Any thread may read them.</summary>
    public IEnumerable<byte[]> AwaitedKeys => Volatile.Read(ref _keys)?.Select(static key => key.Key) ?? [];

    public override void Start(PlanContext context)
    {
        Session session = context.Session;
        _startedMicros = session.Now.MonotonicMicros;
        _sinceMs = session.View.Clock.Correct(session.Now).WallMs;
        Prepare(context).Begin();
    }

    internal override Transaction Prepare(PlanContext context)
    {
        _context = context;
        return _transaction ??= new Transaction(context, this) { UsesCommandKeys = true };
    }

    private List<Awaited> FindKeys()
    {
        List<Awaited> keys = [];
        foreach (int position in blocking.Keys.Of(_context.Arguments))
        {
            byte[] key = _context.Arguments[position].ToArray();
            if (!keys.Exists(other => other.Key.AsSpan().SequenceEqual(key)))
                keys.Add(new Awaited(position, key) { Feed = _context.Session.View.Map!.Feeds.OwnerOfStream(key)?.Id });
        }
        return keys;
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (_waits is null || !_waits.TryGetValue(part, out Awaited? awaited))
        {
            _transaction?.OnReply(part, reply);
            return;
        }
        bool isHeld = !ReplyReader.IsError(reply) && !reply.SequenceEqual(HoldCommands.WaitTimedOutReply);
        if (_transaction is not null && isHeld)
            return; // a second key has data too; its hold is released along with the other waits
        if (_transaction is null && (EndIfDenied() || EndIfFeedFailed(awaited)))
            return;
        _waits.Remove(part);
        if (_transaction is not null)
            return;
        bool isOver = _timeoutMs != 0 && LeftMs <= 0;
        if (isHeld)
            Run(awaited, reply);
        else if (ReplyReader.IsError(reply) && !reply.StartsWith("-BUSY"u8))
            End(reply);
        else if (isOver)
            EndWithNull();
        else if (_context.IsMappingStale) // a SWAPDB has run
            WaitAfterSwap();
        else
            Renew(awaited);
    }

    public override void OnClosed(PlanContext context)
    {
        StopWaiting();
        _transaction?.Close();
    }

    /// <summary>
    /// Handles CLIENT UNBLOCK. If the command is currently checking its keys, the unblock takes effect only if it finds
    /// no data.
    /// </summary>
    public void Unblock(bool withError)
    {
        _isUnblocked = true;
        _unblockedWithError = withError;
        if (IsWaiting)
            EndUnblocked();
    }

    /// <summary>Ends the command with an error if its user lost the permission during the wait.</summary>
    private bool EndIfDenied()
    {
        _context.Session.Login.Refresh();
        if (_context.Session.Login.Reauthorize(_context.Call, isAtExec: false) is not { } error)
            return false;
        End(default);
        _context.Reply.Error(error);
        return true;
    }

    private bool EndIfFeedFailed(Awaited awaited)
    {
        FeedTable feeds = _context.Session.View.Map!.Feeds;
        if (awaited.Feed is not { } id || feeds.Find(id) is { IsIntact: true })
            return false;
        End(default);
        _context.Reply.Error(feeds.Find(id)?.FaultError ?? FeedStreamGuard.DroppedError(awaited.Key));
        return true;
    }

    private void EndUnblocked()
    {
        if (_unblockedWithError)
            End("-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n"u8);
        else
            EndWithNull();
    }

    TransactionOutcome ITransactionBody.Run(Transaction transaction)
    {
        _context.Reply.Clear();
        new TransactionExecutor(transaction).RunPlan(_narrowed ?? _context.Call, _context.Reply);
        if (transaction.IsMissingRows || !FoundNothing)
            return TransactionOutcome.Done;
        foreach (Awaited awaited in Keys)
        {
            if (transaction.IsHeld(_context.Call.Keyspace, awaited.Key, out Version version))
                awaited.SeenVersion = version;
        }
        if (_narrowed is null && blocking.PinArguments is not null)
            blocking.PinArguments(
                _context.Arguments, transaction, _context.Call.Keyspace, _pinnedArguments = new CommandBuffer());
        return TransactionOutcome.Done;
    }

    void ITransactionBody.OnDone(Transaction transaction)
    {
        StopWaiting();
        if (!FoundNothing)
        {
            Finish();
            return;
        }
        _transaction = null;
        _context.Reply.Clear();
        _timeoutMs = blocking.TimeoutMs(_context.Arguments);
        _retryMs = blocking.RetryMs?.Invoke(_context.Arguments);
        if (_isUnblocked)
            EndUnblocked();
        else
            Keys.ForEach(Wait);
    }

    void ITransactionBody.OnFailed(Transaction transaction, ReadOnlySpan<byte> error)
    {
        _context.Reply.Clear();
        _context.Reply.Error(error);
        StopWaiting();
        Finish();
    }

    private double LeftMs => _timeoutMs - (_context.Session.Now.MonotonicMicros - _startedMicros) / (double)Instant.MicrosPerMs;

    private void Renew(Awaited awaited)
    {
        // Forgetting the seen versions makes unchanged keys count as changed, so the command runs again. Every key is
        // retried, because a run on one key restarts the waits for the others.
        if (_retryMs is not null)
            Keys.ForEach(static key => key.SeenVersion = Version.None);
        Wait(awaited);
    }

    private void Wait(Awaited awaited)
    {
        int limitMs = Math.Min(_retryMs ?? int.MaxValue, AwaitedRow.TimeoutMsMax);
        int forMs = _timeoutMs == 0 ? limitMs : (int)Math.Clamp(Math.Ceiling(LeftMs), 1, limitMs);
        awaited.HoldId = _context.Session.NextUniqueId();
        Request request = HoldCommands.NewRequest(
            _context, HoldCommands.Hold, _context.Call.Keyspace, awaited.Key, awaited.HoldId);
        new AwaitedRow(blocking.Kind, awaited.SeenVersion, _sinceMs, forMs, blocking.EndsOnKeyDeletion).AddTo(request.Arguments);
        (_waits ??= []).Add(_context.Issue(request), awaited);
    }

    /// <summary>
    /// Restarts the waits after SWAPDB, because the names now refer to other keys, which may already have data.
    /// </summary>
    private void WaitAfterSwap()
    {
        StopWaiting();
        _context.RefreshDatabaseMapping();
        foreach (Awaited awaited in Keys)
        {
            awaited.SeenVersion = Version.None;
            Wait(awaited);
        }
    }

    /// <summary>Runs the command on a key that has data and is now held for this client.</summary>
    private void Run(Awaited awaited, ReadOnlySpan<byte> reply)
    {
        _narrowed ??= new Request
        {
            Spec = _context.Call.Spec,
            Kind = _context.Call.Kind,
            Keyspace = _context.Call.Keyspace,
            Protocol = _context.Call.Protocol
        };
        _narrowed.Arguments.Clear();
        blocking.RewriteForKey(_pinnedArguments ?? _context.Arguments, awaited.ArgumentIndex, _narrowed.Arguments);
        _transaction = new Transaction(_context, this);
        _transaction.Adopt(_context.Call.Keyspace, awaited.Key, awaited.HoldId, reply);
        _transaction.Begin();
    }

    private void StopWaiting()
    {
        if (_waits is null)
            return;
        foreach (Awaited awaited in _waits.Values)
            _context.Issue(HoldCommands.NewRequest(
                _context, HoldCommands.Release, _context.Call.Keyspace, awaited.Key, awaited.HoldId));
        _waits.Clear();
    }

    private void EndWithNull() => End(_context.Call.Protocol == RespProtocol.Resp3 ? "_\r\n"u8 : "*-1\r\n"u8);

    private void End(ReadOnlySpan<byte> reply)
    {
        StopWaiting();
        _context.Reply.Clear();
        _context.Reply.Write(reply);
        Finish();
    }

    private void Finish()
    {
        _transaction = null;
        _context.Finish();
    }
}
