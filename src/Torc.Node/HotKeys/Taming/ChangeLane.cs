// The changes of a hot key, at the node of their clients. They leave in waves, one at a time, and what comes meanwhile waits for the next.
//
//   plain writes   only the last one travels. The others count as done right before it, and share its outcome.
//   increments     their sum travels as one change. Each is answered the number that it would have made by itself.
//   anything else  each goes by itself, all at once.
//
// All of a wave wait at the same time, so any order among them is one that their clients could have seen, as long as each connection keeps its own. That is why every change of
// the key takes the lane while it is open, and why it opens behind those that are under way.

using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Commands;
using Torc.Node.Commands.HotKeys;
using Torc.Node.Commands.Units;
using Torc.Node.Sessions;
using Torc.Node.Shards;
using Torc.Node.Subscriptions;
using Torc.Protocols.Resp;

namespace Torc.Node.HotKeys.Taming;

internal sealed class ChangeLane(TamedKey key) : IReplyTaker
{
    private const string LateError = "UNAVAILABLE earlier changes of this key have not ended in time, and this one was not applied; try again (torc status shows who is down)";

    private readonly record struct Waiter(Request Request, long SinceMicros);

    private readonly CommandSpec _sumSpec = key.Shard.Commands.Find(SumCommand.Name)!;
    private readonly Request _sum = new();
    private readonly List<Waiter> _waiting = [];
    private readonly List<Request> _wave = []; // after it has left: those that wait for the reply of the leader
    private readonly HashSet<Session> _passedOver = [];
    private readonly ByteWriter _reply = new(0);
    private Request? _leader; // travels for the wave
    private bool _isReady;
    private bool _isFought; // a write was outranked: other nodes stamp the key, too
    private int _underWay;

    public bool IsOpen { get; private set; }

    public bool IsIdle => _underWay == 0 && _leader is null && _waiting.Count == 0;

    private Shard Shard => key.Shard;

    /// <summary>What ends a unit of commands has its key already, and a wave may wait for it.</summary>
    public static bool IsInOrder(Request request) => request.IsOrdered && !HoldCommands.IsKeep(request.Spec) && !KeepSetCommand.Is(request.Spec);

    public static bool MayMerge(Request request) => request.Change.IsNone && request.Kind switch
    {
        CommandKind.Write => request.Spec.Name is "set" or "setex" or "psetex",
        CommandKind.ReadModifyWrite => SumCommand.TryIncrementOf(request, out _),
        _ => false,
    };

    /// <summary>False: the only copy is here, or subscribers are to hear of each change.</summary>
    public static bool IsWorthIt(Shard shard, Request request) => !IsListenedTo(shard) && shard.View.Map is { Nodes.Count: > 1 } map
        && (map.ReplicasPerPartition > 1 || !map.IsReplica(request.Partition, shard.View.Self));

    /// <summary>False: not now, since it cannot be told which changes of the key are under way.</summary>
    public bool TryOpen()
    {
        if (IsOpen || key.All.Deferred > 0)
            return IsOpen;
        (IsOpen, _isFought) = (true, false);
        foreach (Request request in Shard.Operations.RequestsOn(key.Id))
        {
            if (request is { Taker: null, Kind: not CommandKind.Read } && key.Is(request) && IsInOrder(request))
                Await(request);
        }
        return true;
    }

    public void CloseIfIdle() => IsOpen &= !IsIdle;

    public bool TryTake(Request request)
    {
        if (!IsOpen || !IsInOrder(request))
            return false;
        if (_waiting.Count >= Shard.Options.WaitersPerKeyMax)
            Shard.Replies.Error(request, CommandErrors.KeyBusy, refused: true);
        else
            _waiting.Add(new Waiter(request, Shard.Now.MonotonicMicros));
        key.Wake();
        return true;
    }

    public void OnReply(Request request, ReadOnlySpan<byte> reply, bool isReady)
    {
        _isFought |= request is { Kind: CommandKind.Write, Change.IsNone: false };
        if (request == _leader)
        {
            _reply.Write(reply);
            _isReady = isReady;
        }
        if (--_underWay == 0)
            key.Wake();
    }

    public void GoOn()
    {
        if (_underWay == 0 && _leader is not null)
            EndWave();
        RefuseLate();
        if (_underWay == 0 && _waiting.Count > 0)
            SendWave();
    }

    private static bool IsListenedTo(Shard shard) => (shard.WantedEvents & (KeyEventKinds.String | KeyEventKinds.Generic)) != 0;

