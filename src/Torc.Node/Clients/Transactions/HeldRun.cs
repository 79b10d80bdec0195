// Runs a Transaction on keys that it holds, when an OptimisticRun is not possible or keeps failing. A hold reserves a
// key at its coordinator, so that other requests for the key queue behind it.
//
//   1. Each key's coordinator holds the key and returns its row. HoldOrder keeps transactions from deadlocking.
//   2. The commands run on this node, on those rows (TransactionExecutor). If a command needs another key, that key is
//      held too and all commands run again, which is safe because nothing has been sent yet. Commands on a large row
//      are sent to its coordinator in the same way (RemoteCommands).
//   3. All keys are committed as one write batch (HeldCommit), and the holds are released.
//
// Held rows may be from different points in time until the commit has validated them. Any effect that is visible before
// the commit, such as a script's flush (FLUSHDB or FLUSHALL) or an error that ends the transaction, therefore first
// validates the reads so far (ValidateReads).
//
// A key that a change feed covers also needs its outboxes, the internal rows that buffer feed entries until the feed's
// relay moves them into a stream.

using System.Text;
using Torc.Core.Feeds;
using Torc.Core.Maps;
using Torc.Node.Clients.Feeds;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Node.Replication.Transactions.Holds;

namespace Torc.Node.Clients.Transactions;

internal sealed class HeldRun(Transaction transaction, ITransactionBody body)
{
    private const int AttemptsMax = 20;

    /// <summary>Later retries after a conflict wait for a random time of up to <see cref="BackoffMsMax"/>.</summary>
    private const int ImmediateRetriesMax = 2;

    private const int BackoffMsMax = 60;

    /// <summary>See <see cref="TryKeepTurn"/>.</summary>
    private const int RetriesInTurnMax = 8;

    /// <summary>
    /// Large values are sent to the replicas in chunks before the commit. With more chunks than this, the transaction
    /// releases its keys during the transfer, so as not to block other clients, and runs again afterward.
    /// </summary>
    private const int HeldChunksMax = 64;

    /// <summary>How long a transaction waits for held keys, from its start or its last wait for memory.</summary>
    private const int WaitMsMax = 10_000;

    private const int MemoryWaitMsMax = 60_000;

    private readonly PlanContext _context = transaction.Context;
    private readonly TransactionRows _rows = transaction.Rows;
    private readonly HoldOrder _order = new(transaction.Rows);
    private Phase _phase;
    private int _attempts, _slowAttempts; // _slowAttempts counts the commits that aborted for taking too long
    private bool _isConfirmed; // the reads were validated after the last key was held
    private bool _isRerunPlanned; // this attempt has only prepared the next one, and has lost no race
    private bool _copiesValues; // too few replicas could hand over a moved value
    private bool _loadsFirst; // a hold has ended during an evaluation, perhaps because its row took long to load

    // The current round of requests to coordinators, in the phases Holding and Evaluating.
    private readonly List<TransactionRow> _asked = []; // in the order of the requests
    // The number ("part") of the round's first request, the count of replies, and how many of them confirm a hold.
    private int _firstPart, _answered, _stillHeld;
    private byte[]? _error;

    private HoldCheck? _check;
    private Action<bool>? _onValidated;
    private TransactionChunks? _chunks;
    private HeldCommit? _commit;
    private LegacyCommit? _legacyCommit;
    private Transaction? _afterFlush;
    private int _pausePart; // the number of the request whose reply ends a pause
    private long? _lastMemoryWaitMicros;
    private bool? _ignoresValues, _mayMoveValues;

    /// <summary>Which replies the run is waiting for.</summary>
    private enum Phase
    {
        /// <summary>
        /// Coordinators hold keys and return their rows. The body also runs in this phase, with no request in flight.
        /// </summary>
        Holding,

        /// <summary>Coordinators evaluate commands on large rows, without storing the results.</summary>
        Evaluating,

        /// <summary>A quorum confirms that the held keys are unchanged (<see cref="HoldCheck"/>).</summary>
        Validating,

