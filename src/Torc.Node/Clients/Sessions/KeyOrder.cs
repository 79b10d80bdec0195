using System.Runtime.InteropServices;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Sessions;

/// <summary>
/// Keeps one connection's commands on one key in order, while letting them overlap where that is safe. A request that
/// could overtake an earlier one on its key is delayed until that one is answered, and so are all later requests on the
/// key. Requests that may proceed go to <see cref="ShardQueues"/>.
/// </summary>
/// <remarks>
/// Requests to the same coordinator (the node that runs a request against the key's replicas) travel and run in order,
/// so they may overlap. A request for a different coordinator waits for all earlier ones. If keys may have other
/// replicas, these rules also apply at one coordinator:
/// <list type="bullet">
/// <item>A read waits for earlier writes, because a write may have to be retried with a later timestamp, and an
/// overlapping read would then miss it.</item>
/// <item>A plain write waits for earlier reads, because a read may query its replicas again, or one more replica, after
/// they have applied the write.</item>
/// <item>A read-modify-write waits for both.</item>
/// <item>A plain write waits for earlier read-modify-writes, and every write waits for an earlier TORC.REQUEST. Those
/// may be retried at another coordinator, which could not tell that they have been overtaken.</item>
/// <item>Plain writes overlap, because their coordinator keeps them in order (<c>WriteOperation</c>).</item>
/// </list>
/// A client's command on a hot key is not delayed while the shard has a lane for the key (a queue that preserves the
/// order itself), because the shard can then run a whole pipeline at once.
/// <para>
/// Almost always, the requests in flight have different keys (<see cref="KeyFilter"/>), or are all of one kind and go
/// to one coordinator. None can overtake another then, so keys are not tracked. The first request that breaks both
/// conditions turns tracking on until nothing is in flight. The earlier requests are found in the session's queue or,
/// if they are parts (subrequests) of a multi-request command such as MGET, in a separate list.
/// </para>
/// </remarks>
internal sealed class KeyOrder
{
    /// <summary>
    /// A key with this many delayed requests is reported as hot (heavily used). Its request rate would never show that,
    /// because each delayed request waits for a round trip, which keeps the rate low.
    /// </summary>
    private const int HotKeyRequestsMin = 32;

    /// <summary>Counts the in-flight and delayed requests for one key.</summary>
    private struct KeyRequestCounts
    {
        public int Outstanding;
        public int Delayed;
        public int Coordinator;
        public int Reads;
        public int ReadModifyWrites;
        public int WithClientIds;

        /// <summary>
        /// Whether a request of this kind must wait for the key's in-flight requests at the same coordinator, if the
        /// key has other replicas.
        /// </summary>
        public readonly bool IsBehindAnother(CommandKind kind) => kind switch
        {
            CommandKind.Read => Outstanding > Reads,
            CommandKind.Write => Reads > 0 || ReadModifyWrites > 0,
            _ => Outstanding > ReadModifyWrites || WithClientIds > 0,
        };

        public void Take(Request request) => Count(request, 1);

        public void Leave(Request request) => Count(request, -1);

        private void Count(Request request, int change)
        {
            Outstanding += change;
            Coordinator = request.Coordinator;
            Reads += request.AdmittedKind is CommandKind.Read ? change : 0;
            ReadModifyWrites += request.AdmittedKind is CommandKind.ReadModifyWrite ? change : 0;
            WithClientIds += request.RequestId.Node == RequestId.ClientSuppliedNode ? change : 0;
        }
    }

    // Indexed by Request.DbKeyHash, the hash of the key and its database.
    private readonly Dictionary<ulong, KeyRequestCounts> _countsByKey = [];
    private readonly List<Request> _delayed = [];
    private readonly Queue<Request> _commands;
    private readonly Func<Request, int> _coordinatorOf;
    private readonly Func<bool> _mayHaveOtherReplicas;
    private readonly Func<Request, bool> _hasLane;
    private KeyRequestCounts _all; // counts all in-flight requests as if they had the same key
    private Request? _lastPart; // tail of the linked list of in-flight subrequests
    private KeyFilter _keys; // the keys used since the last time that nothing was in flight
    private bool _isMixed; // the in-flight requests could overtake each other if they had the same key
    private bool _tracksKeys;
    private bool _isStandalone; // every request in flight was admitted in a cluster of one node

    /// <param name="commands">The session's commands whose replies have not been sent.</param>
    /// <param name="coordinatorOf">Returns the node that would currently coordinate a request.</param>
    /// <param name="mayHaveOtherReplicas">Returns whether coordinators may have to wait for other replicas.</param>
    /// <param name="hasLane">Returns whether the shard has a lane that preserves the order for a request's key.</param>
    public KeyOrder(
        Queue<Request> commands, Func<Request, int> coordinatorOf, Func<bool> mayHaveOtherReplicas,
        Func<Request, bool> hasLane) =>
        (_commands, _coordinatorOf, _mayHaveOtherReplicas, _hasLane) = (commands, coordinatorOf, mayHaveOtherReplicas, hasLane);

