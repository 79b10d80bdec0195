// Runs commands as one: MULTI … EXEC, a script, or a command on several keys. See docs/internals/transactions.md.
//
// A transaction first runs optimistically on a shard of this node (OptimisticRun). If that is not possible or keeps
// failing, it holds its keys before it runs:
//
//   1. Each key's coordinator holds the key and returns its row. HoldOrder keeps transactions from deadlocking.
//   2. The commands run on this node, on those rows (TransactionExecutor). If a command needs another key, that key is
//      held too and all commands run again, which is safe because nothing has been sent yet. Commands on a large row
//      are sent to its coordinator in the same way (RemoteCommands).
//   3. All keys are committed as one write batch (HeldCommit), and the holds are released.
//
// Held rows may be from different moments until the commit has validated them. So whatever shows earlier, such as a
// script's flush or an error that ends the transaction, first validates the reads so far (ValidateReads).

using System.Text;
using Torc.Core.Cells;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Commits;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Transactions;

internal sealed class Transaction(PlanContext context, ITransactionBody body)
{
    /// <summary>Keys that one unit may use.</summary>
    public const int KeysMax = TransactionRow.CountMax;

    private const int AttemptsMax = 20;

    /// <summary>Further retries after a conflict wait for a random time of up to so long.</summary>
    private const int ImmediateRetriesMax = 2, BackoffMsMax = 60;

    /// <summary>More parts than these travel while others may use the keys, and the unit runs again behind them.</summary>
    private const int LockedChunksMax = 64;

    /// <summary>How often a transaction waits for a held key to become free before it queues for a hold.</summary>
    private const int HolderWaitsMax = 2;

    /// <summary>After so long it gives up waiting for keys that others hold.</summary>
    private const int WaitMsMax = 10_000;

    private long? _startedMicros; // not set at construction, because an earlier pipelined call may block first
    private int _firstPart, _answered, _stillLocked, _attempts;
    private TransactionRows? _rows; // null until a key is added, which an optimistic run rarely needs
    private List<(Request Request, int At)>? _messages;
    private ByteWriter? _events;
    private Asking _asking;
    private bool _hasFlushed;
    private int _externalChanges, _externalChangesOfRun; // carried out so far; requested by the current run
    private bool _isReplayingChange;
    private bool _hasReadAfterFlush; // in place of a value that an earlier run had read before it
    private HoldCheck? _check;
    private Action<bool>? _onValidated; // set while the reads are being validated
    private TransactionCommit? _commit; // while they are written
    private TransactionChunks? _chunks;
    private byte[]? _error;
    private KeyPositions.Places? _keysOfCall;
    private OptimisticRun? _optimistic;
    private HeldCommit? _heldCommit;
    private int _slowAttempts, _backoffPart = -1;
    private int _holderWaits, _holderPart = -1;
    private bool _awaitsLog;
    private bool _isConfirmed; // since the last key was held
    private Transaction? _afterFlush; // writes what was made after a flush

    private enum Asking
    {
        ToHold,
        ToTry,
    }

    public PlanContext Context => context;

    /// <summary>It runs in a turn of a shard: the session is not to be touched, and nothing can be waited for.</summary>
    public bool IsInTurn => Workspace is not null;

    /// <summary>The rows that it runs on during a turn of a shard.</summary>
    public Workspace? Workspace { get; private set; }

    /// <summary>The keys in the call's arguments are declared, in addition to those from <see cref="Add"/>.</summary>
    public bool UsesKeysOfCall { get; init; }

    /// <summary>How an <see cref="OptimisticRun"/> ended for this transaction; null if none has tried it.</summary>
    public BatchOutcome? OptimisticOutcome { get; set; }

    /// <summary>The shard that an earlier <see cref="OptimisticRun"/> has sent this transaction to, if any.</summary>
    public int? MovedTo { get; set; }

    public ConsistencyLevel WriteLevel => Levels.AtLeastQuorumOfAll(context.Call.WriteLevel);

    public ReadOnlySpan<byte> PendingEvents => _events is null ? default : _events.Written;

    public bool Publishes => _messages is { Count: > 0 } || _events is { Length: > 0 };

    /// <summary>See <see cref="ITransactionBody.EndsSeries"/>.</summary>
    public bool EndsSeries => body.EndsSeries;

