// Turns writes into transactions if they reach a shard and a change feed covers their key, because only transactions
// record feed entries. A session does that itself for its commands, so these writes are the steps of multi-step
// commands, such as a long SET or a time series roll-up, and commands that were in flight when the feed was created.
// The writes of a key run one at a time in a background session, and its other commands wait behind them. Keys are
// identified by a hash of database and key.
//
// A write whose earlier attempt may already have been applied is not diverted, because a transaction could apply it
// twice. Its normal retry finds out whether that attempt took effect, and fails with an error if it did not. A new feed
// changes the epochs of all partitions, which makes many writes retry. So for a grace period the shard lets writes take
// their usual routes. That loses no entry, because the feed records none until its StartBarrier has seen them end.

using Torc.Core.Feeds;
using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Transactions.Execution;

namespace Torc.Node.Replication.Feeds;

internal sealed class DivertedWrites(ShardForFeeds shard)
{
    public const string Reason = "a change feed began to cover the key during the command";

    public const string RefusedError = $"UNAVAILABLE {Reason}, so nothing was changed; try again";

    public const string UnknownOutcomeError = $"TIMEOUT the outcome is not known: {Reason}; read the key before you retry";

    private const string BusyError = "BUSY earlier writes of this key are taking too long; try again later";

    /// <summary>The grace period, and the round trips between data centers that are added to it.</summary>
    private const int GraceMs = 400, GraceRoundTrips = 8;

    /// <summary>Forwarded writes get longer, so that none is refused while its sender would not divert it.</summary>
    private const long ForwardGraceMicros = 200 * Instant.MicrosPerMs;

    private readonly Dictionary<ulong, long> _graceEndMicros = []; // by the ID of a starting feed
    private readonly Dictionary<ulong, List<(Request Request, long DeadlineMicros)>> _byKey = [];
    private readonly Queue<ulong> _due = new(); // the keys that have no transaction running
    private Request? _released; // the request that is leaving its queue, and must not be queued again

    /// <summary>Whether a request would change a covered key, which only a transaction may do.</summary>
    public bool IsCoveredByFeed(Request request) => shard.View.Map is { Feeds: { IsEmpty: false } feeds }
        && request.Kind is CommandKind.Write or CommandKind.ReadModifyWrite
        && feeds.FirstCovering(request.Keyspace, request.Key) is { } oldest
        && !IsInGrace(oldest.Id, isForwarded: request.Session is null)
        && !request.Spec.Has(CommandTraits.InvisibleToClients);

    /// <summary>Whether writes of a starting feed's keys may still begin outside transactions.</summary>
    public bool HasGrace => _graceEndMicros.Keys.Any(id => IsInGrace(id, isForwarded: true));

    /// <summary>
    /// Begins the grace period of each starting feed that is new in the map. It counts from the feed's creation, so
    /// that it ends on all nodes together. A restarted shard grants none for the feeds of its first map, because it may
    /// have passed their barrier already.
    /// </summary>
    public void OnMapChanged(ClusterMap previous, ClusterMap map)
    {
        foreach (ulong id in _graceEndMicros.Keys.Where(id => map.Feeds.Find(id)?.State != FeedState.Starting).ToList())
            _graceEndMicros.Remove(id);
        foreach (FeedDefinition feed in map.Feeds.All)
        {
            int graceMs = shard.View.AddWanRoundTrips(GraceMs, GraceRoundTrips);
            long leftMs = Math.Min(feed.StartMs + graceMs - shard.Now.WallMs, graceMs);
            if (feed.State == FeedState.Starting && previous.Feeds.Find(feed.Id) is null && leftMs > 0)
                _graceEndMicros[feed.Id] = shard.Deadline((int)leftMs);
        }
    }

    /// <summary>
    /// Whether a request must be turned into a transaction. This excludes a request that is itself the commit of a
    /// transaction, which is refused if it would change a covered key without a feed entry.
    /// </summary>
    public bool NeedsFeedTransaction(Request request) =>
        IsCoveredByFeed(request) && request is { MayBeApplied: false, Owner: null }
        && !RequestRouting.IsCommit(request) && !SingleKeyCommit.Is(request.Spec);

