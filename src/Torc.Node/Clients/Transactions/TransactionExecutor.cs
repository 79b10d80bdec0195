using Torc.Core.Feeds;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.PubSub;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Runs commands on a <see cref="Transaction"/>'s working copies of rows, with the same handlers and plans (multi-step
/// commands) that otherwise run on the store.
/// </summary>
internal sealed class TransactionExecutor(Transaction transaction, KeyUsage? usage = null)
{
    private int _commands;

    public Transaction Transaction => transaction;

    public Session Session => transaction.Context.Session;

    /// <summary>
    /// Whether the transaction is running optimistically inside a shard's turn (processing pass). See
    /// <see cref="Transaction.IsRunningOnShard"/>.
    /// </summary>
    public bool IsRunningOnShard => transaction.IsRunningOnShard;

    /// <summary>
    /// The total size of the rows that commands have run on, counted once per command, as an estimate of their cost.
    /// </summary>
    public long BytesWorkedOn { get; private set; }

    /// <summary>
    /// Whether a command needs the client's connection, so that the transaction cannot run in a shard's turn.
    /// </summary>
    public bool NeedsSession { get; private set; }

    /// <summary>Whether this run has used data that is not loaded yet, and so must be repeated.</summary>
    public bool IsMissingRows => transaction.IsMissingRows;

    /// <summary>
    /// Whether the run lacks rows and will be repeated, so that its errors may be spurious and are not recorded.
    /// </summary>
    public bool WillBeRepeated => IsMissingRows || NeedsSession || transaction.Workspace is { IsDryRun: true };

    /// <summary>Whether a command has exceeded a limit, so that the run cannot commit and should stop.</summary>
    public bool HasExceededLimit => transaction.LimitError is not null;

    /// <summary>
    /// Fails the transaction if a command's reply, which begins at an offset, has one of the <see cref="LimitErrors"/>.
    /// </summary>
    public void FailIfLimitError(Request request, ByteWriter reply, int replyStart) =>
        FailIfLimitError(request, reply.LimitErrorFrom(replyStart));

    /// <summary>
    /// Fails the transaction with a limit error, unless the error is empty. A run that will be repeated does not fail,
    /// because the command may have exceeded the limit only for lack of its rows.
    /// </summary>
    public void FailIfLimitError(Request request, ReadOnlySpan<byte> error)
    {
        if (!error.IsEmpty && !WillBeRepeated)
            transaction.FailForLimit((request.ClientCommand ?? request).Spec, error);
    }

    /// <summary>
    /// Whether ACLs deny a script's command, but this run must not add the denial to the ACL log. That applies to a run
    /// that will be repeated, and to one on behalf of another node's client (a "guest" session). The latter is sent
    /// back, so that the client's own node logs the denial with the client's address.
    /// </summary>
    public bool MustHideDenial(CommandSpec spec, Request call)
    {
        bool isDenied = (WillBeRepeated || Session.IsGuest)
            && !Session.Login.MayRun(spec, call.Arguments, call.Keyspace);
        NeedsSession |= isDenied && Session.IsGuest;
        return isDenied;
    }

    /// <summary>Runs a command and appends its reply.</summary>
    /// <param name="request">
    /// A command that <see cref="CommandGate"/> has admitted, with the connection's current database and protocol.
    /// </param>
    /// <param name="reply">The buffer to append the reply to.</param>
    public void Run(Request request, ByteWriter reply)
    {
        switch (request.Kind)
        {
            case CommandKind.Session when transaction.IsRunningOnShard && !request.Spec.Has(CommandTraits.Stateless):
                NeedsSession = true;
                break;
            case CommandKind.Session:
                Instant now = transaction.HasRemoteRows || IsRunningOnShard ? transaction.Now : Session.Now;
                request.Spec.OnSession!(new SessionContext(Session, request, now, reply));
                break;
            case CommandKind.Broker when request.Spec.Has(CommandTraits.FailsInTransaction):
                reply.Error($"ERR {request.Spec.Name.ToUpperInvariant()} isn't allowed for a DENY BLOCKING client");
                break;
            case CommandKind.Broker:
                transaction.Publish(request, reply.Length);
                break;
            case CommandKind.Plan:
                RunPlan(request, reply);
                break;
            default:
                request.RouteByKey(request.Spec.Keys.FirstIn(request.Arguments), Session.View.Map!);
                RunOnRow(request, reply);
                break;
        }
    }