    /// <summary>The transaction writes the <see cref="RowsAfterFlush"/> of another one.</summary>
    private bool FollowsFlush => body is RowsAfterFlush;

    /// <summary>The rows of the requests under way, in the order of those requests.</summary>
    private List<TransactionRow> Asked => field ??= [];

    private HoldOrder Order => field ??= new HoldOrder(Rows);

    /// <summary>The keys whose values the current run may depend on.</summary>
    private IEnumerable<TransactionRow> ReadRows => Rows.Locked.Where(static row => !row.IsFlushed);

    private KeyPositions.Places KeysOfCall =>
        _keysOfCall ??= (UsesKeysOfCall ? context.Call.Spec.Keys : KeyPositions.None).Of(context.Arguments);

    /// <summary>One time for all that it runs.</summary>
    public Instant Now { get; private set; }

    /// <summary>What subscribers are told of keys when the changes are made.</summary>
    public ByteWriter Events => _events ??= new ByteWriter(64);

    /// <summary>Messages that are published then, each with the place of its reply.</summary>
    public IReadOnlyList<(Request Request, int At)> Messages =>
        (IReadOnlyList<(Request, int)>?)_messages ?? [];

    public void Publish(Request request, int at)
    {
        Request message = context.Session.RentRequest();
        message.Arguments.CopyFrom(request.Arguments);
        (message.Spec, message.Kind, message.Keyspace, message.Protocol) = (request.Spec, request.Kind, request.Keyspace, request.Protocol);
        (_messages ??= []).Add((message, at));
    }

    /// <summary>A key was used that is not held, or a command that was not tried: the run only shows which there are, and all run again with them.</summary>
    public bool IsIncomplete { get; set; }

    /// <summary>All its runs have to see one time, or a script never comes to the same commands twice.</summary>
    public bool HasRemoteRows { get; private set; }

    /// <summary>The row of a key, to be run on.</summary>
    public TransactionRow Find(byte keyspace, ReadOnlySpan<byte> key)
    {
        TransactionRow row =
            Workspace?.Find(context.Databases.PlaceOf(keyspace), key) ?? Rows.FindOrAdd(keyspace, key);
        IsIncomplete |= !row.IsLocked;
        return row;
    }

    /// <summary>Names a key before the start.</summary>
    public void Add(byte keyspace, ReadOnlySpan<byte> key) => Rows.FindOrAdd(keyspace, key);

    public void Begin()
    {
        _startedMicros ??= context.Session.Now.MonotonicMicros;
        if (OptimisticOutcome == BatchOutcome.Committed)
        {
            End();
        }
        else if (OptimisticOutcome == BatchOutcome.Unknown)
        {
            ReportFailure(Encoding.ASCII.GetBytes(BatchResult.Unknown.Error!));
        }
        else if (OptimisticOutcome is not null || (_optimistic = OptimisticRun.TryBegin(this, UsesKeysOfCall)) is null)
        {
            foreach (int place in KeysOfCall)
                Add(context.Call.Keyspace, context.Arguments[place]);
            LockNext();
        }
    }

    /// <summary>The shard of this node to run on, or -1 if no key is known or one is already held.</summary>
    /// <param name="hasAllKeys">Whether that shard stores all known keys.</param>
    public int ChooseShard(out bool hasAllKeys)
    {
        TorcNode node = context.Session.Node;
        int shard = -1;
        bool isTogether = hasAllKeys = true;
        for (int index = 0; index < _rows?.Count; index++)
        {
            if (Rows[index].IsLocked)
                return -1;
            Consider(Rows[index].Partition);
        }
        foreach (int place in KeysOfCall)
        {
            if (node.Shards.Count == 1 && !node.MayHaveOtherReplicas)
                return 0;
            Consider(node.View.Map!.PartitionOf(Slots.Of(context.Arguments[place])));
        }
        hasAllKeys = isTogether && (MovedTo ?? shard) == shard;
        return MovedTo ?? shard;

        void Consider(int partition)
        {
            int own = node.ShardOf(partition);
            isTogether &= (shard < 0 || shard == own) && node.IsCompleteHere(partition);
            shard = shard < 0 || own == context.Session.TransactionShard ? own : shard;
        }
    }

    public void DeclareKeys(Workspace workspace)
    {
        for (int index = 0; index < _rows?.Count; index++)
            workspace.Declare(Rows[index].Place, Rows[index].Key);
        foreach (int place in KeysOfCall)
            workspace.Declare(context.Databases.PlaceOf(context.Call.Keyspace), context.Arguments[place]);
    }

