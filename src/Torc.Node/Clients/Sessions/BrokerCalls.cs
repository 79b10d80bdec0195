using Torc.Core.Replication;
using Torc.Node.Clients.PubSub;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Notifications;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Sessions;

/// <summary>
/// Holds a connection's requests to the node's pub/sub <see cref="Broker"/> until the host (the code that owns the
/// socket) collects them, and writes the messages that the connection receives as a subscriber.
/// </summary>
/// <remarks>
/// Publications may be pipelined, but they wait for all other earlier commands, because they usually announce the
/// effects of those commands. After a command that changes subscriptions, the session accepts nothing until it is
/// answered, because the result decides which commands are allowed next.
/// </remarks>
public sealed class BrokerCalls(Session session)
{
    private const int HeldBytesMax = 1 << 20;

    private readonly List<Request> _dispatched = [];
    private int _inFlight;
    private Subscriber? _departed;
    private TrackedReads? _reads;
    private HeldPushes? _heldPushes;

    /// <summary>
    /// Caches the ticket (sequence number) of the last pending write, along with the command count at which it was
    /// looked up.
    /// </summary>
    private (long Commands, long Ticket) _lastWrite;

    /// <summary>
    /// The host's object for this connection, stored here so that the host can find it from a delivery.
    /// </summary>
    public object? Client { get; set; }

    /// <summary>
    /// The connection's subscriptions. It is null until the first subscription command, and after RESET.
    /// </summary>
    public Subscriber? Subscriber { get; private set; }

    /// <summary>
    /// Pending event records for the broker, such as the keyspace notifications of multi-request commands and lines for
    /// MONITOR.
    /// </summary>
    public ByteWriter? KeyEvents { get; private set; }

    /// <summary>
    /// While a large reply is being streamed in slices, the buffer that holds its end. Messages are appended there, so
    /// that they do not interrupt the reply.
    /// </summary>
    internal ByteWriter? DeferredPushBuffer { get; set; }

    private ByteWriter Output => DeferredPushBuffer ?? session.Output;

    /// <summary>Whether the host has anything to collect from <see cref="Take"/> or <see cref="KeyEvents"/>.</summary>
    public bool HasDispatched => _dispatched.Count > 0 || _departed is not null || KeyEvents is { Length: > 0 };

    /// <summary>
    /// Moves the pending requests into <paramref name="into"/>, in order. Returns the subscriber that the broker must
    /// remove, or null.
    /// </summary>
    public Subscriber? Take(List<Request> into)
    {
        into.AddRange(_dispatched);
        _dispatched.Clear();
        Subscriber? departed = _departed;
        _departed = null;
        return departed;
    }

    /// <summary>
    /// Writes a message to the connection. The message is a RESP3 push, and is converted to an array for RESP2.
    /// </summary>
    /// <param name="delivery">The message. It is dropped if its subscriber has left.</param>
    /// <param name="bytes">The buffer to which the delivery's ranges refer.</param>
    public void Push(in Delivery delivery, ReadOnlySpan<byte> bytes)
    {
        if (session.CloseAfterOutput || (delivery.To is { } to && to != Subscriber))
            return;
        ReadOnlySpan<byte> head = bytes[delivery.Head], rest = bytes[delivery.Rest];
        if (session.Protocol == RespProtocol.Resp2 && delivery.IsInvalidation)
        {
            PushInvalidation(delivery, rest);
            return;
        }
        bool isResp2 = session.Protocol == RespProtocol.Resp2;
        ByteWriter output = isResp2 ? Output : PushOutput();
        output.WriteByte(head[0] == (byte)'>' && isResp2 ? (byte)'*' : head[0]);
        output.Write(head[1..]);
        output.Write(rest);
        if (_heldPushes is { Length: > HeldBytesMax })
            SendHeldPushes();
    }

    /// <summary>
    /// Returns the buffer for a RESP3 push. The push is held until the connection's pending writes are answered,
    /// because one of them may have caused it.
    /// </summary>
    private ByteWriter PushOutput()
    {
        if (_lastWrite.Commands != session.CommandsReceived)
            _lastWrite = (session.CommandsReceived, session.FindLastWriteNumber());
        return _heldPushes is null && _lastWrite.Ticket < session.OldestPendingCommandNumber
            ? Output
            : (_heldPushes ??= new HeldPushes()).After(_lastWrite.Ticket);
    }

    internal void OnRepliesWritten()
    {
        if (_heldPushes?.Release(session.OldestPendingCommandNumber, Output) == true)
            _heldPushes = null;
    }

    internal void SendHeldPushes()
    {
        _heldPushes?.Release(long.MaxValue, Output);
        _heldPushes = null;
    }