    /// <summary>The number of reads in flight.</summary>
    public int Reads => _all.Reads;

    /// <summary>
    /// Returns true if the request may be sent now. Otherwise it is delayed until <see cref="Release"/> returns it.
    /// </summary>
    public bool Admit(Request request)
    {
        int coordinator = _coordinatorOf(request);
        _isStandalone = false;
        if (_all.Outstanding == 0)
        {
            _keys = default;
            _isMixed = false;
        }
        _isMixed = _isMixed || MustWait(_all, request, coordinator);
        if (!_tracksKeys && (_keys.Add(request.DbKeyHash) || !_isMixed))
        {
            Enter(request, coordinator);
            return true;
        }
        StartTrackingKeys();
        ref KeyRequestCounts counts = ref CountsOf(request);
        request.FollowsRequestOnKey = counts.Delayed > 0 || MustWait(counts, request, coordinator);
        if (request.FollowsRequestOnKey && (counts.Delayed > 0 || !TryLetShardOrder(request)))
        {
            counts.Delayed++;
            _delayed.Add(request);
            return false;
        }
        Enter(request, coordinator);
        counts.Take(request);
        return true;
    }

    /// <summary>
    /// Like <see cref="Admit"/>, in a cluster of one node. No request can overtake another there, so the key is not
    /// recorded. If a node joins while the request is in flight, its key is found in the session's queue.
    /// </summary>
    public bool AdmitStandalone(Request request, int self)
    {
        if (_all.Outstanding == 0)
        {
            _keys.Saturate();
            _isMixed = false;
            _isStandalone = true;
        }
        if (!_isStandalone || _tracksKeys)
            return Admit(request);
        Enter(request, self);
        return true;
    }

    /// <summary>
    /// Records that a request was answered, and appends the delayed requests that may now be sent to
    /// <paramref name="ready"/>, in order.
    /// </summary>
    public void Release(Request answered, List<Request> ready)
    {
        Leave(answered);
        if (!_tracksKeys)
            return;
        ulong key = answered.DbKeyHash;
        ref KeyRequestCounts counts = ref CollectionsMarshal.GetValueRefOrNullRef(_countsByKey, key);
        counts.Leave(answered);
        for (int i = 0; counts.Delayed > 0 && i < _delayed.Count;)
        {
            Request request = _delayed[i];
            if (request.DbKeyHash != key)
            {
                i++;
                continue;
            }
            int coordinator = _coordinatorOf(request);
            if (MustWait(counts, request, coordinator) && !TryLetShardOrder(request))
                break;
            _delayed.RemoveAt(i);
            request.HasBacklogOnKey = --counts.Delayed >= HotKeyRequestsMin && !request.NeedsOrderingByShard;
            Enter(request, coordinator);
            counts.Take(request);
            ready.Add(request);
        }
        if (counts.Outstanding == 0 && counts.Delayed == 0)
            _countsByKey.Remove(key);
        _tracksKeys = _countsByKey.Count > 0;
    }

    private bool MustWait(in KeyRequestCounts counts, Request request, int coordinator) =>
        counts.Outstanding > 0
        && (counts.Coordinator != coordinator || (counts.IsBehindAnother(request.Kind) && _mayHaveOtherReplicas()));

    private bool TryLetShardOrder(Request request) =>
        request.NeedsOrderingByShard = request.ClientCommand is null && _hasLane(request);

    private void StartTrackingKeys()
    {
        if (_tracksKeys)
            return;
        _tracksKeys = true;
        foreach (Request request in _commands)
        {
            if (request.IsInFlight)
                CountsOf(request).Take(request);
        }
        for (Request? part = _lastPart; part is not null; part = part.PreviousPart)
            CountsOf(part).Take(part);
    }

    private ref KeyRequestCounts CountsOf(Request request) =>
        ref CollectionsMarshal.GetValueRefOrAddDefault(_countsByKey, request.DbKeyHash, out _);

    private void Enter(Request request, int coordinator)
    {
        request.Coordinator = coordinator;
        request.AdmittedKind = request.Kind;
        request.IsInFlight = true;
        _all.Take(request);
        if (request.ClientCommand is not null)
            Link(request);
    }

    private void Leave(Request request)
    {
        request.IsInFlight = false;
        _all.Leave(request);
        if (request.ClientCommand is not null)
            Unlink(request);
    }

    private void Link(Request part)
    {
        part.PreviousPart = _lastPart;
        if (_lastPart is not null)
            _lastPart.NextPart = part;
        _lastPart = part;
    }

    private void Unlink(Request part)
    {
        if (part.PreviousPart is not null)
            part.PreviousPart.NextPart = part.NextPart;
        if (part.NextPart is not null)
            part.NextPart.PreviousPart = part.PreviousPart;
        else
            _lastPart = part.PreviousPart;
        part.PreviousPart = part.NextPart = null;
    }
}