    /// <summary>Returns false if the prefetcher had no room for all keys of the call.</summary>
    /// <param name="prefetcher">Gets the keys.</param>
    /// <param name="previous">The arguments of the call before this one. Keys that repeat them are skipped.</param>
    public bool TryPrefetchKeys(Prefetcher prefetcher, CommandBuffer previous)
    {
        foreach (int place in KeysOfCall)
        {
            ReadOnlySpan<byte> key = context.Arguments[place];
            bool isRepeated = place < previous.Count && previous[place].SequenceEqual(key);
            if (!isRepeated && !prefetcher.TryAdd(context.Databases.PlaceOf(context.Call.Keyspace), key))
                return false;
        }
        return true;
    }

    /// <summary>
    /// Runs in a turn of a shard. Returns false if it has to wait for something, or needs its session.
    /// </summary>
    public bool TryRunIn(Workspace workspace)
    {
        Forget();
        IsIncomplete = false;
        Now = workspace.Shard.Now;
        Workspace = workspace;
        TransactionOutcome outcome = body.Run(this);
        Workspace = null;
        return outcome == TransactionOutcome.Done;
    }

    private void EndOptimistic(OptimisticRun run)
    {
        _optimistic = null;
        run.Finish();
        if (run.HeldKey is { } key && ++_holderWaits <= HolderWaitsMax)
        {
            WaitForHolder(key);
            return;
        }
        // Like the client, subscribers must not hear of a change before it is in the log.
        _awaitsLog = context.LogPart >= 0 && run.Publishes;
        if (!_awaitsLog)
            Begin();
    }

    /// <summary>
    /// Queues a read behind the transaction that holds a key, and then runs optimistically again. Taking a hold instead
    /// would force the next transaction to take one too, and a busy key would never get free of them.
    /// </summary>
    private void WaitForHolder(byte[] key)
    {
        Request read = context.NewRequest(InternalCommands.Head);
        read.Arguments.Add(key);
        _holderPart = context.Issue(read);
    }

    private void EndHolderWait(ReadOnlySpan<byte> reply)
    {
        _holderPart = -1;
        if (!ReplyReader.IsError(reply))
            OptimisticOutcome = null;
        Begin();
    }

    /// <summary>Begins with a key that is held already.</summary>
    public void Adopt(byte keyspace, ReadOnlySpan<byte> key, ulong hold, ReadOnlySpan<byte> reply)
    {
        TransactionRow row = Rows.FindOrAdd(keyspace, key);
        row.LockId = hold;
        row.AskedMicros = context.Session.Now.MonotonicMicros;
        row.Take(reply);
    }

    /// <summary>Whether a key is held, and the version of its row.</summary>
    public bool IsLocked(byte keyspace, ReadOnlySpan<byte> key, out Version version)
    {
        TransactionRow? row = IsInTurn ? Find(keyspace, key) : Rows.Find(keyspace, key);
        version = row?.Version ?? Version.None;
        return row is { IsLocked: true };
    }

    public TransactionRows Rows => _rows ??= new TransactionRows(context);

    /// <summary>See <see cref="TransactionRow.HeaderOf"/>.</summary>
    public ReadOnlySpan<byte> HeaderOf(RowKind kind, byte keyspace, ReadOnlySpan<byte> key) =>
        (IsInTurn ? Find(keyspace, key) : Rows.Find(keyspace, key)) is { } row ? row.HeaderOf(kind) : default;

    /// <summary>The client is gone: whatever was asked for and not changed yet is let go.</summary>
    public void Close()
    {
        _afterFlush?.Close();
        _optimistic?.Abandon();
        _heldCommit?.Abandon();
        if (_commit is not null || context.IsShared)
            return;
        foreach (TransactionRow row in Asked)
        {
            if (!row.IsLocked)
                Send(row, LockCommands.Release);
        }
        ReleaseLocks();
    }

