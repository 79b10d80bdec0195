// Runs commands atomically: MULTI … EXEC, a script, or a command on several keys. See docs/internals/transactions.md.
//
// A transaction first runs optimistically within one turn (processing pass) of a shard (OptimisticRun). If that is not
// possible or keeps failing, it holds its keys, which reserves them at their coordinators, before it runs (HeldRun).
// This class chooses between the two, and has the state that the body (the commands or script) sees in both: the rows,
// the time, and the messages and notifications to publish after the commit.

using System.Text;
using Torc.Core.Feeds;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Clients.Feeds;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Node.Replication.Transactions.Homes;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Transactions;

internal sealed class Transaction(PlanContext context, ITransactionBody body)
{
    /// <summary>The number of keys that one transaction may use.</summary>
    public const int KeysMax = TransactionRow.CountMax;

    /// <summary>How often a transaction waits for a held key to become free before it queues for a hold.</summary>
    private const int HolderWaitsMax = 2;

    private Phase _phase;
    private TransactionRows? _rows; // null until a key is added, which an optimistic run rarely needs
    private List<(Request Request, int At)>? _messages;
    private ByteWriter? _events;
    private KeyPositions.KeyIndexEnumerator? _keysOfCall;
    private OptimisticRun? _optimistic;
    private HeldRun? _held;
    private FlushState? _flushes;
    private OutboxWriter? _outboxes; // writes the current run's change feed entries
    private int _holderWaits, _holderPart; // how often WaitForHolder has run, and the number of its last request

    /// <summary>Which replies the transaction is waiting for.</summary>
    private enum Phase
    {
        /// <summary>No replies. The transaction has not begun, or an optimistic run has decided its outcome.</summary>
        Idle,

        Optimistic,

        /// <summary>A read is queued behind another transaction's hold (<see cref="WaitForHolder"/>).</summary>
        AwaitingHolder,

        /// <summary>
        /// The transaction has committed on the only replica, and may publish its messages once the log has its writes.
        /// </summary>
        AwaitingLog,

        /// <summary>See <see cref="HeldRun"/>.</summary>
        Held,
    }

    public PlanContext Context => context;

    /// <summary>
    /// Whether the body is running in a shard's turn, where it must neither modify the session nor wait.
    /// </summary>
    public bool IsRunningOnShard => Workspace is not null;

    /// <summary>The rows on which the body runs during a shard's turn, or null outside a turn.</summary>
    public Workspace? Workspace { get; private set; }

    /// <summary>
    /// Whether the keys in the command's arguments are declared, in addition to those from <see cref="Add"/>.
    /// </summary>
    public bool UsesCommandKeys { get; init; }

    /// <summary>
    /// Detects a retry if the call has a request ID. With <see cref="UsesCommandKeys"/>, it uses the first key.
    /// </summary>
    public RetryCheck? RetryCheck { get; set; }

    /// <summary>How an <see cref="OptimisticRun"/> ended for this transaction; null if none has tried it.</summary>
    public BatchOutcome? OptimisticOutcome { get; set; }

    /// <summary>
    /// The route to the shard that stores a large row, if an earlier <see cref="OptimisticRun"/> stopped because it
    /// needed that row.
    /// </summary>
    public HomeRoute? RouteToLargeRow { get; set; }

    public ITransactionBody Body => body;

    public ConsistencyLevel WriteLevel =>
        Levels.AtLeastGlobalQuorum(body.IsRead ? context.Call.ReadLevel : context.Call.WriteLevel);

    /// <summary>
    /// Collects the reads of an EXEC or a script for CLIENT TRACKING. It is null for other commands, whose keys are
    /// taken from their arguments.
    /// </summary>
    public TrackedTransaction? Tracked { get; } = context.Session.Broker.ReadTracker?.TransactionOf(context.Call);

    /// <summary>
    /// Whether only a run on held keys will do. A group has many authors, so it cannot name the writer for CLIENT
    /// TRACKING NOLOOP, and it does not ask the replicas about a request ID.
    /// </summary>
    public bool NeedsHolds => (MayWrite && context.Session.Broker.UsesNoLoop) || !context.Call.RequestId.IsNone;

    public ReadOnlySpan<byte> PendingEvents => _events is null ? default : _events.Written;

    public bool Publishes => _messages is { Count: > 0 } || _events is { Length: > 0 };

    /// <summary>Whether the command has more to do, such as blocking, before the next pipelined one may run.</summary>
    public bool StopsPipeline => body.StopsPipeline;

    /// <summary>
    /// Whether this is the second transaction of a script that ran FLUSHDB, which commits the script's later writes.
    /// </summary>
    private bool FollowsFlush => body is RowsAfterFlush;