    /// <summary>
    /// Writes an invalidation in RESP2, where only a subscribed connection that is the target of a REDIRECT can receive
    /// it.
    /// </summary>
    private void PushInvalidation(in Delivery delivery, ReadOnlySpan<byte> keys)
    {
        if (delivery.To is not null || Subscriber is not { SubscriptionCount: > 0 })
            return;
        Output.ArrayHeader(3);
        Output.Bulk("message"u8);
        Output.Bulk("__redis__:invalidate"u8);
        Output.Write(keys.SequenceEqual("_\r\n"u8) ? "$-1\r\n"u8 : keys);
    }

    /// <summary>Ends all subscriptions without sending confirmations to the client.</summary>
    public void Leave()
    {
        SendHeldPushes();
        _departed ??= Subscriber;
        Subscriber = null;
    }

    /// <summary>Returns the buffer for event records, and creates it if necessary.</summary>
    internal ByteWriter EventWriter() => KeyEvents ??= new ByteWriter();

    /// <summary>The client's tracked reads, or null until it runs a command with CLIENT TRACKING enabled.</summary>
    internal TrackedReads? ReadTracker => _reads;

    /// <summary>Whether the client has asked not to be notified of its own writes. Thread-safe.</summary>
    internal bool UsesNoLoop => Subscriber?.Tracking is { NoLoop: true };

    /// <summary>Called when a command has ended with TIMEOUT.</summary>
    internal void OnTimeout(Request request)
    {
        if (Subscriber is { } subscriber && request.Spec?.Has(CommandFlags.ReadOnly) != true)
            subscriber.MayMissOwnWrites |= session.Node.MayHaveOtherReplicas;
    }

    /// <summary>Applies a CLIENT CACHING command that has been validated against the tracking mode.</summary>
    internal void OnClientCaching(Request request, Tracking tracking)
    {
        _reads ??= new TrackedReads(session);
        if (request.CommandSequence == 0) // between MULTI and EXEC
            _reads.OnCachingInTransaction(tracking);
        else
            _reads.HasClientCaching = true;
    }

    /// <summary>Called when a command starts, to track its reads.</summary>
    internal void OnRun(Request request)
    {
        if (Subscriber?.Tracking is { } tracking)
            OnRunWithTracking(request, Subscriber, tracking);
        else if (session.MultiQueue is { } queue)
            OnRunInMulti(request, queue);
    }

    private void OnRunWithTracking(Request request, Subscriber subscriber, Tracking tracking)
    {
        (_reads ??= new TrackedReads(session)).OnRun(request, tracking);
        if (request.Kind is CommandKind.Session or CommandKind.Broker || !session.Node.MayHaveOtherReplicas)
            return;
        subscriber.MayMissOwnWrites |= request.ReadLevel != Levels.AtLeastGlobalQuorum(request.ReadLevel)
            || request.WriteLevel != Levels.AtLeastGlobalQuorum(request.WriteLevel);
    }

    private void OnRunInMulti(Request request, MultiQueue queue)
    {
        if (request.Spec.Has(CommandTraits.RunsTransaction)
            && queue.Commands.Any(static command => command.Spec.Has(CommandTraits.SetsTracking)))
            (_reads ??= new TrackedReads(session)).OnExecThatEnablesTracking(request);
    }

    /// <summary>Called when a command's reply has been written to the output.</summary>
    internal Request OnReplySent(Request request)
    {
        _reads?.OnReplySent(request);
        return request;
    }

    /// <summary>
    /// Reports a read for CLIENT TRACKING. <paramref name="change"/> is the node's count of key changes before the
    /// command started, from which the broker detects whether the key has changed since.
    /// </summary>
    internal void ReportRead(ReadOnlySpan<byte> key, long change) =>
        KeyEventRecord.Write(KeyEvents ??= new ByteWriter(), KeyEventRecord.WasRead, key, session.Id, change);

    /// <summary>Adds the event records that a transaction has collected.</summary>
    internal void AddEvents(ReadOnlySpan<byte> records) => EventWriter().Write(records);

    /// <summary>
    /// Whether a broker request may be sent, which requires that all the connection's other pending commands are also
    /// broker requests.
    /// </summary>
    /// <param name="outstanding">The number of pending commands, including the one to send.</param>
    internal bool MayDispatch(int outstanding) => outstanding == _inFlight + 1;

    /// <summary>
    /// Queues a request for the broker. Returns true if the session may accept more commands before it is answered.
    /// </summary>
    internal bool Dispatch(Request request)
    {
        _inFlight++;
        _dispatched.Add(request);
        bool isPublication = request.Spec.Has(CommandFlags.PubSub) && !request.Spec.Has(CommandFlags.WhileSubscribed);
        if (isPublication)
            return true;
        Subscriber ??= new Subscriber(session);
        // CLIENT REPLY OFF does not suppress subscription confirmations, because they are pushes.
        request.IsMuted &= request.Spec.Has(CommandFlags.ChangesSubscriber);
        return false;
    }

    /// <summary>Records a reply from the broker. Returns true if no more broker requests are in flight.</summary>
    internal bool CountReplyAndCheckIdle() => --_inFlight == 0;
}