    /// <summary>The reply to a request that the unit has issued.</summary>
    public void OnReply(int part, ReadOnlySpan<byte> reply)
    {
        if (_afterFlush is not null)
        {
            _afterFlush.OnReply(part, reply);
            return;
        }
        if (_check is not null)
        {
            _check.OnReply(part, reply);
            if (_check.IsDone)
                EndValidation(!_check.IsLost);
            return;
        }
        if (_optimistic is not null || _heldCommit is not null || _backoffPart >= 0 || _holderPart >= 0)
        {
            if (part == _optimistic?.Part)
                EndOptimistic(_optimistic);
            else if (part == _holderPart)
                EndHolderWait(reply);
            else if (part == _heldCommit?.Part)
                EndCommit(_heldCommit, reply);
            else if (part == _backoffPart)
                LockNext();
            return;
        }
        if (_awaitsLog)
        {
            if (context.LogPart >= 0)
                return; // the reply belongs to an earlier attempt
            _awaitsLog = false;
            End();
            return;
        }
        if (_commit is not null)
        {
            _commit.OnReply(part, reply);
            EndCommit(_commit);
            return;
        }
        if (_chunks is { IsInFlight: true })
        {
            _chunks.OnReply(part, reply);
            EndSendingChunks(_chunks);
            return;
        }
        if (part < _firstPart)
            return; // of a key that was let go
        _answered++;
        if (ReplyReader.IsError(reply))
            _error ??= ReplyReader.ErrorText(reply).ToArray();
        else if (reply.SequenceEqual(LockCommands.Nothing))
            _error ??= Encoding.ASCII.GetBytes(ErrorKinds.KeyLocked); // the hold ended before it was there
        else if (!ReplyReader.IsNull(reply))
            Take(Asked[part - _firstPart], reply);
        if (_answered < Asked.Count)
            return;
        if (_asking != Asking.ToHold && !_error.AsSpan().StartsWith("ERR"u8))
            EndRemoteRound();
        else if (_error is not null)
            EndLocking();
        else
            LockNext();
    }

    private void Take(TransactionRow row, ReadOnlySpan<byte> reply)
    {
        _stillLocked++;
        if (_asking == Asking.ToHold)
            row.Take(reply);
        else
            row.TakeRemoteReply(reply);
    }

    /// <summary>Asks for the next keys in <see cref="HoldOrder"/>, or runs if all are held.</summary>
    private void LockNext()
    {
        if (Rows.Count > KeysMax)
        {
            FailIfValid([.. "ERR a transaction or script can use at most 100000 keys; split it into batches"u8]);
            return;
        }
        Expect();
        Order.TakeNext(Asked);
        if (Asked.Count == 0)
        {
            if (!EvaluateRemotely())
                Run();
            return;
        }
        _isConfirmed = false;
        ulong flags = (_attempts > 0 ? HoldClaim.IsRetry : 0) | (Rows.Locked.Any() ? HoldClaim.HoldsOthers : 0);
        foreach (TransactionRow row in Asked.ToArray())
        {
            row.LockId = context.Session.NextLockId() | flags;
            flags |= HoldClaim.AsksForOthers;
            row.AskedMicros = context.Session.Now.MonotonicMicros;
            Request request = NewRequest(row, LockCommands.Lock);
            if (!Order.MayWait)
                request.Arguments.Add(LockCommands.NoWait);
            context.Issue(request);
        }
    }

    private void Run()
    {
        Rows.Undo();
        Forget();
        IsIncomplete = false;
        _externalChangesOfRun = 0;
        HasRemoteRows = Rows.Locked.Any(static row => row.IsRemote);
        if (!HasRemoteRows || !Rows.Locked.Any(static row => row.Remote is { WereTried: true }))
            Now = context.Session.View.Clock.Correct(context.Session.Now);
        Continue(body.Run(this));
    }

    /// <summary>Has coordinators try what the last run asked of large rows. What is to be written behind a flush is fetched whole. False: there is nothing to ask.</summary>
    private bool EvaluateRemotely()
    {
        if (!HasRemoteRows)
            return false;
        Expect(Asking.ToTry);
        Asked.AddRange(Rows.Locked.Where(row => row.IsRemote && (_hasFlushed || !row.Remote!.AreKnown)));
        foreach (TransactionRow row in Asked)
        {
            Request request = NewRequest(row, RemoteRunCommand.Name);
            row.Remote!.Ask(request.Arguments, Now, forWhole: _hasFlushed);
            context.Issue(request);
        }
        return Asked.Count > 0;
    }

