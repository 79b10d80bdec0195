using Torc.Node.Clients.PubSub;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Sessions;

/// <summary>Reports to the broker's <see cref="Tracker"/> which keys a client with CLIENT TRACKING has read.</summary>
/// <remarks>
/// A key is reported when the reply is sent, so that an invalidation always follows the reply. The report includes the
/// last change number from before the command started, because the key may have changed since.
/// </remarks>
internal sealed class TrackedReads(Session session)
{
    private readonly record struct Command(long Ticket, long Change);

    private readonly Queue<Command> _commands = new(); // whose replies have not left, and that may read
    private readonly HashSet<byte[]> _transactionKeys = new(new NameComparer(session.Node.Identity.Incarnation)); // read by commands of the unit or script under way
    private bool _tracksReads;

    /// <summary>CLIENT CACHING was called for the next command.</summary>
    public bool IsCachingGiven { get; set; }

    /// <summary>A command begins.</summary>
    public void OnRun(Request request, Tracking tracking)
    {
        IsCachingGiven &= !request.Spec.Has(CommandTraits.SetsTracking);
        if (request.Spec.Has(CommandTraits.KeepsCachingChoice))
            return; // CLIENT CACHING is for what comes behind
        _tracksReads = !(tracking.OptsIn && !IsCachingGiven) && !(tracking.OptsOut && IsCachingGiven);
        IsCachingGiven = false;
        bool isUnit = IsTransaction(request.Spec);
        if (isUnit)
            BeginTransaction();
        if (isUnit || (_tracksReads && request.Spec.Has(CommandFlags.ReadOnly) && !request.Spec.Keys.IsNone))
            _commands.Enqueue(new Command(request.Ticket, session.Node.Broker.Changes.Last));
    }

    /// <summary>A transaction begins in which the client begins to track.</summary>
    public void OnRunOfTracking(Request exec)
    {
        _tracksReads = true;
        BeginTransaction();
        _commands.Enqueue(new Command(exec.Ticket, session.Node.Broker.Changes.Last));
    }

    /// <summary>The same between MULTI and EXEC: a call for all that come behind it there.</summary>
    public void OnCachingInTransaction(Tracking tracking) => _tracksReads = tracking.OptsIn;

    /// <summary>A command of a unit or a script reads a key.</summary>
    public void OnReadInTransaction(Request read)
    {
        if (_tracksReads)
            _transactionKeys.GetAlternateLookup<ReadOnlySpan<byte>>().Add(read.Key);
    }

    /// <summary>A reply leaves, in the order of the commands.</summary>
    public void OnReplySent(Request request)
    {
        if (!_commands.TryPeek(out Command command) || command.Ticket != request.Ticket)
            return;
        _commands.Dequeue();
        BrokerCalls broker = session.Broker;
        if (!IsTransaction(request.Spec))
        {
            foreach (int place in request.Spec.Keys.Of(request.Arguments))
                broker.ReportRead(request.Arguments[place], command.Change);
            return;
        }
        foreach (byte[] key in _transactionKeys)
            broker.ReportRead(key, command.Change);
        BeginTransaction();
    }

    private static bool IsTransaction(CommandSpec spec) => spec.IsScript || spec.Has(CommandTraits.RunsTransaction);

    private void BeginTransaction() => _transactionKeys.Clear();
}