    /// <summary>Whether a request has to be diverted, or has to wait behind a write that was.</summary>
    public bool MustDivertOrQueue(Request request) => NeedsFeedTransaction(request) || (_byKey.Count > 0 && MustFollow(request));

    /// <summary>Takes over a request if necessary. Returns false if the request may run normally.</summary>
    public bool TryTake(Request request)
    {
        if (!MustDivertOrQueue(request))
            return false;
        if (request.Session is null)
            // A peer forwarded this write. It will divert the write itself once its cluster map shows the feed.
            shard.Replies.Error(request, RefusedError, refused: true);
        else
            Add(request);
        return true;
    }

    /// <summary>Runs a request again after a transaction has removed the expired data from its key.</summary>
    public void RunAfterExpiry(Request request) => Expire(request.Keyspace, request.Key.ToArray(), reply =>
    {
        if (ReplyReader.IsError(reply))
            shard.Replies.Error(request, ReplyReader.ErrorText(reply).Text(), refused: true);
        else
            shard.Route(request);
    });

    /// <summary>Runs <see cref="CaptureCommands.Expire"/>.</summary>
    public void Expire(byte keyspace, byte[] key, BackgroundReply onReply) =>
        shard.Background.Run(shard.View.Map!.StorageIds.DatabaseOf(keyspace), CaptureCommands.Expire, [key], onReply);

    /// <summary>Starts the next request of each key. Returns false if there was nothing to do.</summary>
    public bool Advance()
    {
        bool hasStarted = false;
        for (int left = _due.Count; left > 0; left--)
        {
            ulong dbKeyHash = _due.Dequeue();
            // Writes that already wait in the key's normal queue (KeyGate) are older and will be diverted too, so let
            // them arrive first.
            bool mustWait = shard.KeyGate.HolderOf(dbKeyHash)?.Request.Spec.IsWrite == true;
            if (mustWait)
                _due.Enqueue(dbKeyHash);
            else
                StartNext(dbKeyHash);
            hasStarted |= !mustWait;
        }
        return hasStarted;
    }

    private bool IsInGrace(ulong feedId, bool isForwarded) => _graceEndMicros.TryGetValue(feedId, out long endMicros)
        && shard.Now.MonotonicMicros < endMicros + (isForwarded ? ForwardGraceMicros : 0);

    private bool MustFollow(Request request) =>
        request is { Session.Background: null, KeepsKeyOrder: true, MayBeApplied: false } && request != _released
        && _byKey.ContainsKey(request.DbKeyHash);

    private void Add(Request request)
    {
        if (!_byKey.TryGetValue(request.DbKeyHash, out List<(Request Request, long DeadlineMicros)>? waiting))
        {
            _byKey.Add(request.DbKeyHash, waiting = []);
            _due.Enqueue(request.DbKeyHash);
        }
        int later = waiting.FindIndex(other =>
            other.Request.Session == request.Session && other.Request.CommandSequence > request.CommandSequence);
        waiting.Insert(later < 0 ? waiting.Count : later, (request, shard.Deadline(shard.Options.ForwardTimeoutMs)));
    }

    private void StartNext(ulong dbKeyHash)
    {
        if (_byKey[dbKeyHash] is not [var (request, deadlineMicros), ..] waiting)
        {
            _byKey.Remove(dbKeyHash);
            return;
        }
        waiting.RemoveAt(0);
        if (!NeedsFeedTransaction(request))
        {
            _released = request;
            shard.Route(request);
            _released = null;
            _due.Enqueue(dbKeyHash);
        }
        else if (shard.Now.MonotonicMicros > deadlineMicros)
        {
            shard.Replies.Error(request, BusyError, refused: true);
            _due.Enqueue(dbKeyHash);
        }
        else
        {
            shard.Background.RunAsTransaction(request, reply =>
            {
                shard.Replies.Send(request, reply, refused: false);
                _due.Enqueue(dbKeyHash);
            });
        }
    }
}