    /// <summary>Goes on after a run, or a part of one.</summary>
    public void Continue(TransactionOutcome outcome)
    {
        if (outcome == TransactionOutcome.Done && IsIncomplete && context.Issued == 0)
            Begin(); // a script that declared no keys has now shown which shard it needs
        else if (outcome == TransactionOutcome.Done && IsIncomplete)
            LockNext();
        else if (outcome == TransactionOutcome.Done && !EvaluateRemotely())
            Commit();
    }

    /// <summary>
    /// Returns true if the reads so far are known to be from one moment. Otherwise it validates them, and then either
    /// calls <see cref="ITransactionBody.OnValidated"/> or starts another run.
    /// </summary>
    public bool TryValidateReads()
    {
        if (!NeedsValidation)
            return true;
        ValidateReads(isValid => ContinueOrRunAgain(isValid, () => body.OnValidated(this)));
        return false;
    }

    /// <summary>The current run has flushed a database, or made another change that no abort can undo.</summary>
    /// <param name="isReplay">An earlier run has made the change, and this one has received the recorded reply.</param>
    public void OnExternalChange(bool isReplay)
    {
        _externalChanges += isReplay ? 0 : 1;
        _externalChangesOfRun++;
        _isReplayingChange = isReplay;
    }

    private bool NeedsValidation => !_isConfirmed && ReadRows.Any();

    /// <summary>
    /// Has a quorum confirm that each key is unchanged. That is not enough for a row that may be an incomplete write,
    /// which could still be lost. A batch without the run's changes rewrites such rows, and the run is repeated.
    /// </summary>
    private void ValidateReads(Action<bool> onValidated)
    {
        if (!NeedsValidation)
        {
            onValidated(true);
            return;
        }
        _onValidated = onValidated;
        if (!ReadRows.Any(static row => row.MayBeIncomplete) || Rows.Locked.Any(static row => row.Base is null))
        {
            _check = new HoldCheck(context, ReadRows);
            return;
        }
        Rows.Undo();
        Forget();
        foreach (TransactionRow row in Rows.Locked)
            row.EndRun();
        _heldCommit = new HeldCommit(this, _attempts, _slowAttempts);
    }

    private void EndValidation(bool isValid)
    {
        Action<bool> onValidated = _onValidated!;
        _onValidated = null;
        _check = null;
        _isConfirmed = isValid;
        Expect();
        onValidated(isValid);
    }

    private void ContinueOrRunAgain(bool isValid, Action next)
    {
        if (isValid)
            next();
        else
            RunAgain();
    }

    /// <summary>Like <see cref="Discard"/>, for an error that invalid reads may have caused.</summary>
    public void DiscardIfValid() => ValidateReads(isValid => ContinueOrRunAgain(isValid, Discard));

    /// <summary>Ends without any change.</summary>
    public void Discard()
    {
        Rows.Undo();
        Forget();
        ReleaseLocks();
        body.OnDone(this);
    }

    /// <summary>Nobody is told of a run that does not count.</summary>
    private void Forget()
    {
        _events?.Clear();
        if (_messages is null)
            return;
        foreach ((Request message, _) in _messages)
            Session.Return(message);
        _messages.Clear();
    }

    /// <summary>The script has flushed one keyspace, or all.</summary>
    public void Flush(byte? keyspace)
    {
        _hasFlushed = true;
        foreach (TransactionRow row in Rows.Locked.Where(row => keyspace is null || row.Keyspace == keyspace))
        {
            if (!_isReplayingChange && !row.IsFlushed && row.LastCommand > 0)
                row.UsedBeforeFlush = row.LastChange;
            _hasReadAfterFlush |= row.UsedBeforeFlush is { } used && used != row.LastChange;
            row.Flush();
        }
    }