    /// <summary>Whether a command covers all keys (DBSIZE, SCAN, FLUSHALL), which no transaction can reserve.</summary>
    public static bool IsDatabaseWide(Request request) => request.Kind == CommandKind.Plan && request.Spec.Keys.IsNone;

    /// <summary>Publishes a message after the commit, and returns the number of receivers that it has now.</summary>
    public int Publish(Request request)
    {
        transaction.Publish(request, at: -1);
        return Session.Node.Broker.Topics.Receivers.Of(request.Spec.Channels!.Value.Kind, request.Arguments[1]);
    }

    /// <summary>
    /// Records a command for MONITOR. Like all events of a transaction, it is published only if this run commits.
    /// </summary>
    public void RecordForMonitor(Request request, bool isFromScript = false)
    {
        if (Session.Node.Broker.Monitors.IsActive && !Session.IsGuest)
            MonitorLine.Write(transaction.Events, Session, request, isFromScript);
    }

    /// <summary>
    /// Returns the reply of a command that ran outside the transaction, such as DBSIZE, adjusted for the transaction's
    /// uncommitted writes. A limit error fails the transaction.
    /// </summary>
    public ReadOnlySpan<byte> TakeExternalReply(Request request, ExternalReply reply)
    {
        FailIfLimitError(request, reply.LimitError);
        return request.Spec.MergeUncommitted is { } reconcile && !ReplyReader.IsError(reply.Bytes)
            ? reconcile(transaction, request, reply.Bytes)
            : reply.Bytes;
    }

    /// <summary>Removes expired data from a row, and reports the expiry to the key's change feeds.</summary>
    public void Expire(TransactionRow row)
    {
        using var reply = new ByteWriter();
        Request step = transaction.Context.NewRequest(CaptureCommands.Expire);
        step.Keyspace = row.Keyspace;
        step.Kind = step.Spec.Kind;
        step.Arguments.Add(row.Key);
        Run(step, reply);
        Session.Return(step);
    }

    /// <summary>Runs a request that is routed by its key, and returns the key's row.</summary>
    public TransactionRow RunOnRow(Request request, ByteWriter reply)
    {
        TransactionRow row = transaction.Find(request.Keyspace, request.Key);
        row.LastCommandNumber = ++_commands;
        if (request.Kind == CommandKind.Read)
            OnRead(request, row);
        else
            transaction.RecordWrite(row.StorageKeyspace, row.Partition, request.KeyHash);
        if (row.FeedCapture is not null && request.Kind != CommandKind.Read)
            transaction.Outboxes.Prepare(row);
        int replyStart = reply.Length;
        KeyEventList events =
            transaction.Workspace?.Run(row, request, reply)
            ?? row.Run(request, transaction.Now, Session.Node.Shards[0].For.Execution, reply, PageFaults.Blocking);
        if (row.FeedCapture is { Pending.Count: > 0 })
            transaction.Outboxes.Append(row, request); // buffers the entries for the key's change feeds
        if (IsRunningOnShard && row.ShouldReportExpiryOnce() && (Session.Node.Broker.WantedEvents & KeyEventKinds.Expired) != 0)
            KeyEventRecord.Write(transaction.Events, KeyEvents.Expired, request.Keyspace, request.Key);
        usage?.Record(this, row, request, reply.Length - replyStart);
        BytesWorkedOn += row.Bytes;
        // The run must be repeated if the row is too large to fetch and its node has yet to evaluate the command
        // (Remote), or if a page of the value was not in memory (Fault).
        transaction.IsMissingRows |= row.Remote is { IsIncomplete: true } || row.Fault is not null;
        FailIfLimitError(request, reply, replyStart);
        while (!events.IsEmpty)
        {
            events = events.TakeFirst(out byte number);
            Notify(number, request.Keyspace, request.Key);
        }
        return row;
    }

