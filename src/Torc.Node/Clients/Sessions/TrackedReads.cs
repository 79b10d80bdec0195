using Torc.Node.Clients.PubSub;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Sessions;

/// <summary>Reports to the broker's <see cref="Tracker"/> which keys a client with CLIENT TRACKING has read.</summary>
/// <remarks>
/// A key is reported when the reply is sent, so that an invalidation always follows the reply. The node numbers all key
/// changes, and the report includes the last number from before the command started, because the key may have changed
/// since.
/// </remarks>
internal sealed class TrackedReads(Session session)
{
    private readonly record struct Command(long CommandNumber, long ChangeNumber);

    private readonly Queue<Command> _commands = new(); // unanswered commands that may read tracked keys
    private readonly Dictionary<long, TrackedTransaction> _transactions = []; // those among them, by command number
    private readonly NameComparer _comparer = new(session.Node.Identity.Incarnation); // seeded with a random ID
    private TrackedTransaction? _latest;

    /// <summary>Whether CLIENT CACHING was sent for the next command.</summary>
    public bool HasClientCaching { get; set; }

    /// <summary>Called when a command starts, to decide whether its reads are tracked.</summary>
    public void OnRun(Request request, Tracking tracking)
    {
        HasClientCaching &= !request.Spec.Has(CommandTraits.SetsTracking);
        if (request.Spec.Has(CommandTraits.KeepsCachingChoice))
            return; // CLIENT CACHING still applies to the command after this one
        bool tracksReads = !(tracking.OptsIn && !HasClientCaching) && !(tracking.OptsOut && HasClientCaching);
        HasClientCaching = false;
        if (request.Spec.IsScript || request.Spec.Has(CommandTraits.RunsTransaction))
            BeginTransaction(request, tracksReads);
        else if (tracksReads && request.Spec.Has(CommandFlags.ReadOnly) && !request.Spec.Keys.IsNone)
            Begin(request);
    }

    /// <summary>Called when an EXEC starts whose queued commands include CLIENT TRACKING.</summary>
    public void OnExecThatEnablesTracking(Request exec) => BeginTransaction(exec, tracksReads: true);

    /// <summary>
    /// Applies a CLIENT CACHING between MULTI and EXEC, which affects all later commands of the transaction. No command
    /// starts while EXEC runs, so its transaction is the latest.
    /// </summary>
    public void OnCachingInTransaction(Tracking tracking) => _latest?.TracksReads = tracking.OptsIn;

    /// <summary>Returns null unless the command is an EXEC or a script whose reads are to be reported.</summary>
    public TrackedTransaction? TransactionOf(Request call) => _transactions.GetValueOrDefault(call.CommandSequence);

    /// <summary>
    /// Reports the keys that a command has read when its reply is sent. Replies are sent in command order.
    /// </summary>
    public void OnReplySent(Request request)
    {
        if (!_commands.TryPeek(out Command command) || command.CommandNumber != request.CommandSequence)
            return;
        _commands.Dequeue();
        BrokerCalls broker = session.Broker;
        if (!_transactions.Remove(command.CommandNumber, out TrackedTransaction? transaction))
        {
            foreach (int position in request.Spec.Keys.Of(request.Arguments))
                broker.ReportRead(request.Arguments[position], command.ChangeNumber);
            return;
        }
        foreach (byte[] key in transaction.Keys)
            broker.ReportRead(key, command.ChangeNumber);
        if (transaction.IsOutdated)
            broker.ReportRead(default, Tracker.AnyKeyIsOutdated);
        if (transaction == _latest)
            _latest = null;
    }

    private void Begin(Request request) =>
        _commands.Enqueue(new Command(request.CommandSequence, session.Node.Broker.Changes.Last));

    private void BeginTransaction(Request request, bool tracksReads)
    {
        Begin(request);
        _latest = new TrackedTransaction(_comparer) { TracksReads = tracksReads };
        _transactions[request.CommandSequence] = _latest;
    }
}