    /// <summary>They have waited for longer than one wave can take.</summary>
    private void RefuseLate()
    {
        long sinceMicros = Shard.Deadline((-2 * Shard.Options.ForwardTimeoutMs) - Shard.Options.OperationTimeoutMs);
        int late = 0;
        while (late < _waiting.Count && _waiting[late].SinceMicros < sinceMicros)
            Shard.Replies.Error(_waiting[late++].Request, LateError, refused: true);
        _waiting.RemoveRange(0, late);
    }

    private void SendWave()
    {
        if (!TakeWave() || _wave.Count == 1 || IsListenedTo(Shard))
        {
            SendEach();
            return;
        }
        if (_wave[0].Kind == CommandKind.Write)
        {
            _leader = _wave[^1];
            _wave.RemoveAt(_wave.Count - 1);
        }
        else
        {
            key.Prepare(_leader = _sum, _wave[0], _sumSpec, CommandKind.ReadModifyWrite, this);
            SumCommand.Write(_sum, key.Name, _wave);
            _sum.RouteByKey(1, Shard.View.Map!);
        }
        Send(_leader);
    }

    /// <summary>Takes all that are of the first one's kind, and behind nothing of their own connection that stays. Returns whether they can be merged.</summary>
    private bool TakeWave()
    {
        Request first = _waiting[0].Request;
        bool mayMerge = true;
        int left = 0;
        for (int place = 0; place < _waiting.Count; place++)
        {
            Request request = _waiting[place].Request;
            if (request.Kind == first.Kind && (left == 0 || !_passedOver.Contains(request.Session!)))
            {
                _wave.Add(request);
                mayMerge = mayMerge && request.WriteLevel == first.WriteLevel && MayMerge(request);
                continue;
            }
            _passedOver.Add(request.Session!);
            _waiting[left++] = _waiting[place];
        }
        _waiting.RemoveRange(left, _waiting.Count - left);
        _passedOver.Clear();
        return mayMerge;
    }

    private void SendEach()
    {
        int coordinator = CoordinatorOf(_wave[0]);
        foreach (Request request in _wave)
        {
            if (request.WriteLevel != _wave[0].WriteLevel)
                coordinator = Router.None;
        }
        foreach (Request request in _wave)
        {
            Await(request);
            Shard.Route(request, coordinator);
        }
        _wave.Clear();
    }

    private void Send(Request leader)
    {
        Await(leader);
        Shard.Route(leader, CoordinatorOf(leader));
    }

    private void Await(Request request)
    {
        request.Taker = this;
        _underWay++;
    }

    /// <summary>
    /// Writes that several replicas stamp at once outrank each other, and each loser takes several round trips. So they go where changes go, if they have to travel anyway or
    /// have lost before. None: the usual way.
    /// </summary>
    private int CoordinatorOf(Request request)
    {
        if (request.Kind != CommandKind.Write || Shard.View.Refusal is not null)
            return Router.None;
        ClusterMap map = Shard.View.Map!;
        if (!_isFought && map.IsReplica(request.Partition, Shard.View.Self))
            return Router.None;
        int first = Router.Coordinator(Shard.View, CommandKind.ReadModifyWrite, request.Partition, Shard.IsComplete(request.Partition), request.IsLocal);
        return first == Router.None || Shard.IsRemote(map, (ushort)first) ? Router.None : first;
    }

    private void EndWave()
    {
        bool isSum = _leader == _sum;
        ReadOnlySpan<byte> reply = _reply.Written;
        (_leader, _sum.Session) = (null, null);
        // An error that may be the leader's alone: nothing was applied, and each finds out for itself.
        if (isSum ? SumCommand.IsOverflow(reply) : ReplyReader.IsError(reply) && !reply.StartsWith("-TIMEOUT"u8))
            SendEach();
        else if (ReplyReader.IsError(reply))
            AnswerAll(reply);
        else
            AnswerMerged(reply, isSum);
        _wave.Clear();
        _reply.Clear();
    }

    private void AnswerAll(ReadOnlySpan<byte> reply)
    {
        foreach (Request request in _wave)
            Shard.Replies.Send(request, reply, refused: false, _isReady);
    }

    private void AnswerMerged(ReadOnlySpan<byte> reply, bool isSum)
    {
        int spared = isSum ? _wave.Count - 1 : _wave.Count;
        Shard.Keys.Change(spared);
        if (!isSum)
        {
            key.All.SparedWrites += spared;
            AnswerAll(reply);
            return;
        }
        key.All.SparedIncrements += spared;
        long number = ReplyReader.IntegerOf(reply);
        foreach (Request request in _wave)
        {
            number += SumCommand.IncrementOf(request);
            Shard.Replies.Begin(request).Integer(number);
            Shard.Replies.End(request, refused: false, _isReady);
        }
    }
}