    private bool MayWrite => !body.IsRead && context.Call.Spec?.Has(CommandFlags.ReadOnly) != true;

    private HeldRun Held => _held ??= new HeldRun(this, body);

    private KeyPositions.KeyIndexEnumerator KeysOfCall =>
        _keysOfCall ??= (UsesCommandKeys ? context.Call.Spec.Keys : KeyPositions.None).Of(context.Arguments);

    public OutboxWriter Outboxes => _outboxes ??= new OutboxWriter(this);

    /// <summary>
    /// Whether the run's change feed entries exceed the room in their outboxes, the rows that buffer them.
    /// </summary>
    public OutboxOverflow FeedOverflow => _outboxes?.Overflow ?? OutboxOverflow.None;

    public FlushState Flushes => _flushes ??= new FlushState();

    /// <summary>
    /// When the transaction began. <see cref="Begin"/> sets it, because an earlier pipelined command may block after
    /// this object is constructed.
    /// </summary>
    public long? StartedMicros { get; private set; }

    /// <summary>The time that all commands of a run see.</summary>
    public Instant Now { get; private set; }

    /// <summary>The keyspace notifications to publish after the commit.</summary>
    public ByteWriter Events => _events ??= new ByteWriter(64);

    /// <summary>The messages to publish after the commit, each with the position of its reply.</summary>
    public IReadOnlyList<(Request Request, int At)> Messages =>
        (IReadOnlyList<(Request, int)>?)_messages ?? [];

    public void Publish(Request request, int at)
    {
        Request message = context.Session.RentRequest();
        message.Arguments.CopyFrom(request.Arguments);
        message.Spec = request.Spec;
        message.Kind = request.Kind;
        message.Keyspace = request.Keyspace;
        message.Protocol = request.Protocol;
        (_messages ??= []).Add((message, at));
    }

    /// <summary>
    /// Whether the run has used a key that is not held, or a command that a large row's coordinator has not evaluated
    /// yet. Such a run only discovers what is needed, and is repeated.
    /// </summary>
    public bool IsMissingRows { get; set; }

    /// <summary>
    /// The error that fails the transaction because this run has exceeded a limit (<see cref="LimitErrors"/>), or null.
    /// Such a run is never committed.
    /// </summary>
    public byte[]? LimitError { get; private set; }

    /// <summary>
    /// Whether any row is so large that its coordinator evaluates the commands. All runs must then see the same time,
    /// or a script might issue different commands in every run.
    /// </summary>
    public bool HasRemoteRows { get; private set; }

    /// <summary>
    /// Whether RENAME, COPY and MOVE have to read their values in one piece, because a script flushes a database. The
    /// flush could delete the chunks before the commit has copied them.
    /// </summary>
    public bool NeedsWholeValues { get; private set; }

    /// <summary>Whether one of those commands has asked a large row's coordinator for its manifest.</summary>
    public bool HasAskedForManifest { get; set; }

    /// <summary>Sets <see cref="NeedsWholeValues"/>. Returns true if the body has to run again for that.</summary>
    public bool BeginUsingWholeValues()
    {
        bool mustRunAgain = HasAskedForManifest && !NeedsWholeValues;
        NeedsWholeValues = true;
        return mustRunAgain;
    }

    /// <summary>
    /// Returns a key's row for a command to run on. If the row is not loaded, the run becomes incomplete.
    /// </summary>
    public TransactionRow Find(byte keyspace, ReadOnlySpan<byte> key)
    {
        TransactionRow row =
            Workspace?.Find(context.Databases.StorageIdOf(keyspace), key) ?? Rows.FindOrAdd(keyspace, key);
        IsMissingRows |= !row.IsHeld;
        return row;
    }

    /// <summary>Completes the run's change feed entries, after its last command.</summary>
    public void EndFeedEntries() => _outboxes?.EndRun();

    /// <summary>Records a command's limit error, unless the run has one already.</summary>
    public void FailForLimit(CommandSpec command, ReadOnlySpan<byte> error)
    {
        // A flush cannot be undone, and one that has timed out may have taken effect.
        bool mayHaveChanged = _flushes is { HasChanges: true } || ErrorKinds.CodeOf(error) == "TIMEOUT";
        string note = mayHaveChanged || body.Description is null
            ? ""
            : $" (in '{command.Name}'; {body.Description} changed nothing)";
        LimitError ??= [.. error, .. Encoding.ASCII.GetBytes(note)];
    }