        /// <summary>
        /// Rows whose last write may not have reached a quorum are written again, unchanged, so that the values that
        /// the transaction has read cannot be lost.
        /// </summary>
        Rewriting,

        SendingChunks,
        Committing,

        /// <summary>Each partition commits separately, or there is nothing to write.</summary>
        CommittingByPartition,

        /// <summary>
        /// A second transaction writes the keys that a script set after a flush (<see cref="RowsAfterFlush"/>).
        /// </summary>
        WritingAfterFlush,

        BackingOff,

        /// <summary>The transaction holds no keys, and waits for memory for their values.</summary>
        AwaitingMemory,
    }

    /// <summary>Whether the held rows may still be from different points in time.</summary>
    public bool NeedsValidation => !_isConfirmed && ReadRows.Any();

    /// <summary>The keys whose values the current run may depend on.</summary>
    private IEnumerable<TransactionRow> ReadRows => _rows.Held.Where(static row => !row.IsFlushed);

    /// <summary>
    /// Whether all commands only test, delete or replace their keys, so that the old values are not needed.
    /// </summary>
    private bool IgnoresValues => Session.View.Map!.Level >= ClusterLevel.HoldsWithoutValues
        && (_ignoresValues ??= (body.QueuedCommands ?? [_context.Call]).All(static command =>
            command.Spec.Has(CommandTraits.IgnoresValues) || command.Spec.IsPlainSet(command.Arguments)));

    private bool MayMoveValues => _mayMoveValues ??= (body.QueuedCommands ?? [_context.Call]).Any(static command =>
        command.Spec.Has(CommandTraits.MovesValue) || command.Spec.IsScript);

    private long ValueBytesMax => Session.Node.TransactionMemory.ValueBytesMax;

    private Session Session => _context.Session;

    public void OnReply(int part, ReadOnlySpan<byte> reply)
    {
        switch (_phase)
        {
            case Phase.Holding or Phase.Evaluating when part >= _firstPart:
                OnRowReply(part - _firstPart, reply);
                break;
            case Phase.Validating:
                _check!.OnReply(part, reply);
                if (_check.IsDone)
                    EndValidation(!_check.IsLost);
                break;
            case Phase.Rewriting or Phase.Committing when part == _commit!.Part:
                EndCommit(_commit, reply);
                break;
            case Phase.SendingChunks:
                _chunks!.OnReply(part, reply);
                EndSendingChunks(_chunks);
                break;
            case Phase.CommittingByPartition:
                _legacyCommit!.OnReply(part, reply);
                EndLegacyCommit(_legacyCommit);
                break;
            case Phase.WritingAfterFlush:
                _afterFlush!.OnReply(part, reply);
                break;
            case Phase.AwaitingMemory when part == _pausePart && ReplyReader.IsError(reply):
                Fail(ReplyReader.ErrorText(reply));
                break;
            case Phase.BackingOff or Phase.AwaitingMemory when part == _pausePart:
                HoldNext();
                break;
            default:
                break; // the reply to an earlier request, such as a release
        }
    }

    /// <summary>
    /// Called when the client has disconnected. Releases the holds, unless a per-partition commit has taken them over.
    /// </summary>
    public void Close()
    {
        _context.ReleaseMemory();
        if (_phase == Phase.WritingAfterFlush)
            _afterFlush!.Close();
        else if (_phase is Phase.Rewriting or Phase.Committing)
            _commit!.Abandon();
        if (_phase == Phase.CommittingByPartition || _context.IsInUseByShard)
            return;
        foreach (TransactionRow row in _asked.Where(static row => !row.IsHeld))
            _context.Issue(NewRequest(row, HoldCommands.Release));
        ReleaseAll();
    }

