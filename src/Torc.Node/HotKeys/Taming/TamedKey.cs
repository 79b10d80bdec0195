using Torc.Core.Replication;
using Torc.Node.Commands;
using Torc.Node.HotKeys.Finding;
using Torc.Node.Shards;

namespace Torc.Node.HotKeys.Taming;

/// <summary>One hot key at the node of its clients: its reads, by level, and its changes. It is used again for another key when it has cooled and nothing is under way.</summary>
internal sealed class TamedKey
{
    private const int KeptNameBytesMax = 1_024;

    private readonly ByteWriter _name = new(0);
    private readonly SharedReads?[] _reads = new SharedReads?[Levels.Count];
    private readonly ChangeLane _changes;
    private long _readsHotUntilMicros, _changesHotUntilMicros;

    public TamedKey(Shard shard, TamedKeys all)
    {
        (Shard, All) = (shard, all);
        _changes = new ChangeLane(this);
    }

    public Shard Shard { get; }

    public TamedKeys All { get; }

    /// <summary>See <see cref="Request.GateKey"/>.</summary>
    public ulong Id { get; private set; }

    public byte Keyspace { get; private set; }

    public ReadOnlySpan<byte> Name => _name.Written;

    /// <summary>It is to <see cref="GoOn"/> in this turn.</summary>
    public bool IsDue { get; set; }

    public bool HasChanges => !_changes.IsIdle;

    public void Become(Request request)
    {
        (Id, Keyspace) = (request.GateKey, request.Keyspace);
        _name.Write(request.Key);
        _readsHotUntilMicros = _changesHotUntilMicros = 0;
    }

    /// <summary>Whether a request of this node's client is for this key, and not for one with the same hash.</summary>
    public bool Is(Request request) => request.Session is not null && request.IsOrdered && request.Keyspace == Keyspace && request.Key.SequenceEqual(Name);

    public void OnHot(Heat heat, long untilMicros)
    {
        if (heat == Heat.Reads)
            _readsHotUntilMicros = untilMicros;
        else if (_changes.TryOpen())
            _changesHotUntilMicros = untilMicros;
    }

    public bool TryTake(Request request)
    {
        if (request.Kind != CommandKind.Read)
            return _changes.TryTake(request);
        return Shard.Now.MonotonicMicros < _readsHotUntilMicros && SharedReads.MayShare(request) && SharedReads.IsWorthIt(Shard, request)
            && (_reads[(int)request.ReadLevel] ??= new SharedReads(this)).TryTake(request);
    }

    public void Wake() => All.Wake(this);

    public void GoOn()
    {
        _changes.GoOn();
        if (Shard.Now.MonotonicMicros >= _changesHotUntilMicros)
            _changes.CloseIfIdle();
        foreach (SharedReads? reads in _reads)
            reads?.GoOn();
    }

    /// <summary>Forgets the key, unless it is hot or something of it is under way.</summary>
    public bool TryEnd()
    {
        if (IsDue || _changes.IsOpen || Shard.Now.MonotonicMicros < _readsHotUntilMicros || Array.Exists(_reads, static reads => reads is { IsIdle: false }))
            return false;
        _name.ClearAndKeep(KeptNameBytesMax);
        foreach (SharedReads? reads in _reads)
            reads?.Forget();
        return true;
    }

    /// <summary>Makes a request stand for many. It has the levels of one of them, and goes the ways of that one's client. Its arguments are still to be added.</summary>
    public void Prepare(Request shared, Request one, CommandSpec spec, CommandKind kind, IReplyTaker taker)
    {
        shared.Reset();
        (shared.Spec, shared.Kind, shared.Keyspace, shared.Protocol) = (spec, kind, Keyspace, one.Protocol);
        (shared.ReadLevel, shared.WriteLevel, shared.Session) = (one.ReadLevel, one.WriteLevel, one.Session);
        (shared.Taker, shared.IsForMany) = (taker, true);
    }
}