    /// <summary>Makes the run fail with an error as soon as its reads are confirmed.</summary>
    public void FailRun(ReadOnlySpan<byte> error) => LimitError = error.ToArray();

    /// <summary>Declares a key before the transaction begins.</summary>
    public void Add(byte keyspace, ReadOnlySpan<byte> key) => Rows.FindOrAdd(keyspace, key);

    public void Begin()
    {
        StartedMicros ??= context.Session.Now.MonotonicMicros;
        _phase = Phase.Idle;
        if (OptimisticOutcome == BatchOutcome.Committed)
        {
            End();
        }
        else if (OptimisticOutcome == BatchOutcome.Unknown)
        {
            ReportFailure(Encoding.ASCII.GetBytes(BatchResult.Unknown.Error!));
        }
        else if (OptimisticOutcome is null && (_optimistic = OptimisticRun.TryBegin(this, UsesCommandKeys)) is not null)
        {
            _phase = Phase.Optimistic;
        }
        else if (!body.TryRunWithoutHolds(this))
        {
            _phase = Phase.Held;
            foreach (int position in KeysOfCall)
            {
                Add(context.Call.Keyspace, context.Arguments[position]);
                if (!context.Call.RequestId.IsNone)
                    RetryCheck ??= new RetryCheck(context.Call.Keyspace, context.Arguments[position].ToArray());
            }
            AddOutboxes();
            Held.HoldNext();
        }
    }

    /// <summary>
    /// Adds the declared keys to the placement that chooses a shard to run on. Returns false if one of them is held
    /// already.
    /// </summary>
    public bool TryPlace(ref KeyPlacement placement)
    {
        placement.ConsiderRoute(RouteToLargeRow);
        for (int index = 0; index < _rows?.Count; index++)
        {
            if (Rows[index].IsHeld)
                return false;
            placement.Add(Rows[index].StorageKeyspace, Rows[index].Key);
        }
        foreach (int position in KeysOfCall)
            placement.Add(context.Databases.StorageIdOf(context.Call.Keyspace), context.Arguments[position]);
        return true;
    }

    /// <summary>
    /// Adopts the reply and messages that the transaction produced at its home (the shard on another node that ran it),
    /// as if it had run here.
    /// </summary>
    public void TakeResult(CallResult result)
    {
        DiscardEvents();
        body.Usage?.Begin(); // the home has counted the hits and misses
        context.Reply.Truncate(body.ReplyStart);
        context.Reply.Write(result.Reply);
        foreach ((Request message, int at) in result.Messages)
            Publish(message, at < 0 ? at : body.ReplyStart + at);
        if (MayWrite)
            RecordPossibleWrites();
    }

    /// <summary>Records a key that the transaction may write, for a later WAIT.</summary>
    public void RecordWrite(byte storageKeyspace, int partition, ulong keyHash) =>
        context.Session.RecentWrites.Add(
            new RowRange((ushort)partition, storageKeyspace, keyHash), WriteLevel, context.Session.View);

    /// <summary>
    /// Records the writes of a run at a home or in an earlier attempt. Neither reports the keys that were written, and
    /// a script or another plan may write keys that it has not declared, as COPY does in another database.
    /// </summary>
    public void RecordPossibleWrites()
    {
        Session session = context.Session;
        if (body.QueuedCommands?.Any(IsWritingPlan) ?? IsWritingPlan(context.Call))
        {
            session.RecentWrites.AddAll(WriteLevel, session.View);
            return;
        }
        for (int index = 0; index < _rows?.Count; index++)
            RecordWrite(Rows[index].StorageKeyspace, Rows[index].Partition, StableHash.Hash64(Rows[index].Key));
        foreach (int position in KeysOfCall)
        {
            ReadOnlySpan<byte> key = context.Arguments[position];
            int partition = session.View.Map!.PartitionOf(Slots.Of(key));
            RecordWrite(context.Databases.StorageIdOf(context.Call.Keyspace), partition, StableHash.Hash64(key));
        }
    }

    private static bool IsWritingPlan(Request command) =>
        command.Kind == CommandKind.Plan && !command.Spec.Has(CommandFlags.ReadOnly);

    public void DeclareKeys(Workspace workspace)
    {
        workspace.IsReading = body.IsRead;
        for (int index = 0; index < _rows?.Count; index++)
            Declare(workspace, Rows[index].StorageKeyspace, Rows[index].Key);
        foreach (int position in KeysOfCall)
            Declare(workspace, context.Databases.StorageIdOf(context.Call.Keyspace), context.Arguments[position]);
    }

