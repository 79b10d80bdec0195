// Hosts the sessions of a shard's background commands, which the shard itself issues without a client or a socket. Each
// session runs one command at a time, and is used only under its own shard's lock.
//
// Requests and replies pass between the shards of the node by reference, and a message that the node sends to itself
// wakes the receiving shard. For a reply, that message is gated (held until the log is durable) if a client's reply
// would be.

using System.Collections.Concurrent;
using System.Text;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Sessions;

internal sealed class BackgroundSessions(Shard shard) : IBackgroundCommands
{
    private const int IdleSessionsMax = 16;

    private readonly Queue<(Request Request, BackgroundReply OnReply)> _starting = new();
    private readonly Dictionary<Session, BackgroundReply> _running = [];
    private readonly Stack<Session> _idle = new();
    private readonly List<Request> _dispatched = [];
    private readonly ConcurrentQueue<Request> _incoming = new();
    private readonly ConcurrentDictionary<ulong, (Request Request, byte[] Reply)> _replies = new();
    private ulong _lastSession, _lastReply;
    private int _unanswered; // the requests of any shard's sessions that this shard is running

    private ushort Index => (ushort)shard.Index;

    public void Run(byte database, string command, IEnumerable<byte[]> arguments, BackgroundReply onReply)
    {
        Request request = NewRequest(database, ConsistencyLevel.Quorum, RespProtocol.Resp2);
        request.Arguments.Add(Encoding.ASCII.GetBytes(command));
        foreach (byte[] argument in arguments)
            request.Arguments.Add(argument);
        _starting.Enqueue((request, onReply));
    }

    public void RunAsTransaction(Request write, BackgroundReply onReply)
    {
        Request request = NewRequest(shard.View.Map!.StorageIds.DatabaseOf(write.Keyspace), write.WriteLevel, write.Protocol);
        request.Arguments.CopyFrom(write.Arguments);
        // Keep the ID that detects retries only if the client supplied it.
        request.RequestId = write.RequestId.Node == RequestId.ClientSuppliedNode ? write.RequestId : RequestId.None;
        request.NeedsTransaction = true;
        _starting.Enqueue((request, onReply));
    }

    public bool Advance()
    {
        bool hasWork = _starting.Count > 0 || !_incoming.IsEmpty;
        while (hasWork && _starting.TryDequeue(out (Request Request, BackgroundReply OnReply) next))
        {
            Session session = next.Request.Session!;
            _running.Add(session, next.OnReply);
            // This node's own clock, without skew correction.
            session.RunInBackground(next.Request, shard.UncorrectedNow);
            Collect(session);
        }
        while (hasWork && _incoming.TryDequeue(out Request? request))
        {
            _unanswered++;
            shard.Execute(request);
        }
        if (_unanswered > 0)
        {
            // Ready replies are those that need not wait for this shard's log.
            _unanswered -= shard.Outbox.ReadyReplies.RemoveAll(reply => TryReturn(reply, isGated: false));
            _unanswered -= shard.Outbox.Replies.RemoveAll(reply => TryReturn(reply, isGated: true));
        }
        return hasWork;
    }

    public void Handle(in PeerMessage message)
    {
        if (!_replies.TryRemove(new ByteReader(message.Body).ReadUInt64(), out (Request Request, byte[] Reply) answer))
            return;
        Session session = answer.Request.Session!;
        session.Deliver(answer.Reply, [new SessionReply(answer.Request, 0, answer.Reply.Length)], shard.UncorrectedNow);
        Collect(session);
    }

    private Request NewRequest(byte database, ConsistencyLevel writeLevel, RespProtocol protocol)
    {
        Session session = _idle.TryPop(out Session? idle) ? idle : Open();
        session.Keyspace = database;
        session.WriteLevel = writeLevel;
        session.Protocol = protocol;
        return session.RentRequest();
    }

    private Session Open()
    {
        // Actor identifies this run of the node.
        ulong hash = StableHash.Combine(StableHash.Combine(shard.Node.Actor.Value, Index), ++_lastSession);
        // The ID is negative, so that it differs from those of real clients.
        var session = new Session(shard.Node, -(long)(hash >> 1), address: "", localAddress: "", isClusterClient: false)
        {
            Background = this,
            ReadLevel = ConsistencyLevel.Quorum,
            NoTouch = true,
        };
        // Background was not yet set in the constructor, so the login did not know that it is exempt from ACLs.
        session.Login.Reset();
        return session;
    }

    /// <summary>Passes on a session's requests, notifications and final reply.</summary>
    private void Collect(Session session)
    {
        for (ushort index = 0; index < shard.ShardCount && session.HasDispatched; index++)
            Dispatch(session, index);
        if (session.Broker.KeyEvents is { Length: > 0 } events)
        {
            shard.Outbox.KeyEvents.Write(events.Written);
            events.Clear();
        }
        if (session.Outstanding > 0 || !_running.Remove(session, out BackgroundReply? onReply))
            return;
        onReply(session.Output.Written);
        session.Output.Clear();
        if (_idle.Count < IdleSessionsMax)
            _idle.Push(session);
    }

    private void Dispatch(Session session, ushort index)
    {
        session.TakeDispatched(index, _dispatched);
        if (_dispatched.Count == 0)
            return;
        _dispatched.ForEach(((BackgroundSessions)shard.Node.Shards[index].Background)._incoming.Enqueue);
        _dispatched.Clear();
        if (index == Index)
            return;
        PeerBuffer to = shard.Outbox.Immediate(shard.View.Self);
        to.Begin(PeerMessageKind.Wake, index);
        to.End();
    }

    /// <summary>Sends a reply to the shard of its session. Returns false if the session belongs to a client.</summary>
    private bool TryReturn(SessionReply reply, bool isGated)
    {
        if (reply.Request.Session?.Background is not { } owner)
            return false;
        // The shard index in the low 16 bits makes the number unique within the node.
        ulong number = (++_lastReply << 16) | Index;
        owner._replies[number] =
            (reply.Request, shard.Outbox.ReplyBytes.Written.Slice(reply.Start, reply.Length).ToArray());
        PeerBuffer to = isGated ? shard.Outbox.WhenDurable(shard.View.Self) : shard.Outbox.Immediate(shard.View.Self);
        to.Begin(PeerMessageKind.BackgroundReply, owner.Index).WriteUInt64(number);
        to.End();
        return true;
    }
}