    private void Commit()
    {
        if (_externalChangesOfRun != _externalChanges || _hasReadAfterFlush)
        {
            Fail("another client changed the keys that the script had read"u8);
            return;
        }
        foreach (TransactionRow row in Rows.Locked)
            row.EndRun();
        if (_hasFlushed)
            Release(Rows.Locked.Where(static row => row is { IsFlushed: true, IsChanged: false }));
        if (Rows.Locked.Any(row => row.IsTooLongFor(context.Session.Node.Shards[0])))
        {
            FailIfValid(Encoding.ASCII.GetBytes(
                $"{ErrorKinds.ValueTooLarge}: a transaction or script can add at most a quarter of a segment "
                + "(segment-bytes) to a large value, and cannot exceed the size limit of its type"));
            return;
        }
        if (Rows.ToBeWritten.Any(static row => row.IsFlushed))
        {
            var rows = new RowsAfterFlush(Rows.Locked, Now.WallMs, EndAfterFlush, body);
            Release(Rows.Locked.Where(static row => row.IsFlushed));
            _afterFlush = new Transaction(context, rows) { OptimisticOutcome = BatchOutcome.Rejected };
            Rows.MoveHeldTo(_afterFlush.Rows);
            rows.Begin(_afterFlush);
            return;
        }
        if (TrySendChunks())
            return;
        if (Rows.ToBeWritten.Any() && Rows.Locked.All(static row => row.Base is not null))
        {
            _heldCommit = new HeldCommit(this, _attempts, _slowAttempts);
            return;
        }
        if (TryExtend())
            return;
        Release(Rows.Locked.Where(static row => !row.IsToBeWritten));
        _commit = new TransactionCommit(context, Now);
        _commit.Begin(Rows.ToBeWritten);
        EndCommit(_commit);
    }

    private void EndAfterFlush(bool isWritten)
    {
        _afterFlush = null;
        ContinueOrRunAgain(isWritten, End);
    }

    /// <summary>False: the copies have all parts that the changes need.</summary>
    private bool TrySendChunks()
    {
        Shard limits = context.Session.Node.Shards[0];
        foreach (TransactionRow row in Rows.Locked.Where(row => row.NeedsChunks(limits)))
            (_chunks ??= new TransactionChunks(context)).Add(row, limits);
        if (_chunks?.Waiting > LockedChunksMax && ++_attempts < AttemptsMax / 4)
            ReleaseLocks();
        _chunks?.Advance();
        return _chunks is { IsInFlight: true };
    }

    private void EndSendingChunks(TransactionChunks parts)
    {
        if (parts.IsInFlight)
            return;
        if (parts.Error is { } error)
            Fail(error);
        else if (Rows.Locked.Any())
            Commit();
        else
            LockNext();
    }

    private void Fail(ReadOnlySpan<byte> error)
    {
        ReleaseLocks();
        ReportFailure(error);
    }

    /// <summary>Fails with an error that invalid reads may have caused, for example by naming the wrong keys.</summary>
    private void FailIfValid(byte[] error) => ValidateReads(isValid =>
    {
        if (!isValid)
            Rows.RemoveUnheld();
        ContinueOrRunAgain(isValid, () => Fail(error));
    });

    /// <summary>Every error but TIMEOUT promises that nothing has changed, which is false after a flush.</summary>
    private void ReportFailure(ReadOnlySpan<byte> error)
    {
        if (_externalChanges > 0 || FollowsFlush)
        {
            string cause = ErrorKinds.IsStoreFailure(error)
                ? ErrorKinds.CodeOf(error)
                : Encoding.ASCII.GetString(error);
            error = Encoding.ASCII.GetBytes(
                $"TIMEOUT a script has flushed keys, but the rest of its transaction failed ({cause}); "
                + "read the keys before you retry");
        }
        body.OnFailed(this, error);
    }

    /// <summary>
    /// Asks the coordinators of several keys again. Of one that is read alone: whether it was the same when the last was held, since nothing else will tell. Of all, when they may be let go by
    /// time before the changes come to each. False: there is nothing to ask.
    /// </summary>
    private bool TryExtend()
    {
        if (!Rows.Locked.Skip(1).Any())
            return false;
        long sinceMicros = context.Session.Now.MonotonicMicros - context.Session.Node.Options.OperationTimeoutMs * Instant.MicrosPerMs / 2;
        bool isLate = Rows.Locked.Any(row => row.AskedMicros < sinceMicros);
        bool isAlone = context.Session.View.Map!.Nodes.Count == 1 && context.Session.Node.Shards.Count == 1;
        TransactionRow[] asked =
            [.. Rows.Locked.Where(row => isLate || !(isAlone || _isConfirmed || row.IsToBeWritten))];
        if (asked.Length == 0)
            return false;
        _onValidated = isValid => ContinueOrRunAgain(isValid, Commit);
        _check = new HoldCheck(context, asked);
        return true;
    }

    private void EndRemoteRound() => ContinueOrRunAgain(_stillLocked == Asked.Count, Run);