    private void Declare(Workspace workspace, byte keyspace, ReadOnlySpan<byte> key)
    {
        workspace.Declare(keyspace, key);
        foreach (FeedDefinition feed in workspace.Shard.View.Map!.Feeds.CapturingIn(keyspace))
        {
            if (MayWrite && feed.HasStreams && feed.Covers(keyspace, key))
                workspace.Declare(FeedKeys.OutboxKeyspace, FeedKeys.OutboxKey(feed.Id, key));
        }
    }

    /// <summary>
    /// Declares the keys' outboxes, the rows that buffer change feed entries. Holding them together with the keys saves
    /// a run and a round trip.
    /// </summary>
    private void AddOutboxes()
    {
        FeedTable feeds = context.Session.View.Map!.Feeds;
        for (int index = feeds.IsEmpty || !MayWrite ? -1 : Rows.Count - 1; index >= 0; index--)
        {
            foreach (FeedDefinition feed in RowFeedCapture.Of(feeds, Rows[index].StorageKeyspace, Rows[index].Key)?.Feeds ?? [])
                Add(FeedKeys.OutboxKeyspace, FeedKeys.OutboxKey(feed.Id, Rows[index].Key));
        }
    }

    /// <summary>Returns false if the prefetcher had no room for all keys of the call.</summary>
    /// <param name="prefetcher">The prefetcher to add the keys to.</param>
    /// <param name="previous">The arguments of the call before this one. Keys that repeat them are skipped.</param>
    public bool TryPrefetchKeys(Prefetcher prefetcher, CommandBuffer previous)
    {
        foreach (int position in KeysOfCall)
        {
            ReadOnlySpan<byte> key = context.Arguments[position];
            bool isRepeated = position < previous.Count && previous[position].SequenceEqual(key);
            if (!isRepeated && !prefetcher.TryAdd(context.Databases.StorageIdOf(context.Call.Keyspace), key))
                return false;
        }
        return true;
    }

    /// <summary>
    /// Runs in a turn of a shard. Returns false if it has to wait for something, needs its session, or has exceeded a
    /// limit. Only a run on held keys reports a limit, because it can first confirm the reads that led to it.
    /// </summary>
    public bool TryRunIn(Workspace workspace)
    {
        DiscardEvents();
        IsMissingRows = false;
        Now = workspace.Shard.Now;
        Workspace = workspace;
        workspace.IsReading = body.IsRead;
        TransactionOutcome outcome = body.Run(this);
        EndFeedEntries();
        Workspace = null;
        return outcome == TransactionOutcome.Done && FeedOverflow == OutboxOverflow.None && LimitError is null;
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
        // Like the client, subscribers must not hear of a change before it is in the log. LogWaitPart is the number of
        // the request that waits for the log, or -1.
        if (context.LogWaitPart >= 0 && run.Publishes)
            _phase = Phase.AwaitingLog;
        else
            Begin();
    }

    /// <summary>
    /// Queues a read behind the transaction that holds a key, and then runs optimistically again. An optimistic run
    /// fails on a held key, so taking a hold here would force the next transaction to take one too, and a contended key
    /// would never get free of holds.
    /// </summary>
    private void WaitForHolder(byte[] key)
    {
        Request read = context.NewRequest(InternalCommands.ReadMetadata);
        read.Arguments.Add(key);
        _phase = Phase.AwaitingHolder;
        _holderPart = context.Issue(read);
    }

    private void EndHolderWait(ReadOnlySpan<byte> reply)
    {
        if (!ReplyReader.IsError(reply))
            OptimisticOutcome = null;
        Begin();
    }

    /// <summary>Begins with a key that is held already.</summary>
    public void Adopt(byte keyspace, ReadOnlySpan<byte> key, ulong hold, ReadOnlySpan<byte> reply)
    {
        TransactionRow row = Rows.FindOrAdd(keyspace, key);
        row.HoldId = hold;
        row.HoldRequestedMicros = context.Session.Now.MonotonicMicros;
        row.FeedCapture = RowFeedCapture.Of(context.Session.View.Map!.Feeds, row.StorageKeyspace, key);
        row.TakeHoldReply(reply);
    }

    /// <summary>Whether a key is held, and the version of its row.</summary>
    public bool IsHeld(byte keyspace, ReadOnlySpan<byte> key, out Version version)
    {
        TransactionRow? row = IsRunningOnShard ? Find(keyspace, key) : Rows.Find(keyspace, key);
        version = row?.Version ?? Version.None;
        return row is { IsHeld: true };
    }

    public TransactionRows Rows => _rows ??= new TransactionRows(context);

