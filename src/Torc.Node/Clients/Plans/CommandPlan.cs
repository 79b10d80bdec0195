using Torc.Core.Maps;
using Torc.Node.Clients.Sessions;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Plans;

/// <summary>
/// Runs one client command that needs several requests, such as MGET or DBSIZE. The plan issues requests through its
/// <see cref="PlanContext"/>, receives each reply as RESP bytes, may issue more requests, and finishes with one reply.
/// </summary>
/// <remarks>
/// One instance serves one call, and <see cref="CommandScheduler"/> drives it. A plan is not atomic across keys unless it
/// uses a <c>Transaction</c>. COMMAND DOCS states what each command guarantees.
/// </remarks>
public abstract class CommandPlan
{
    /// <summary>
    /// Whether the command must run alone on its connection. It then starts after all earlier commands, and no later
    /// command is accepted until it has finished. Return false only if <see cref="Start"/> issues every request that
    /// touches a key, so that <see cref="KeyOrder"/> can order each among the connection's other requests for that key.
    /// </summary>
    public virtual bool IsExclusive(CommandBuffer arguments) => true;

    /// <summary>
    /// Whether the plan is canceled when the client half-closes the connection. This suits long-running commands that
    /// change nothing.
    /// </summary>
    public virtual bool CancelsOnDisconnect => false;

    /// <summary>
    /// Whether the plan may wait with no request in flight, because the host (the server code around the node) does the
    /// work and delivers the result, as for SQL queries.
    /// </summary>
    public virtual bool IsAnsweredByHost => false;

    /// <summary>Issues the first requests, or finishes at once.</summary>
    public abstract void Start(PlanContext context);

    /// <summary>
    /// Returns the plan's transaction before <see cref="Start"/>, so that it can commit together with those ahead of it
    /// in the pipeline. Null if the plan has to do something else first.
    /// </summary>
    internal virtual Transaction? Prepare(PlanContext context) => null;

    /// <summary>
    /// Handles the reply to a request. The plan's requests are called parts, and are numbered in the order issued.
    /// </summary>
    public abstract void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply);

    /// <summary>
    /// Called when the client has disconnected. The plan may still issue requests to release keys that other clients
    /// are waiting for.
    /// </summary>
    public virtual void OnClosed(PlanContext context)
    {
    }
}

/// <summary>An exclusive plan whose wait can be ended from outside its session, as by CLIENT UNBLOCK.</summary>
internal interface IUnblockable
{
    void Unblock(bool withError);
}

/// <summary>Receives the requests of a plan that is nested in another plan.</summary>
internal interface ISubrequestSink
{
    void Take(Request part);
}

/// <summary>
/// A plan's access to its session: the original call, the requests that it issues, and the reply that it writes. It
/// lives as long as the plan.
/// </summary>
public sealed class PlanContext(Session session, Request call, CommandPlan plan)
{
    private readonly ISubrequestSink? _parts;

    /// <summary>
    /// Creates the context of a command inside a transaction. Its requests go to <paramref name="parts"/>, which must
    /// call <see cref="OnRequestAnswered"/> and pass each reply to the plan.
    /// </summary>
    internal PlanContext(Session session, Request call, CommandPlan plan, ISubrequestSink parts)
        : this(session, call, plan) => _parts = parts;

    internal CommandPlan Plan { get; private set; } = plan;

    internal bool IsExclusive { get; } = plan.IsExclusive(call.Arguments);

    /// <summary>
    /// Whether the command is the only one in its transaction, so that no other command reads its writes before they
    /// are stored.
    /// </summary>
    internal bool IsOwnTransaction { get; init; }

    /// <summary>See <see cref="Transaction.NeedsWholeValues"/>.</summary>
    internal bool NeedsWholeValues { get; init; }

    /// <summary>
    /// If this is a database-wide command, such as DBSIZE, inside a transaction: the transaction that waits for it.
    /// </summary>
    internal Transaction? EnclosingTransaction { get; init; }

    /// <summary>Whether the command runs for another one, as it does between MULTI and EXEC or in a script.</summary>
    internal bool IsNested => _parts is not null;

    /// <summary>
    /// Whether the plan may accept reply handles, and end with a <see cref="Streaming.Handover"/>. A command in MULTI
    /// or a script may not, nor may one whose reply is recorded with a request ID.
    /// </summary>
    internal bool MayHandOver => (IsOwnTransaction || (Call.CommandSequence > 0 && !Session.IsGuest))
        && Call.RequestId.IsNone && Call.Spec.LongCommand is not null && Session.AcceptsStreamedReplies;

    /// <summary>The bytes of the reply that went directly to the connection's output.</summary>
    internal long StreamedBytes { get; set; }

    public Session Session { get; } = session;

    /// <summary>The client's command, unchanged until <see cref="Finish"/>.</summary>
    public Request Call { get; } = call;

    public CommandBuffer Arguments => Call.Arguments;

    /// <summary>
    /// The partitions that a database-wide command covers, in order: all partitions or, for a cluster client, those of
    /// which this node is the master.
    /// </summary>
    public IReadOnlyList<ushort> Partitions => field ??= Session.Partitions;

    /// <summary>
    /// Maps database numbers to storage keyspaces. All of the plan's requests use the same mapping, so that a key that
    /// a transaction holds (reserves) is released in the same keyspace, even after a SWAPDB.
    /// </summary>
    internal DatabaseMapping Databases { get; private set; } = CurrentMapping(session);