    /// <summary>A lock was lost: releases the others, and starts over.</summary>
    public void RunAgain()
    {
        ReleaseLocks();
        if (++_attempts >= AttemptsMax)
            ReportFailure(
                "BUSY the transaction kept losing its locks because coordinators were too slow; try again later"u8);
        else if (_attempts > ImmediateRetriesMax)
            BackOff();
        else
            LockNext();
    }

    private void End()
    {
        if (_events is { Length: > 0 })
            context.Session.Broker.AddEvents(_events.Written);
        body.OnDone(this);
        if (_rows is null)
            return;
        Asked.Clear();
        _rows.Return();
    }

    /// <summary>Begins a new round of requests. Replies to earlier ones are ignored from now on.</summary>
    private void Expect(Asking asking = Asking.ToHold)
    {
        _commit = null;
        _backoffPart = -1;
        _asking = asking;
        _firstPart = context.Issued;
        _answered = _stillLocked = 0;
        _error = null;
        Asked.Clear();
    }

    private void EndLocking()
    {
        byte[] error = _error!;
        bool isLate = context.Session.Now.MonotonicMicros - _startedMicros > WaitMsMax * Instant.MicrosPerMs;
        if (ErrorKinds.Of(error) == ErrorKind.KeyLocked && !isLate)
        {
            Release(Order.MayWait ? Rows.Locked : Order.OnRefused(Asked.Count));
            LockNext();
        }
        else if (ErrorKinds.Of(error) == ErrorKind.KeyLocked)
        {
            Fail(Encoding.ASCII.GetBytes(ErrorKinds.KeyLockedForClients));
        }
        else if (ErrorKinds.IsStoreFailure(error))
        {
            Fail(error);
        }
        else
        {
            FailIfValid(error);
        }
    }

    private void EndCommit(HeldCommit commit, ReadOnlySpan<byte> reply)
    {
        _heldCommit = null;
        if (_onValidated is not null && commit.Result?.Outcome == BatchOutcome.Committed)
        {
            foreach (TransactionRow row in Rows.ToBeWritten)
                row.OnRewritten();
            EndValidation(isValid: false);
            return;
        }
        _onValidated = null;
        ReleaseLocks();
        switch (commit.Result)
        {
            case null:
                ReportFailure(ReplyReader.ErrorText(reply));
                break;
            case { Outcome: BatchOutcome.Committed }:
                Rows.AddExpiredEvents(this);
                End();
                break;
            case { Error: { } error }:
                ReportFailure(Encoding.ASCII.GetBytes(error));
                break;
            case { Outcome: BatchOutcome.Unavailable } when _attempts >= ImmediateRetriesMax && !commit.FollowsMove:
                ReportFailure(
                    "UNAVAILABLE too few replicas accepted the transaction, so it changed nothing; wait for nodes to "u8
                    + "come back (torc status lists them)"u8);
                break;
            default:
                _slowAttempts += commit.Result.Outcome == BatchOutcome.TooSlow ? 1 : 0;
                commit.RewriteLaggingRows(context);
                RunAgain();
                break;
        }
    }

    /// <summary>
    /// Waits for a random time, so that coordinators that keep preempting each other get out of step.
    /// </summary>
    private void BackOff()
    {
        Request pause = context.NewRequest(InternalCommands.Tick);
        NumberArgument.Add(pause.Arguments, (ulong)context.Session.Random.Below(BackoffMsMax));
        _backoffPart = context.IssueToPartition(pause, 0);
    }

    private void EndCommit(TransactionCommit changes)
    {
        if (!changes.IsOver)
            return;
        Rows.Drop();
        Expect();
        if (changes.IsCommitted)
        {
            Rows.AddExpiredEvents(this);
            End();
        }
        else if (changes.MayRunAgain && ++_attempts < AttemptsMax)
            LockNext();
        else
            ReportFailure(changes.Error);
    }

    private void ReleaseLocks() => Release(Rows.Locked);

    /// <summary>Releases holds. Nothing waits for the replies.</summary>
    private void Release(IEnumerable<TransactionRow> rows)
    {
        foreach (TransactionRow row in rows)
        {
            Send(row, LockCommands.Release);
            row.Drop();
        }
        Expect();
    }

    private void Send(TransactionRow row, string command) => context.Issue(NewRequest(row, command));

    private Request NewRequest(TransactionRow row, string command) => LockCommands.NewRequest(context, command, row.Keyspace, row.Key, row.LockId);
}