    private void OnRead(Request request, TransactionRow row)
    {
        transaction.Tracked?.OnRead(request.Key);
        if (IsRunningOnShard && (request.Streaming == ReplyStreaming.Accepted
            || (request == transaction.Context.Call && Session.AcceptsStreamedReplies)))
            request.Streaming = ReplyStreaming.AfterRetry;
        if (request.Spec.Has(CommandTraits.AlwaysTouches) && transaction.Workspace is { } workspace)
            TransactionTouch.Apply(workspace.Shard, row, request);
    }

    /// <summary>Records a keyspace notification, which is published after the commit.</summary>
    public void Notify(byte keyEvent, byte keyspace, ReadOnlySpan<byte> key)
    {
        if ((KeyEvents.KindOf(keyEvent) & Session.Node.Broker.WantedEvents) != 0 && keyspace != FeedKeys.OutboxKeyspace)
            KeyEventRecord.Write(transaction.Events, keyEvent, keyspace, key);
    }

    /// <summary>Runs the steps of a command that has a plan or a <see cref="TransactionHandler"/>.</summary>
    public void RunPlan(Request request, ByteWriter reply)
    {
        Steps steps = FreeList<Steps>.Rent();
        if (request.Spec.OnTransaction is { } handler)
        {
            Request step = Session.RentRequest();
            step.ClientCommand = request;
            handler(new TransactionContext(this, request, reply, step, steps.StepReply));
            Session.Return(step);
        }
        else
        {
            RunSteps(request, request.Spec.MakePlan!(), reply, steps);
        }
        steps.Return();
    }

    /// <summary>Runs a command with another plan than its own.</summary>
    public void RunPlan(Request request, CommandPlan plan, ByteWriter reply)
    {
        Steps steps = FreeList<Steps>.Rent();
        RunSteps(request, plan, reply, steps);
        steps.Return();
    }

    private void RunSteps(Request request, CommandPlan commandPlan, ByteWriter reply, Steps steps)
    {
        var plan = new PlanContext(Session, request, commandPlan, steps)
        {
            IsOwnTransaction = request == transaction.Context.Call,
            NeedsWholeValues = transaction.NeedsWholeValues,
            Reply = steps.PlanReply,
        };
        var move = new ValueMove(this);
        plan.Plan.Start(plan);
        while (!plan.Finished && steps.Waiting.TryDequeue(out Request? part))
        {
            Check.That(!part.IsPartitionRequest);
            steps.StepReply.Clear();
            move.RunStep(part, steps.StepReply);
            plan.OnRequestAnswered();
            plan.Plan.OnReply(plan, part.Part, steps.StepReply.Written); // Part is the subrequest's number
            Session.Return(part);
        }
        // If the command is all there is to the transaction, a limit of the plan itself splits nothing.
        if (!plan.IsOwnTransaction)
            FailIfLimitError(request, plan.Reply, 0);
        PlanEvents.Publish(plan, transaction);
        reply.Write(plan.Reply.Written);
    }

    /// <summary>The requests and reply buffers of one run of a plan.</summary>
    private sealed class Steps : ISubrequestSink
    {
        private const int RetainedBytesMax = 4096, RetainedRequestsMax = 64;

        public Queue<Request> Waiting { get; } = new();

        public ByteWriter StepReply { get; } = new();

        public ByteWriter PlanReply { get; } = new();

        public void Take(Request part) => Waiting.Enqueue(part);

        public void Return()
        {
            while (Waiting.TryDequeue(out Request? left))
                Session.Return(left);
            if (Waiting.Capacity > RetainedRequestsMax)
                Waiting.TrimExcess();
            StepReply.ClearAndTrim(RetainedBytesMax);
            PlanReply.ClearAndTrim(RetainedBytesMax);
            FreeList<Steps>.Return(this);
        }
    }
}