    /// <summary>Asks for the next keys in <see cref="HoldOrder"/>, or runs the body if all are held.</summary>
    public void HoldNext()
    {
        if (_rows.Count > Transaction.KeysMax)
        {
            string note = _rows.CountKeys() < _rows.Count ? ", and a key counts again for each change feed" : "";
            FailIfValid(Encoding.ASCII.GetBytes(
                $"ERR a transaction or script can use at most 100000 keys{note}; split it into batches"));
            return;
        }
        // A script that has flushed must keep its holds and finish, because it could not run again in the same way.
        bool mayReserve =
            Session.Node.TransactionMemory.IsLimited && !transaction.Flushes.HasChanges && body is not RowsAfterFlush;
        if (mayReserve && !TryReserveMemory())
            return;
        BeginRound();
        _order.TakeNext(_asked, mayReserve ? _context.Memory!.RoundKeys : int.MaxValue);
        if (_asked.Count == 0)
        {
            if (!TryEvaluateRemotely())
                transaction.RunOnHeldRows();
            return;
        }
        _isConfirmed = false;
        bool ignoresValues = IgnoresValues;
        ulong flags = (_attempts > 0 ? HoldClaim.IsRetry : 0) | (_rows.Held.Any() ? HoldClaim.HoldsOtherKeys : 0)
            | (MayMoveValues ? HoldClaim.MayMoveValue : 0) | (MayMoveValues && !_loadsFirst ? HoldClaim.DefersLoad : 0);
        foreach (TransactionRow row in _asked.ToArray())
        {
            row.HoldId = Session.NextUniqueId() | flags;
            flags |= HoldClaim.RequestsOtherKeys;
            row.HoldRequestedMicros = Session.Now.MonotonicMicros;
            Request request = NewRequest(row, HoldCommands.Hold);
            if (!_order.MayWait)
                request.Arguments.Add(HoldCommands.NoWait);
            row.FeedCapture = RowFeedCapture.Of(Session.View.Map!.Feeds, row.StorageKeyspace, row.Key);
            bool isOutbox = row.StorageKeyspace == FeedKeys.OutboxKeyspace;
            if (!_context.Call.RequestId.IsNone && !isOutbox)
                HoldCommands.AddRequestIdToCheck(request, _context.Call.RequestId);
            else if (ignoresValues && !FeedNeedsValue(row) && !isOutbox)
                request.Arguments.Add(HoldCommands.NoValue);
            _context.Issue(request);
        }
    }

    /// <summary>
    /// Called when the body has run to its end, or to a limit. Fetches any rows or remote results that it lacked, fails
    /// or commits.
    /// </summary>
    public void OnBodyDone()
    {
        if (!transaction.IsMissingRows && transaction.LimitError is null)
            ReportExpiries();
        transaction.EndFeedEntries();
        if (transaction.IsMissingRows)
            HoldNext();
        else if (transaction.LimitError is { } error)
            FailIfValid(error);
        else if (!TryEvaluateRemotely())
            Commit();
    }

    /// <summary>
    /// Returns true if the reads so far are known to be consistent. Otherwise starts to validate them, and later
    /// resumes or restarts the body.
    /// </summary>
    public bool TryValidateReads()
    {
        if (transaction.BeginUsingWholeValues())
        {
            _isRerunPlanned = true;
            RunAgain();
            return false;
        }
        if (!NeedsValidation)
            return true;
        ValidateReads(isValid => ContinueOrRunAgain(isValid, () => body.OnValidated(transaction)));
        return false;
    }

    public void Discard()
    {
        transaction.UndoRun();
        ReleaseAll();
        _context.ReleaseMemory();
        body.OnDone(transaction);
    }

    /// <summary>Releases all keys and starts over, after a hold was lost or a key has changed.</summary>
    public void RunAgain()
    {
        ReleaseAll();
        // A distant node loses every race for a busy key, and each attempt takes it several long round trips.
        bool isHopeless = !_isRerunPlanned && Session.View.IsDistant(Session.View.Self) && Session.Now.MonotonicMicros
            - transaction.StartedMicros > Session.Node.Options.OperationTimeoutMs * Instant.MicrosPerMs / 2;
        _isRerunPlanned = false;
        if (isHopeless)
            transaction.ReportFailure(
                "BUSY this node is too far from the others to get the transaction's keys; use another node"u8);
        else if (++_attempts >= AttemptsMax)
            transaction.ReportFailure(
                "BUSY the transaction kept losing its locks because coordinators were too slow; try again later"u8);
        else if (_attempts > ImmediateRetriesMax)
            BackOff();
        else
            HoldNext();
    }

