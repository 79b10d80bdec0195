using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.HotKeys.Detection;

namespace Torc.Node.Replication.HotKeys.Coalescing;

/// <summary>
/// The coalescing state of one hot key on its clients' node: a <see cref="SharedReads"/> for each consistency level,
/// and a lane (<see cref="KeyLane"/>), the queue that orders and batches its writes. <see cref="CoalescedKeys"/> reuses
/// the object once the key is no longer hot and has no requests in progress.
/// </summary>
internal sealed class CoalescedKey
{
    private const int KeptNameBytesMax = 1_024;

    private readonly ByteWriter _name = new(0);
    private readonly SharedReads?[] _reads = new SharedReads?[Levels.Count];
    private readonly KeyLane _lane;
    private long _readsHotUntilMicros, _writesHotUntilMicros;
    private long _updatedElsewhereMs; // the wall-clock time of the latest known update by another node

    public CoalescedKey(ShardForHotKeys shard, CoalescedKeys all)
    {
        (Shard, Registry) = (shard, all);
        _lane = new KeyLane(this);
    }

    public ShardForHotKeys Shard { get; }

    public CoalescedKeys Registry { get; }

    /// <summary>A hash of the database and the key (<see cref="Request.DbKeyHash"/>).</summary>
    public ulong Id { get; private set; }

    public byte Keyspace { get; private set; }

    public ReadOnlySpan<byte> Name => _name.Written;

    /// <summary>Whether the key is scheduled for a call to <see cref="Advance"/>.</summary>
    public bool IsDue { get; set; }

    public bool HasWrites => _lane.HasWrites;

    /// <summary>Whether the key is still hot for writes, so that its lane must stay open.</summary>
    private bool WantsLane => Shard.Now.MonotonicMicros < _writesHotUntilMicros;

    /// <summary>
    /// Whether sessions may send pipelined requests for the key without waiting for earlier replies, because the lane
    /// will keep them in order.
    /// </summary>
    public bool OffersLane => WantsLane && !_lane.IsCrowded;

    /// <summary>Whether a client of another node is known to have updated the key recently.</summary>
    public bool IsUpdatedElsewhere => Shard.Now.WallMs - _updatedElsewhereMs < Shard.Options.HotKeys.CoolingMs;

    public void Assign(Request request)
    {
        (Id, Keyspace) = (request.DbKeyHash, request.Keyspace);
        _name.Write(request.Key);
        _readsHotUntilMicros = _writesHotUntilMicros = 0;
        _updatedElsewhereMs = 0;
    }

    /// <summary>Looks for updates by other nodes among the request IDs of the key's row.</summary>
    public void ObserveWriters(in RowView row)
    {
        if (!_lane.IsOpen || IsUpdatedElsewhere)
            return;
        for (ReadOnlySpan<byte> rest = row.RequestIds; RowRequestIds.TryRead(ref rest, out RowRequestEntry entry);)
        {
            if (entry.Id.HasTime && entry.Id.Node != Shard.View.Self)
                _updatedElsewhereMs = Math.Max(_updatedElsewhereMs, entry.WrittenMs);
        }
    }

    /// <summary>
    /// Whether a request is for this key. A request for another key with the same hash is ordered by the lane too, but
    /// is never coalesced.
    /// </summary>
    public bool IsKeyOf(Request request) => request.Keyspace == Keyspace && request.Key.SequenceEqual(Name);

    public void OnHot(Heat heat, long untilMicros)
    {
        if ((heat & Heat.Reads) != 0)
            _readsHotUntilMicros = untilMicros;
        if ((heat & Heat.Writes) == 0)
            return;
        _writesHotUntilMicros = untilMicros;
        _lane.Open();
    }

    /// <summary>Handles a local client's request for the key.</summary>
    public void Take(Request request)
    {
        if (request.NeedsOrderingByShard) // the session has sent it without waiting for earlier requests
            _lane.Open();
        if (_lane.IsOpen)
            _lane.Take(request);
        else if (request.Kind == CommandKind.Read)
            Read(request);
        else
            Shard.RouteNew(request); // normal routing, without coalescing
    }

    /// <summary>Runs a read that does not have to wait for an earlier request, sharing it if possible.</summary>
    public void Read(Request read)
    {
        bool shares = Shard.Now.MonotonicMicros < _readsHotUntilMicros && SharedReads.MayShare(read)
            && SharedReads.IsWorthIt(Shard, read) && IsKeyOf(read);
        if (!shares || !(_reads[(int)read.ReadLevel] ??= new SharedReads(this)).TryTake(read))
            Shard.Route(read);
    }

    /// <summary>Returns the shard's unanswered requests on the key, except those that wait in the lane.</summary>
    public IEnumerable<Request> RequestsInProgress() => Shard.Operations.RequestsOn(Id)
        .Concat(Shard.Queues.RequestsOn(Id))
        .Concat(_reads.SelectMany(static reads => reads?.Waiting ?? []));

    public void Wake() => Registry.Wake(this); // schedules Advance for the end of the current batch of inputs

    public void Advance()
    {
        // A round is one read that is sent on behalf of many.
        foreach (SharedReads? reads in _reads)
            reads?.AnswerRounds();
        _lane.Advance();
        if (!WantsLane)
            _lane.CloseIfIdle();
        foreach (SharedReads? reads in _reads)
            reads?.BeginRound();
    }

    /// <summary>
    /// Resets this object for reuse. Returns false if the key is still hot or has requests in progress.
    /// </summary>
    public bool TryEnd()
    {
        if (IsDue || !_lane.IsUnused || Shard.Now.MonotonicMicros < _readsHotUntilMicros
            || Array.Exists(_reads, static reads => reads is { IsIdle: false }))
            return false;
        _name.ClearAndTrim(KeptNameBytesMax);
        foreach (SharedReads? reads in _reads)
            reads?.Forget();
        return true;
    }

    /// <summary>
    /// Initializes the shared request that is sent on behalf of several coalesced requests. It takes its consistency
    /// levels, protocol and session from the template, which is one of them. The caller adds the arguments.
    /// </summary>
    public void Prepare(Request shared, Request template, CommandSpec spec, CommandKind kind, IReplyListener listener)
    {
        shared.Reset();
        (shared.Spec, shared.Kind, shared.Keyspace, shared.Protocol) = (spec, kind, Keyspace, template.Protocol);
        (shared.ReadLevel, shared.WriteLevel, shared.Session) = (template.ReadLevel, template.WriteLevel, template.Session);
        (shared.ReplyListener, shared.IsCoalesced) = (listener, true);
    }
}
