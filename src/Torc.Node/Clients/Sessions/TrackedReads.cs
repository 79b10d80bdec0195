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
    // The keys that the running transaction or script has read. The incarnation, a random ID, seeds their hashes.
    private readonly HashSet<byte[]> _transactionKeys = new(new NameComparer(session.Node.Identity.Incarnation));
    private bool _tracksReads;

    /// <summary>Whether CLIENT CACHING was sent for the next command.</summary>
    public bool HasClientCaching { get; set; }

    /// <summary>Called when a command starts, to decide whether its reads are tracked.</summary>
    public void OnRun(Request request, Tracking tracking)
    {
        HasClientCaching &= !request.Spec.Has(CommandTraits.SetsTracking);
        if (request.Spec.Has(CommandTraits.KeepsCachingChoice))
            return; // CLIENT CACHING still applies to the command after this one
        _tracksReads = !(tracking.OptsIn && !HasClientCaching) && !(tracking.OptsOut && HasClientCaching);
        HasClientCaching = false;
        bool isTransaction = IsTransaction(request.Spec);
        if (isTransaction)
            BeginTransaction();
        if (isTransaction || (_tracksReads && request.Spec.Has(CommandFlags.ReadOnly) && !request.Spec.Keys.IsNone))
            _commands.Enqueue(new Command(request.CommandSequence, session.Node.Broker.Changes.Last));
    }

    /// <summary>Called when an EXEC starts whose queued commands include CLIENT TRACKING.</summary>
    public void OnExecThatEnablesTracking(Request exec)
    {
        _tracksReads = true;
        BeginTransaction();
        _commands.Enqueue(new Command(exec.CommandSequence, session.Node.Broker.Changes.Last));
    }

    /// <summary>
    /// Applies a CLIENT CACHING between MULTI and EXEC, which affects all later commands of the transaction.
    /// </summary>
    public void OnCachingInTransaction(Tracking tracking) => _tracksReads = tracking.OptsIn;

    /// <summary>Records a key that a command in a transaction or script reads.</summary>
    public void OnReadInTransaction(Request read)
    {
        if (_tracksReads)
            _transactionKeys.GetAlternateLookup<ReadOnlySpan<byte>>().Add(read.Key);
    }

    /// <summary>
    /// Reports the keys that a command has read when its reply is sent. Replies are sent in command order.
    /// </summary>
    public void OnReplySent(Request request)
    {
        if (!_commands.TryPeek(out Command command) || command.CommandNumber != request.CommandSequence)
            return;
        _commands.Dequeue();
        BrokerCalls broker = session.Broker;
        if (!IsTransaction(request.Spec))
        {
            foreach (int position in request.Spec.Keys.Of(request.Arguments))
                broker.ReportRead(request.Arguments[position], command.ChangeNumber);
            return;
        }
        foreach (byte[] key in _transactionKeys)
            broker.ReportRead(key, command.ChangeNumber);
        BeginTransaction();
    }

    private static bool IsTransaction(CommandSpec spec) => spec.IsScript || spec.Has(CommandTraits.RunsTransaction);

    private void BeginTransaction() => _transactionKeys.Clear();
}