    private bool FeedNeedsValue(TransactionRow row) => row.FeedCapture is { } capture
        && (capture.Values.HasFlag(FeedValues.Old) || Session.View.Map!.Level < ClusterLevel.LargeCoveredWrites);

    /// <summary>Returns false if the transaction has failed instead, or has released its keys to wait.</summary>
    private bool TryReserveMemory()
    {
        MemoryReservation memory = _context.Memory ??= new MemoryReservation(Session.Node.TransactionMemory);
        long heldBytes = _rows.Held.Sum(static row => (long)row.LoadedBytes);
        int heldKeys = _rows.Held.Count();
        if (heldBytes > ValueBytesMax)
        {
            FailForSize();
            return false;
        }
        long nowMicros = Session.Now.MonotonicMicros;
        int missingKeys = _rows.Count - heldKeys;
        // Even a value that the commands ignore is loaded at its coordinator, so its size must limit how many keys are
        // requested at once.
        memory.Sample(IgnoresValues ? _rows.Held.Sum(static row => (long)row.StoredBytes) : heldBytes, heldKeys);
        // The values are in memory already if all keys are held, so waiting would gain nothing.
        if (missingKeys == 0 || memory.TryReserveNextRound(heldBytes, missingKeys, _order.WasRefused, nowMicros))
            return true;
        if (nowMicros - transaction.StartedMicros > MemoryWaitMsMax * Instant.MicrosPerMs && heldKeys == 0)
        {
            Fail("BUSY other transactions are using the memory for large values; try again later"u8);
            return false;
        }
        ReleaseAll();
        _rows.FreeValues();
        _lastMemoryWaitMicros = nowMicros;
        Pause(Phase.AwaitingMemory, Session.Node.Options.TickIntervalMs / 2);
        return false;
    }

    private void FailForSize() => FailIfValid(Encoding.ASCII.GetBytes(
        $"ERR the values of these keys are over the limit of {ValueBytesMax} bytes for one command, transaction or "
        + "script; use fewer keys at a time, or raise maxmemory"));

    /// <summary>Begins a new round of requests. Replies to earlier ones are ignored from now on.</summary>
    private void BeginRound(Phase phase = Phase.Holding)
    {
        _phase = phase;
        _firstPart = _context.IssuedCount;
        _answered = 0;
        _stillHeld = 0;
        _error = null;
        _asked.Clear();
    }

    private void OnRowReply(int index, ReadOnlySpan<byte> reply)
    {
        _answered++;
        if (ReplyReader.IsError(reply))
            _error ??= ReplyReader.ErrorText(reply).ToArray();
        else if (reply.SequenceEqual(HoldCommands.WaitTimedOutReply))
            _error ??= Encoding.ASCII.GetBytes(ErrorKinds.KeyLocked); // the hold ended before it was granted
        else if (!ReplyReader.IsNull(reply))
            Take(_asked[index], reply);
        if (_answered < _asked.Count)
            return;
        _loadsFirst |= _phase == Phase.Evaluating && _stillHeld < _asked.Count;
        if (_phase == Phase.Evaluating && PausedRequests.IsAnyPause(_error))
        {
            if (PausedRequests.IsError(_error))
                _attempts--; // the attempts continue each other's work
            _isRerunPlanned = true;
        }
        if (_phase == Phase.Evaluating && !_error.AsSpan().StartsWith("ERR"u8)
            && !_error.AsSpan().StartsWith("DAMAGED"u8))
            ContinueOrRunAgain(_stillHeld == _asked.Count, transaction.RunOnHeldRows);
        else if (_error is not null)
            OnRoundFailed(_error);
        else
            HoldNext();
    }

