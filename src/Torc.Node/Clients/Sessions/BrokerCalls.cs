using Torc.Node.Clients.PubSub;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Notifications;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Sessions;

/// <summary>
/// Holds a connection's requests to the node's <see cref="Broker"/> until the host collects them, and writes the
/// messages that the connection receives as a subscriber.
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
    private Subscriber? _left;
    private TrackedReads? _reads;
    private HeldPushes? _heldPushes;

    /// <summary>The last pending write, which is searched again only after another command has started.</summary>
    private (long Commands, long Ticket) _lastWrite;

    /// <summary>What the host has for the connection: it finds that by every delivery.</summary>
    public object? Client { get; set; }

    /// <summary>Null until the first command about subscriptions, and after a RESET.</summary>
    public Subscriber? Subscriber { get; private set; }

    /// <summary>What keyspace notifications tell of commands that this connection's node has put together, and what MONITOR shows.</summary>
    public ByteWriter? KeyEvents { get; private set; }

    /// <summary>While a reply leaves in slices: its end, behind which messages wait.</summary>
    internal ByteWriter? AfterReply { get; set; }

    private ByteWriter Output => AfterReply ?? session.Output;

    /// <summary>Whether <see cref="Take"/> or <see cref="KeyEvents"/> gives anything.</summary>
    public bool HasDispatched => _dispatched.Count > 0 || _left is not null || KeyEvents is { Length: > 0 };

    /// <summary>Moves the requests into <paramref name="into"/>, in order; the subscriber that has left, or null.</summary>
    public Subscriber? Take(List<Request> into)
    {
        into.AddRange(_dispatched);
        _dispatched.Clear();
        Subscriber? left = _left;
        _left = null;
        return left;
    }

    /// <summary>A message for the connection, written as a push of RESP3. RESP2 has arrays in place of pushes.</summary>
    /// <param name="delivery">Dropped when its subscriber has left.</param>
    /// <param name="bytes">What its ranges are of.</param>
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

    private ByteWriter PushOutput()
    {
        if (_lastWrite.Commands != session.CommandsReceived)
            _lastWrite = (session.CommandsReceived, session.FindLastWriteTicket());
        return _heldPushes is null && _lastWrite.Ticket < session.AwaitedTicket
            ? Output
            : (_heldPushes ??= new HeldPushes()).After(_lastWrite.Ticket);
    }

    internal void OnRepliesWritten()
    {
        if (_heldPushes?.Release(session.AwaitedTicket, Output) == true)
            _heldPushes = null;
    }

    internal void SendHeldPushes()
    {
        _heldPushes?.Release(long.MaxValue, Output);
        _heldPushes = null;
    }

    /// <summary>In RESP2 only a subscriber can be told, and only of what other connections track.</summary>
    private void PushInvalidation(in Delivery delivery, ReadOnlySpan<byte> keys)
    {
        if (delivery.To is not null || Subscriber is not { All: > 0 })
            return;
        Output.ArrayHeader(3);
        Output.Bulk("message"u8);
        Output.Bulk("__redis__:invalidate"u8);
        Output.Write(keys.SequenceEqual("_\r\n"u8) ? "$-1\r\n"u8 : keys);
    }

    /// <summary>Ends all subscriptions, and tells nobody but the broker.</summary>
    public void Leave()
    {
        SendHeldPushes();
        _left ??= Subscriber;
        Subscriber = null;
    }

    /// <summary>Where to add records.</summary>
    internal ByteWriter EventWriter() => KeyEvents ??= new ByteWriter();

    /// <summary>Of a client that tracks keys; null before its first command.</summary>
    internal TrackedReads? Reads => _reads;

    /// <summary>CLIENT CACHING, as it has to be for what the client tracks.</summary>
    internal void OnClientCaching(Request request, Tracking tracking)
    {
        _reads ??= new TrackedReads(session);
        if (request.Ticket == 0) // between MULTI and EXEC
            _reads.OnCachingInTransaction(tracking);
        else
            _reads.IsCachingGiven = true;
    }

    /// <summary>A command of the client begins.</summary>
    internal void OnRun(Request request)
    {
        if (Subscriber?.Tracking is { } tracking)
            (_reads ??= new TrackedReads(session)).OnRun(request, tracking);
        else if (session.MultiQueue is { } unit)
            OnRunInMulti(request, unit);
    }

    private void OnRunInMulti(Request request, MultiQueue unit)
    {
        if (request.Spec.Has(CommandTraits.RunsTransaction)
            && unit.Commands.Any(static command => command.Spec.Has(CommandTraits.SetsTracking)))
            (_reads ??= new TrackedReads(session)).OnRunOfTracking(request);
    }

    /// <summary>The reply to a command leaves.</summary>
    internal Request OnReplySent(Request request)
    {
        _reads?.OnReplySent(request);
        return request;
    }

    /// <summary>The client has read a key, by a command that began after a change of that number.</summary>
    internal void ReportRead(ReadOnlySpan<byte> key, long change) => KeyEventRecord.Write(KeyEvents ??= new ByteWriter(), KeyEventRecord.WasRead, key, session.Id, change);

    /// <summary>Adds what a unit of commands has gathered.</summary>
    internal void AddEvents(ReadOnlySpan<byte> records) => EventWriter().Write(records);

    /// <summary>Whether all else that the connection asked for is answered.</summary>
    /// <param name="outstanding">Its commands, with the one that is to go.</param>
    internal bool MayDispatch(int outstanding) => outstanding == _inFlight + 1;

    /// <summary>True: further commands may be taken before it is answered.</summary>
    internal bool Dispatch(Request request)
    {
        _inFlight++;
        _dispatched.Add(request);
        bool isPublication = request.Spec.Has(CommandFlags.PubSub) && !request.Spec.Has(CommandFlags.WhileSubscribed);
        if (isPublication)
            return true;
        Subscriber ??= new Subscriber(session);
        request.IsMuted &= request.Spec.Has(CommandFlags.ChangesSubscriber); // what is pushed never is
        return false;
    }

    /// <summary>True: nothing is under way there any more.</summary>
    internal bool Answered() => --_inFlight == 0;
}