    /// <summary>
    /// Returns the start of a key's value, including its header, or an empty span if the key is not of that type.
    /// </summary>
    public ReadOnlySpan<byte> HeaderOf(RowKind kind, byte keyspace, ReadOnlySpan<byte> key) =>
        (IsRunningOnShard ? Find(keyspace, key) : Rows.Find(keyspace, key)) is { } row ? row.HeaderOf(kind) : default;

    /// <summary>Called when the client has disconnected. Releases the holds that no commit needs.</summary>
    public void Close()
    {
        _optimistic?.Abandon();
        _held?.Close();
    }

    /// <summary>
    /// Takes the reply to a request that the transaction has issued. The part is that request's number.
    /// </summary>
    public void OnReply(int part, ReadOnlySpan<byte> reply)
    {
        switch (_phase)
        {
            case Phase.Optimistic when part == _optimistic!.Part:
                EndOptimistic(_optimistic);
                break;
            case Phase.AwaitingHolder when part == _holderPart:
                EndHolderWait(reply);
                break;
            case Phase.AwaitingLog when context.LogWaitPart < 0:
                _phase = Phase.Idle;
                End();
                break;
            case Phase.Held:
                Held.OnReply(part, reply);
                break;
            default:
                break; // the reply belongs to an earlier attempt
        }
    }

    /// <summary>Runs the body from the start, on the rows that are held now.</summary>
    public void RunOnHeldRows()
    {
        UndoRun();
        IsMissingRows = false;
        _flushes?.BeginRun();
        HasRemoteRows = Rows.Held.Any(static row => row.IsRemote);
        if (!HasRemoteRows || !Rows.Held.Any(static row => row.Remote is { WereEvaluated: true }))
            Now = context.Session.View.Clock.Correct(context.Session.Now);
        Continue(RetryCheck?.TryAnswer(this) == true ? TransactionOutcome.Done : body.Run(this));
    }

    /// <summary>Continues after the body has run on held rows, to its end or until it has to wait.</summary>
    public void Continue(TransactionOutcome outcome)
    {
        if (outcome != TransactionOutcome.Done)
            return;
        RetryCheck?.Record(this);
        if (IsMissingRows && context.IssuedCount == 0)
            Begin(); // a script declared no keys, but has now used some, so a shard can be chosen to run it
        else
            Held.OnBodyDone();
    }

    /// <summary>
    /// Returns true if the reads so far are known to be from a single point in time. Otherwise it validates them, and
    /// then either calls <see cref="ITransactionBody.OnValidated"/> or starts another run.
    /// </summary>
    public bool TryValidateReads() => _held?.TryValidateReads() ?? true;

    /// <summary>
    /// Records that the current run has flushed a database, or made another change that no abort can undo.
    /// </summary>
    /// <param name="isReplay">An earlier run has made the change, and this one has received the recorded reply.</param>
    public void OnExternalChange(bool isReplay)
    {
        Check.That(isReplay || _held is not { NeedsValidation: true });
        Flushes.OnChange(isReplay);
    }

    /// <summary>
    /// Records that the script has flushed one database, or all if <paramref name="keyspace"/> is null.
    /// </summary>
    public void Flush(byte? keyspace) =>
        Flushes.Flush(Rows.Held.Where(row => keyspace is null || row.Keyspace == keyspace));

    /// <summary>Ends the transaction without any change.</summary>
    public void Discard() => Held.Discard();

    /// <summary>A hold was lost. Releases the others, and starts over.</summary>
    public void RunAgain() => Held.RunAgain();

    /// <summary>Discards the changes, messages and notifications of the latest run on held rows.</summary>
    public void UndoRun()
    {
        Rows.Undo();
        DiscardEvents();
    }

    /// <summary>The transaction has committed. Publishes its notifications, and lets the body reply.</summary>
    public void End()
    {
        context.HasCommitted = true;
        context.ReleaseMemory();
        if (_events is { Length: > 0 })
            context.Session.Broker.AddEvents(_events.Written);
        body.OnDone(this);
        _rows?.Return();
    }

    /// <summary>
    /// Reports an error to the body. After a flush the error becomes a TIMEOUT, because every other error promises that
    /// nothing has changed.
    /// </summary>
    public void ReportFailure(ReadOnlySpan<byte> error)
    {
        if (_flushes is { HasChanges: true } || FollowsFlush)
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

    /// <summary>Discards the messages, notifications and limit error of the latest run.</summary>
    private void DiscardEvents()
    {
        LimitError = null;
        _events?.Clear();
        _outboxes = null;
        if (_messages is null)
            return;
        foreach ((Request message, _) in _messages)
            Session.Return(message);
        _messages.Clear();
    }
}