    private void Take(TransactionRow row, ReadOnlySpan<byte> reply)
    {
        _stillHeld++;
        if (_phase == Phase.Holding)
            row.TakeHoldReply(reply);
        else
            row.TakeRemoteReply(reply);
    }

    private void OnRoundFailed(byte[] error)
    {
        long? waitedMicros = Session.Now.MonotonicMicros - (_lastMemoryWaitMicros ?? transaction.StartedMicros);
        bool isLate = waitedMicros > WaitMsMax * Instant.MicrosPerMs;
        if (ErrorKinds.Of(error) == ErrorKind.KeyLocked && !isLate)
        {
            Release(_order.MayWait ? _rows.Held : _order.OnRefused(_asked.Count));
            HoldNext();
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

    /// <summary>
    /// Asks coordinators to evaluate the last run's commands on large rows. After a flush, such rows are fetched in
    /// full instead. Returns false if there is nothing to request.
    /// </summary>
    private bool TryEvaluateRemotely()
    {
        if (!transaction.HasRemoteRows)
            return false;
        BeginRound(Phase.Evaluating);
        bool hasFlushed = transaction.Flushes.HasFlushed;
        TransactionRow[] remote = [.. _rows.Held.Where(static row => row.IsRemote)];
        if (hasFlushed)
        {
            _asked.AddRange(remote);
        }
        else if (!EvaluationOrder.TryTakeNext(remote, ValueBytesMax, _asked))
        {
            FailForSize();
            return true;
        }
        foreach (TransactionRow row in _asked)
        {
            Request request = NewRequest(row.Origin ?? row, RemoteRunCommand.Name);
            row.Remote!.AddArguments(request.Arguments, transaction.Now, _context.Session.View, fetchesRow: hasFlushed);
            _context.Issue(request);
        }
        return _asked.Count > 0;
    }

    /// <summary>
    /// Asks a quorum to confirm that each key is unchanged. That is not enough for a row whose last write may not have
    /// reached a quorum, because that write could still be lost. A batch without the run's changes rewrites such rows,
    /// and the run is repeated.
    /// </summary>
    private void ValidateReads(Action<bool> onValidated)
    {
        if (!NeedsValidation)
        {
            onValidated(true);
            return;
        }
        if (!ReadRows.Any(static row => row.MayLackQuorum) || _rows.Held.Any(static row => row.Base is null))
        {
            BeginCheck(ReadRows, onValidated);
            return;
        }
        transaction.UndoRun();
        transaction.IsMissingRows = false;
        ReportExpiries();
        if (transaction.IsMissingRows || transaction.FeedOverflow != OutboxOverflow.None
            || _rows.Held.Any(static row => row.IsRemote && !row.Remote!.AreResultsKnown))
        {
            _isRerunPlanned = true;
            RunAgain(); // the next attempt also holds the outboxes that the rewrite needs
            return;
        }
        foreach (TransactionRow row in _rows.Held)
            row.EndRun();
        _onValidated = onValidated;
        BeginBatch(Phase.Rewriting);
    }

    /// <summary>
    /// Adds change feed entries for expired data, because even a rewrite of an unchanged row removes that data.
    /// </summary>
    private void ReportExpiries()
    {
        for (int index = 0; index < _rows.Count; index++)
        {
            if (_rows[index].IsHeld && _rows[index].HasUnreportedExpiry(transaction.Now.EarliestMs))
                new TransactionExecutor(transaction).Expire(_rows[index]);
        }
    }

    /// <summary>Releases the keys while the relay empties an outbox, or fails.</summary>
    private void OnOutboxOverflow()
    {
        if (transaction.FeedOverflow == OutboxOverflow.TooLarge)
        {
            FailIfValid(OutboxWriter.TooLargeError.ToArray());
        }
        else if (++_attempts >= AttemptsMax)
        {
            Fail(OutboxWriter.FullError);
        }
        else
        {
            ReleaseAll();
            BackOff();
        }
    }

    private void BeginCheck(IEnumerable<TransactionRow> rows, Action<bool> onValidated)
    {
        _phase = Phase.Validating;
        _onValidated = onValidated;
        _check = new HoldCheck(_context, rows);
    }

    private void EndValidation(bool isValid)
    {
        _isConfirmed = isValid;
        BeginRound();
        _onValidated!(isValid);
    }

    private void ContinueOrRunAgain(bool isValid, Action next)
    {
        if (isValid)
            next();
        else
            RunAgain();
    }

    private void Commit()
    {
        Check.That(!transaction.IsMissingRows); // such a run has treated keys that it does not hold as missing
        if (transaction.Flushes.HasDiverged)
        {
            Fail("another client changed the keys that the script had read"u8);
            return;
        }
        if (transaction.FeedOverflow != OutboxOverflow.None)
        {
            OnOutboxOverflow();
            return;
        }
        foreach (TransactionRow row in _rows.Held)
            row.EndRun();
        if (transaction.Flushes.HasFlushed)
            Release(_rows.Held.Where(static row => row is { IsFlushed: true, IsChanged: false }));
        if (_rows.Held.Any(row => row.IsTooLongFor(Session.Node.Shards[0].For.Execution)))
        {
            FailIfValid(Encoding.ASCII.GetBytes(
                $"{ErrorKinds.ValueTooLarge}: a transaction or script can add at most a quarter of a segment "
                + "(segment-bytes) to a large value, and cannot exceed the size limit of its type"));
        }
        else if (_rows.ToBeWritten.Any(static row => row.IsFlushed))
        {
            WriteAfterFlush();
        }
        else if (!TrySendChunks())
        {
            // A write batch validates each row against its base, the state in which it was read. Rows have no base in a
            // cluster that still uses the legacy commit protocol.
            if (_rows.ToBeWritten.Any() && _rows.Held.All(static row => row.Base is not null))
                BeginBatch(Phase.Committing);
            else if (!TryExtend())
                EndWithoutBatch();
        }
    }

    private void WriteAfterFlush()
    {
        var rows = new RowsAfterFlush(_rows.Held, transaction.Now.EarliestMs, EndAfterFlush, body);
        Release(_rows.Held.Where(static row => row.IsFlushed));
        _phase = Phase.WritingAfterFlush;
        // Presetting the outcome makes the second transaction skip the optimistic run.
        _afterFlush = new Transaction(_context, rows) { OptimisticOutcome = BatchOutcome.Rejected };
        _rows.MoveHeldTo(_afterFlush.Rows);
        rows.Begin(_afterFlush);
    }

    private void EndAfterFlush(bool isWritten)
    {
        BeginRound();
        ContinueOrRunAgain(isWritten, transaction.End);
    }

    /// <summary>Returns false if the replicas already have all the chunks that the changes need.</summary>
    private bool TrySendChunks()
    {
        Shard anyShard = Session.Node.Shards[0];
        if (MayMoveValues && !_copiesValues)
            Handovers.Choose(_rows.Held, Session.View.Map!, anyShard.For.Core);
        foreach (TransactionRow row in _rows.Held.Where(row => row.NeedsChunks(anyShard.For.Core) && !row.IsHandedOver))
        {
            // The chunks of a manifest were stored before the transaction began, unless it was moved from another key,
            // or extends a string on the chunks of the key's coordinator, which the other replicas need not share.
            if (!row.IsManifest || row.Origin is not null || _context.Call.Spec.Has(CommandFlags.UpdatesRange))
                (_chunks ??= new TransactionChunks(_context)).Add(row, anyShard);
        }
        if (_chunks?.Waiting > HeldChunksMax && ++_attempts < AttemptsMax / 4)
        {
            ReleaseAll();
            _chunks.StageTrees(); // has the replicas confirm that they received all pages of a large collection
        }
        _chunks?.Advance();
        if (_chunks is not { IsInFlight: true })
            return false;
        _phase = Phase.SendingChunks;
        return true;
    }

    private void EndSendingChunks(TransactionChunks chunks)
    {
        if (chunks.IsInFlight)
            return;
        if (chunks.Error is { } error)
            Fail(error);
        else if (_rows.Held.Any())
            Commit();
        else
            HoldNext();
    }

    private void BeginBatch(Phase phase)
    {
        _phase = phase;
        _commit = new HeldCommit(transaction, _attempts, _slowAttempts);
    }

    private void EndCommit(HeldCommit commit, ReadOnlySpan<byte> reply)
    {
        if (_phase == Phase.Rewriting && commit.Result?.Outcome == BatchOutcome.Committed)
        {
            foreach (TransactionRow row in _rows.ToBeWritten)
                row.OnRewritten();
            _isRerunPlanned = true;
            EndValidation(isValid: false);
            return;
        }
        if (TryKeepTurn(commit))
            return;
        bool mustCopy = Handovers.HaveFailed(commit.Result, _rows.Held);
        if (mustCopy || (_attempts < AttemptsMax / 2 && commit.TryRepairFullRows(_context)))
        {
            _copiesValues |= mustCopy;
            _isRerunPlanned = true;
            RunAgain();
            return;
        }
        ReleaseAll();
        switch (commit.Result)
        {
            case null:
                transaction.ReportFailure(ReplyReader.ErrorText(reply));
                break;
            case { Outcome: BatchOutcome.Committed }:
                OnCommitted();
                break;
            case { Error: { } error }:
                transaction.ReportFailure(Encoding.ASCII.GetBytes(error));
                break;
            case { Outcome: BatchOutcome.Unavailable } when _attempts >= ImmediateRetriesMax && !commit.FailedAfterPartitionMove:
                transaction.ReportFailure(Encoding.UTF8.GetBytes(
                    "UNAVAILABLE too few replicas accepted the transaction, so it changed nothing; "
                    + (Session.View.OutageAdvice ?? "wait for nodes to come back (torc status lists them)")));
                break;
            default:
                _slowAttempts += commit.Result.Outcome == BatchOutcome.TooSlow ? 1 : 0;
                commit.RewriteLaggingRows(_context);
                RunAgain();
                break;
        }
    }

    /// <summary>
    /// Retries a blocking command's aborted commit without releasing its key, which would let the next blocked client
    /// overtake it. The hold is still usable, because no replica stored the aborted write. After a conflict with a
    /// feed's relay, only the outboxes are held again. Any other conflict is usually the previous client's lock on a
    /// replica that has not applied that commit yet, so a quorum first confirms that the holds are still valid.
    /// </summary>
    private bool TryKeepTurn(HeldCommit commit)
    {
        if (body is not BlockingPlan || _phase != Phase.Committing || _attempts >= RetriesInTurnMax
            || commit.Result is not { Outcome: BatchOutcome.Conflict, Error: null, Refusals.Count: > 0 } result)
            return false;
        bool isOutbox = result.Refusals.Any(static refusal => refusal.Key.Entry.Keyspace == FeedKeys.OutboxKeyspace);
        if (!isOutbox && result.Refusals.Any(static refusal => refusal.Vote != KeyVote.Conflict))
            return false;
        _attempts++;
        if (isOutbox)
        {
            Release(_rows.Held.Where(static row => row.StorageKeyspace == FeedKeys.OutboxKeyspace));
            HoldNext();
        }
        else
        {
            BeginCheck(_rows.Held, isValid => ContinueOrRunAgain(isValid, HoldNext));
        }
        return true;
    }

    /// <summary>
    /// Checks the holds on several keys before a commit by partition, which validates nothing. Keys that were only read
    /// must be unchanged, and holds that are about to expire must be extended. Returns false if no check is needed.
    /// </summary>
    private bool TryExtend()
    {
        if (!_rows.Held.Skip(1).Any())
            return false;
        long halfTimeoutMicros = Session.Node.Options.OperationTimeoutMs * Instant.MicrosPerMs / 2;
        bool isLate = _rows.Held.Any(row => row.HoldRequestedMicros < Session.Now.MonotonicMicros - halfTimeoutMicros);
        bool isAlone = Session.View.Map!.Nodes.Count == 1 && Session.Node.Shards.Count == 1;
        TransactionRow[] asked =
            [.. _rows.Held.Where(row => isLate || !(isAlone || _isConfirmed || row.IsToBeWritten))];
        if (asked.Length == 0)
            return false;
        BeginCheck(asked, isValid => ContinueOrRunAgain(isValid, Commit));
        return true;
    }

    /// <summary>Ends a read-only transaction, or commits one that writes with the legacy protocol.</summary>
    private void EndWithoutBatch()
    {
        TransactionRow[] onlyRead = [.. _rows.Held.Where(static row => !row.IsToBeWritten)];
        Release(onlyRead);
        if (!_rows.ToBeWritten.Any())
        {
            _rows.Drop();
            BeginRound();
            OnCommitted();
            return;
        }
        _phase = Phase.CommittingByPartition;
        // Full replicas refuse a batch, although they accept a single write that frees space.
        bool dependsOnReads = onlyRead.Length > 0 && _rows.ToBeWritten.Any(static row => row.IsChanged);
        bool isAnyNodeFull = Session.View.Peers.Any(static peer => peer.HasFullDisk);
        _legacyCommit = new LegacyCommit(_context, transaction.Now, alwaysBatches: dependsOnReads && !isAnyNodeFull);
        _legacyCommit.Begin(_rows.ToBeWritten);
        EndLegacyCommit(_legacyCommit);
    }

    private void EndLegacyCommit(LegacyCommit commit)
    {
        if (!commit.IsOver)
            return;
        _rows.Drop();
        BeginRound();
        if (commit.IsCommitted)
            OnCommitted();
        else if (commit.MayRunAgain && ++_attempts < AttemptsMax)
            HoldNext();
        else
            transaction.ReportFailure(commit.Error);
    }

    private void OnCommitted()
    {
        bool isLegacy = Session.View.Map!.Level < ClusterLevel.AtomicCommits;
        if (body is not RowsAfterFlush) // the script's outer transaction is counted instead
            Session.Node.Shards[0].WriteCounts.CountFromSession(isLegacy ? WriteRoute.Legacy : WriteRoute.Holds);
        _rows.AddExpiredEvents(transaction);
        transaction.End();
    }

    private void Fail(ReadOnlySpan<byte> error)
    {
        ReleaseAll();
        transaction.ReportFailure(error);
    }

    /// <summary>
    /// Fails with the error if the reads so far are valid, and otherwise retries. Inconsistent reads may have caused
    /// the error, for example by making a script use the wrong keys.
    /// </summary>
    private void FailIfValid(byte[] error) => ValidateReads(isValid =>
    {
        if (!isValid)
            _rows.RemoveUnheld();
        ContinueOrRunAgain(isValid, () => Fail(error));
    });

    /// <summary>
    /// Waits for a random time, so that coordinators that keep preempting each other get out of step.
    /// </summary>
    private void BackOff() => Pause(Phase.BackingOff, Session.Random.Below(BackoffMsMax));

    private void Pause(Phase phase, int ms)
    {
        Request pause = _context.NewRequest(InternalCommands.AwaitTick);
        NumberArgument.Add(pause.Arguments, (ulong)ms);
        _phase = phase;
        _pausePart = _context.IssueToPartition(pause, 0);
    }

    private void ReleaseAll() => Release(_rows.Held);

    /// <summary>Releases holds. Nothing waits for the replies.</summary>
    private void Release(IEnumerable<TransactionRow> rows)
    {
        foreach (TransactionRow row in rows)
        {
            _context.Issue(NewRequest(row, HoldCommands.Release));
            row.OnHoldEnded();
        }
        BeginRound();
    }

    private Request NewRequest(TransactionRow row, string command) =>
        HoldCommands.NewRequest(_context, command, row.Keyspace, row.Key, row.HoldId);
}