    public ByteWriter Reply
    {
        get => field ??= ByteWriter.Small();
        internal init;
    }

    public bool Finished { get; private set; }

    /// <summary>
    /// The part number of a request that only waits until the plan's writes are in the log, or -1. The connection's
    /// next command may start before it completes, but the client's reply must wait for it.
    /// </summary>
    internal int LogWaitPart { get; set; } = -1;

    /// <summary>
    /// Whether a shard is running the plan or is about to. Closing the session must then not free the plan's buffers.
    /// </summary>
    internal bool IsInUseByShard { get; set; }

    /// <summary>
    /// Whether an <see cref="OptimisticRun"/>, which runs pipelined transactions as a group, has committed the plan's
    /// transaction, or may have.
    /// </summary>
    internal bool HasRun { get; set; }

    /// <summary>The plan's transaction has committed, so an error in its reply comes from its own script.</summary>
    internal bool HasCommitted { get; set; }

    /// <summary>
    /// The memory reserved for the rows of the keys that the plan's transaction holds. It is null if no keys are held
    /// or there is no memory limit.
    /// </summary>
    internal MemoryReservation? Memory { get; set; }

    /// <summary>Requests issued and not yet answered.</summary>
    public int Outstanding { get; private set; }

    /// <summary>The number of requests issued so far, which is also the part number of the next request.</summary>
    internal int IssuedCount => _issued;

    private int _issued;

    /// <summary>
    /// Creates a sub-request that inherits the call's database, protocol and consistency levels. The command's name is
    /// its first argument. Add the other arguments, then <see cref="Issue"/> it.
    /// </summary>
    public Request NewRequest(string command)
    {
        Request request = Session.RentRequest();
        request.BeginStepOf(Call, Session.Node.Commands, command);
        return request;
    }

    /// <summary>Sends a request to its key's shard; returns its part number.</summary>
    public int Issue(Request request, int keyAt = 1)
    {
        request.Kind = request.Spec.KindOf(request.Arguments);
        request.RouteByKey(keyAt, Session.View.Map!);
        return Send(request);
    }

    /// <summary>Sends an internal request to a partition; returns its part number.</summary>
    public int IssueToPartition(Request request, int partition)
    {
        request.Kind = request.Spec.Kind;
        request.RouteToPartition((ushort)partition, request.Kind == CommandKind.PartitionFlush ? 1 : 0);
        return Send(request);
    }

    /// <summary>Marks the reply as complete. Later replies to this plan's requests are dropped.</summary>
    public void Finish()
    {
        Finished = true;
        ReleaseMemory();
    }

    /// <summary>Discards the reply of the finished plan, and starts another for the same command.</summary>
    internal void ContinueWith(CommandPlan next)
    {
        Plan = next;
        Finished = false;
        HasCommitted = false;
        Reply.Dispose();
        next.Start(this);
    }

    internal void ReleaseMemory()
    {
        Memory?.Release();
        Memory = null;
    }

    internal void OnRequestAnswered() => Outstanding--;

    /// <summary>
    /// Returns a random seed for scripts that differs between calls, even if they start at the same time.
    /// </summary>
    internal int NewSeed() => (int)StableHash.Combine(
        StableHash.Combine((ulong)Session.Now.MonotonicMicros, (ulong)Session.Id), (ulong)Call.CommandSequence);

    /// <summary>Hands work to this node's shard for a partition; returns its part number.</summary>
    internal int SendWork(IShardWork work, int partition)
    {
        Request request = NewRequest(HoldCommands.RunOnShard);
        request.Attempt.Work = work;
        return IssueToPartition(request, partition);
    }

    /// <summary>Whether a SWAPDB has made <see cref="Databases"/> outdated.</summary>
    internal bool IsMappingStale => !Databases.AreSame(CurrentMapping(Session));

    /// <summary>
    /// Adopts the current database mapping for later requests. Call this only while the plan holds no keys.
    /// </summary>
    internal void RefreshDatabaseMapping() => Databases = CurrentMapping(Session);

    /// <summary>Sends a PUBLISH request to the broker, and returns its part number.</summary>
    internal int SendToBroker(Request request)
    {
        int part = Register(request);
        Session.Broker.Dispatch(request);
        return part;
    }

    /// <summary>Sends a request whose kind and partition are already set, and returns its part number.</summary>
    internal int Send(Request request)
    {
        int part = Register(request);
        if (_parts is not null)
        {
            _parts.Take(request);
            return part;
        }
        request.Keyspace = Databases.StorageIdOf(request.Keyspace);
        if (Session.View.Map is { } map)
            request.ApplyPolicy(map);
        Session.Dispatch(request);
        return part;
    }

    private static DatabaseMapping CurrentMapping(Session session) => session.View.Map?.StorageIds ?? DatabaseMapping.Identity;

    private int Register(Request request)
    {
        request.Session = Session;
        request.ClientCommand = Call;
        request.IsStepOfRead = Call.Spec.Has(CommandFlags.ReadOnly) && !Call.Spec.Has(CommandFlags.Blocking);
        request.CommandSequence = Call.CommandSequence;
        request.Part = _issued++;
        Outstanding++;
        return request.Part;
    }
}
