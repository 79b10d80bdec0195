using Torc.Core.Maps;
using Torc.Node.Clients.Sessions;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions;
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
    /// True: nothing else of the connection is under way beside this call. It starts when all commands before it are answered, and none
    /// behind it is taken until it has finished. False only if <see cref="Start"/> issues every request that touches a key: then <see cref="KeyOrder"/> gives each its
    /// place among the connection's other requests for the key.
    /// </summary>
    public virtual bool IsExclusive(CommandBuffer arguments) => true;

    /// <summary>It may run long, and changes nothing: a client that closes its side of the connection ends it.</summary>
    public virtual bool EndsWithClient => false;

    /// <summary>It may wait without a request under way: the host works on it, and brings the answer.</summary>
    public virtual bool IsAnsweredByHost => false;

    /// <summary>Issues the first requests, or finishes at once.</summary>
    public abstract void Start(PlanContext context);

    /// <summary>
    /// Returns the plan's transaction before <see cref="Start"/>, so that it can commit together with those ahead of it
    /// in the pipeline. Null if the plan has to do something else first.
    /// </summary>
    internal virtual Transaction? Prepare(PlanContext context) => null;

    /// <summary>The reply to the request that was issued as number <paramref name="part"/>.</summary>
    public abstract void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply);

    /// <summary>The client is gone: nobody will hear of a reply. May issue requests that let go what others wait for.</summary>
    public virtual void OnClosed(PlanContext context)
    {
    }
}

/// <summary>A plan that stands alone, and whose wait can be ended from outside its session.</summary>
internal interface IUnblockable
{
    void Unblock(bool withError);
}

/// <summary>Takes the requests of a plan that runs inside another one.</summary>
internal interface IPlanParts
{
    void Take(Request part);
}

/// <summary>
/// A plan's access to its session: the original call, the requests that it issues, and the reply that it writes. It
/// lives as long as the plan.
/// </summary>
public sealed class PlanContext(Session session, Request call, CommandPlan plan)
{
    private readonly IPlanParts? _parts;

    /// <summary>For a command within a unit: its requests go to <paramref name="parts"/>, which calls <see cref="Answered"/> and the plan.</summary>
    internal PlanContext(Session session, Request call, CommandPlan plan, IPlanParts parts)
        : this(session, call, plan) => _parts = parts;

    internal CommandPlan Plan { get; } = plan;

    internal bool IsExclusive { get; } = plan.IsExclusive(call.Arguments);

    /// <summary>The command is a unit by itself: no other one looks at what it writes before that is stored.</summary>
    internal bool IsOwnTransaction { get; init; }

    /// <summary>The transaction that waits for this <see cref="DatabaseWideCommand"/>, if any.</summary>
    internal Transaction? Enclosing { get; init; }

    public Session Session { get; } = session;

    /// <summary>The client's command, unchanged until <see cref="Finish"/>.</summary>
    public Request Call { get; } = call;

    public CommandBuffer Arguments => Call.Arguments;

    /// <summary>What a command about all keys goes over, in order: every partition, or on the port for cluster clients those of which this node is master.</summary>
    public IReadOnlyList<ushort> Partitions => field ??= Session.Partitions;

    /// <summary>Where keyspaces are stored: the same for all requests, so that what is held in a place is let go there.</summary>
    internal DatabaseMapping Databases { get; private set; } = CurrentMapping(session);

    public ByteWriter Reply
    {
        get => field ??= ByteWriter.Small();
        internal init;
    }

    public bool Finished { get; private set; }

    /// <summary>The request whose answer waits until the log has what the plan changed. The next command may begin before; the client is not answered before.</summary>
    internal int LogPart { get; set; } = -1;

    /// <summary>A shard runs the plan just now, or is about to: whoever ends the session must not take away what it works with.</summary>
    internal bool IsShared { get; set; }

    /// <summary>An <see cref="OptimisticRun"/> has committed the plan's transaction, or may have.</summary>
    internal bool HasRun { get; set; }

    /// <summary>The plan's transaction has committed, so an error in its reply comes from its own script.</summary>
    internal bool HasCommitted { get; set; }

    /// <summary>Not null while the plan's transaction runs on holds under a memory limit.</summary>
    internal MemoryReservation? Memory { get; set; }

    /// <summary>Requests issued and not yet answered.</summary>
    public int Outstanding { get; private set; }

    /// <summary>Requests issued so far: the number of the next one.</summary>
    internal int Issued => _issued;

    private int _issued;

    /// <summary>
    /// A request for another command on behalf of this call; add its arguments (the command's name first), then
    /// <see cref="Issue"/> it. It inherits keyspace, protocol and levels.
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

    /// <summary>The reply is complete; later replies to this plan's requests are dropped.</summary>
    public void Finish()
    {
        Finished = true;
        ReleaseMemory();
    }

    internal void ReleaseMemory()
    {
        Memory?.Release();
        Memory = null;
    }

    internal void Answered() => Outstanding--;

    /// <summary>A seed for scripts that differs between calls, even if they run in the same turn.</summary>
    internal int NewSeed() => (int)StableHash.Combine(
        StableHash.Combine((ulong)Session.Now.MonotonicMicros, (ulong)Session.Id), (ulong)Call.Ticket);

    /// <summary>Hands work to this node's shard for a partition; returns its part number.</summary>
    internal int SendWork(IShardWork work, int partition)
    {
        Request request = NewRequest(LockCommands.Turn);
        request.Attempt.Work = work;
        return IssueToPartition(request, partition);
    }

    /// <summary>Keyspaces have changed places since.</summary>
    internal bool IsMappingStale => !Databases.AreSame(CurrentMapping(Session));

    /// <summary>Nothing is held: keyspaces may have changed places, and what comes now finds them there.</summary>
    internal void RefreshMapping() => Databases = CurrentMapping(Session);

    /// <summary>Sends a publication.</summary>
    internal int SendToBroker(Request request)
    {
        int part = Count(request);
        Session.Broker.Dispatch(request);
        return part;
    }

    /// <summary>Sends a request that has its kind and partition.</summary>
    internal int Send(Request request)
    {
        int part = Count(request);
        if (_parts is not null)
        {
            _parts.Take(request);
            return part;
        }
        request.Keyspace = Databases.PlaceOf(request.Keyspace);
        if (Session.View.Map is { } map)
            request.ApplyPolicy(map);
        Session.Dispatch(request);
        return part;
    }

    private static DatabaseMapping CurrentMapping(Session session) => session.View.Map?.Places ?? DatabaseMapping.Own;

    private int Count(Request request)
    {
        request.Session = Session;
        request.Call = Call;
        request.Ticket = Call.Ticket;
        request.Part = _issued++;
        Outstanding++;
        return request.Part;
    }
}
