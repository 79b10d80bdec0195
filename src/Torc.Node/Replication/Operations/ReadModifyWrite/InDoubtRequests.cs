// Assigns request IDs, and tracks which requests may still be running somewhere. A row must keep the ID of such a
// request (AppliedRequests), or a retry could apply it twice. Dropping the other IDs keeps rows small.
//
// A request is in progress from the time it gets its ID until it is answered, wherever it runs or waits. It is settled
// when the client's node has the reply and has sent the request to only one coordinator. If it was resent because a
// coordinator died or did not answer, the first attempt may run for as long as an operation can last, so the ID stays
// for that time.
//
// Each node knows this only for its own clients. With each request that it forwards, it tells the coordinator which
// others on the key are unsettled (IdentifiedForwardMessage). A node that has stopped has forgotten its requests
// although they may still run elsewhere, so IDs from before the stop count as unsettled for the same time.

using System.Runtime.InteropServices;
using Torc.Core.Cells;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.LegacyCommits;
using Torc.Node.Replication.Operations.Stalls;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Operations.ReadModifyWrite;

internal sealed class InDoubtRequests(Shard shard)
{
    /// <summary>Changes of a key that were given away twice, and are told one by one.</summary>
    private const int RepeatedMax = 64;

    /// <summary>How long a client may take to send again what it named itself.</summary>
    internal const long ClientsLifeMs = 60_000;

    /// <summary>Answers without a write that are kept: of the time that a reply takes to another node.</summary>
    private const int UnwrittenMax = 1024;

    /// <summary>
    /// So many runs of a node, one after the other, share no name. A shard has 65,536 names in a millisecond, divided
    /// by this, before its clock runs ahead.
    /// </summary>
    private const ulong RunsApart = 16;

    private readonly record struct Unwritten(ulong Key, RequestId Name, byte[] Answer);

    /// <summary>Numbers of this node's changes of one key.</summary>
    private sealed class OfKey
    {
        public List<ulong> UnderWay { get; } = []; // in order

        public List<ulong> Repeated { get; } = [];
    }

    private readonly Unwritten[] _unwritten = new Unwritten[UnwrittenMax];
    private int _nextUnwritten;
    private ulong _newestUnwritten;
    private readonly Dictionary<ushort, ulong> _ends = []; // by node: names below are of before its end
    private ulong _start; // as _ends, of this node
    private readonly Dictionary<ulong, OfKey> _byKey = [];
    private readonly Stack<OfKey> _free = new();
    private readonly Queue<(ulong Key, ulong Number, long UntilMicros)> _repeated = new();

    /// <summary>Plain writes that became changes.</summary>
    public SupersededWrites Superseded { get; } = new(shard.Options.UpdateLifetimeMs * Instant.MicrosPerMs);

    /// <summary>A name for a change of this node's client.</summary>
    /// <remarks>
    /// A clock that followed one that is ahead gives the same stamps again after a restart, and a change with the name
    /// of an earlier one would be taken for made. So each run has stamps of its own for names, by the count of its
    /// starts.
    /// </remarks>
    private RequestId NextId()
    {
        // Of the clock that stamps: so it is above every flush that this node has heard of.
        ulong number = StampNow();
        number += unchecked(shard.Clock.Actor.Incarnation - number) % RunsApart;
        shard.Clock.Observe(new Version(number, 0));
        return new RequestId(shard.View.Self, number);
    }

    /// <summary>A node has ended, or so it seems.</summary>
    public void OnPeerDown(ushort node) => _ends[node] = StampNow();

    /// <summary>Whether a peer may have gone down since this shard's clock observed a version.</summary>
    public bool WasDownSince(ushort node, Version observed) => _ends.GetValueOrDefault(node) > observed.Stamp;

    private ulong StampNow() => shard.Clock.Stamp(shard.Now, Version.None).Stamp;

    /// <summary>
    /// Another node gives a change to this one. What is stamped here from now on, also when that node ends, is above
    /// its name.
    /// </summary>
    public void Arrived(Request request)
    {
        if (!request.RequestId.HasTime)
            return;
        Start();
        var named = new Version(request.RequestId.Number, 0);
        if (named.WallMs < shard.Now.WallMs + shard.Options.ClockSkewMsMax) // nobody follows a clock that is wrong
            shard.Clock.Observe(request.IsUnwrittenHedge ? HedgedWrites.MinVersionOf(request.RequestId) : named);
    }

    private void Start() => _start = _start == 0 ? StampNow() : _start;

    /// <summary>The node that named it has ended since, or so it seemed.</summary>
    public bool IsFromStoppedNode(RequestId name)
    {
        Start();
        bool hasEnded = _ends.TryGetValue(name.Node, out ulong end) && name.Node != shard.View.Self;
        return name.Number < (hasEnded ? end : _start);
    }

    /// <summary>Gives a change a name, unless it has one. It is under way until <see cref="Ended"/>.</summary>
    public void AssignId(Request request)
    {
        if (!request.RequestId.IsNone)
            return;
        AssignUnlistedId(request);
        List(request);
    }

    /// <summary>
    /// Assigns an ID to a request that holds its key, which is enough to report it as unsettled. Call
    /// <see cref="List"/> if it releases the key without being answered.
    /// </summary>
    public void AssignUnlistedId(Request request)
    {
        Start();
        request.RequestId = NextId();
    }

    /// <summary>Lists a request's ID as in progress until <see cref="Ended"/>.</summary>
    public void List(Request request)
    {
        request.Attempt.InProgressNumber = request.RequestId.Number;
        ref OfKey? changes = ref CollectionsMarshal.GetValueRefOrAddDefault(_byKey, request.GateKey, out _);
        changes ??= _free.TryPop(out OfKey? free) ? free : new OfKey();
        changes.UnderWay.Insert(~changes.UnderWay.BinarySearch(request.RequestId.Number), request.RequestId.Number);
    }

    /// <summary>No run has made the change, and it goes on as if it had just come.</summary>
    public void ReassignId(Request request)
    {
        if (request.RequestId.IsNone)
            return;
        Ended(request);
        request.RequestId = RequestId.None;
        AssignId(request);
    }

    /// <summary>A request is answered, whatever it is.</summary>
    public void Ended(Request request)
    {
        if (request.InProgressNumber != 0 && !request.RequestId.IsNone)
            Unlist(request);
    }

    private void Unlist(Request request)
    {
        ulong number = request.Attempt.InProgressNumber;
        request.Attempt.InProgressNumber = 0;
        OfKey changes = _byKey[request.GateKey];
        changes.UnderWay.Remove(number);
        if (request.Attempt.WasForwarded && request.MayBeApplied)
        {
            changes.Repeated.Add(number);
            _repeated.Enqueue((request.GateKey, number, shard.Now.MonotonicMicros + shard.Options.UpdateLifetimeMs * Instant.MicrosPerMs));
        }
        FreeIfEmpty(request.GateKey, changes);
    }

    /// <summary>Whether this run of this node issued the request, and knows that no attempt can still run.</summary>
    public bool IsSettledHere(ulong gateKey, RequestId id) =>
        id.Node == shard.View.Self && !IsFromStoppedNode(id) && shard.Gate.HolderOf(gateKey)?.Request.RequestId != id
        && !(_byKey.TryGetValue(gateKey, out OfKey? open)
            && ((open.UnderWay.Count > 0 && id.Number >= open.UnderWay[0]) || open.Repeated.Contains(id.Number)));

    private void ForgetRepeated()
    {
        while (_repeated.TryPeek(out (ulong Key, ulong Number, long UntilMicros) oldest) && oldest.UntilMicros < shard.Now.MonotonicMicros)
        {
            _repeated.Dequeue();
            OfKey changes = _byKey[oldest.Key];
            changes.Repeated.Remove(oldest.Number);
            FreeIfEmpty(oldest.Key, changes);
        }
    }

    private void FreeIfEmpty(ulong key, OfKey changes)
    {
        if (changes.UnderWay.Count > 0 || changes.Repeated.Count > 0)
            return;
        _byKey.Remove(key);
        _free.Push(changes);
    }

    /// <summary>
    /// What a coordinator is told with a change: this node's names below it are settled, but for those that were
    /// repeated.
    /// </summary>
    /// <remarks>The change may run late. So this is never above a name that is still to be given.</remarks>
    public ulong FirstUnsettledToReport(Request request, out ReadOnlySpan<ulong> repeated)
    {
        repeated = default;
        ulong first = CommitBatchCommand.Is(request.Spec) ? FirstOfAll() : FirstOf(request, out repeated);
        return request.Attempt.InProgressNumber != 0 ? first : Math.Min(first, StampNow());
    }

    /// <summary>
    /// The first change of the key under way, which is this one at the latest, and those before it that were repeated.
    /// </summary>
    private ulong FirstOf(Request request, out ReadOnlySpan<ulong> repeated)
    {
        ForgetRepeated();
        _byKey.TryGetValue(request.GateKey, out OfKey? changes);
        ulong first = changes is { UnderWay.Count: > 0 } ? changes.UnderWay[0] : request.RequestId.HasTime ? request.RequestId.Number : ulong.MaxValue;
        repeated = CollectionsMarshal.AsSpan(changes?.Repeated);
        if (repeated.Length > RepeatedMax)
        {
            foreach (ulong untold in repeated[RepeatedMax..])
                first = Math.Min(first, untold);
            repeated = repeated[..RepeatedMax];
        }
        // A set of changes is listed under its first key only. Here it holds all of them.
        Request? here = shard.Gate.HolderOf(request.GateKey)?.Request;
        return here is { Session: not null } && here.RequestId.Node == shard.View.Self ? Math.Min(first, here.RequestId.Number) : first;
    }

    /// <summary>The first that is not settled, whatever its key: for a change of many keys.</summary>
    private ulong FirstOfAll()
    {
        ForgetRepeated();
        ulong first = ulong.MaxValue;
        foreach (OfKey changes in _byKey.Values)
        {
            if (changes.UnderWay.Count > 0)
                first = Math.Min(first, changes.UnderWay[0]);
            foreach (ulong repeated in changes.Repeated)
                first = Math.Min(first, repeated);
        }
        return first;
    }

    /// <summary>
    /// A change of another node's client found nothing to do. Should that node not get the answer and have it run
    /// again, it must find the same: also when something that the client sent behind it was made since. So what is made
    /// next names it, too.
    /// </summary>
    public void AnsweredWithoutWrite(Request request, ReadOnlySpan<byte> answer)
    {
        _unwritten[_nextUnwritten] = new Unwritten(request.GateKey, request.RequestId, answer.Length <= ReadModifyWriteOperation.RecordedReplyBytesMax ? answer.ToArray() : []);
        _nextUnwritten = (_nextUnwritten + 1) % UnwrittenMax;
        _newestUnwritten = Math.Max(_newestUnwritten, request.RequestId.Number);
    }

    /// <summary>Names what was sent before a change, and was answered without a write.</summary>
    public void RecordUnwritten(Request request, ByteWriter changes)
    {
        if (request.Session is not null || _newestUnwritten < request.Attempt.FirstUnsettled || (request.RequestId.HasTime && request.Attempt.FirstUnsettled >= request.RequestId.Number))
            return;
        foreach (ref readonly Unwritten earlier in _unwritten.AsSpan())
        {
            if (earlier.Key != request.GateKey || earlier.Name.Node != request.OriginNode || earlier.Name.Number < request.Attempt.FirstUnsettled)
                continue;
            if (!RowChanges.TryFind(changes.Written, earlier.Name, out _))
                RowChanges.Write(changes, new RowChange(earlier.Name, 0, earlier.Answer));
        }
    }

    /// <summary>
    /// Whether a change that a row names may run again, or run still, as the coordinator of another change of the key
    /// can tell.
    /// </summary>
    public bool MayRunAgain(Request request, in RowChange change)
    {
        long ageMs = shard.Now.WallMs - change.WrittenMs;
        if (change.Name.Node == RequestId.ByClient)
            return ageMs < ClientsLifeMs;
        if (ageMs >= shard.Options.UpdateLifetimeMs || RewriteMarks.IsMark(change))
            return false;
        if (change.Name.Node == RequestId.ByVersion || IsFromStoppedNode(change.Name))
            return true;
        ushort origin = request.Session is null ? request.OriginNode : shard.View.Self;
        if (change.Name.Node == origin && request.Session is null)
            return change.Name.Number >= request.Attempt.FirstUnsettled || request.Attempt.Repeated.Contains(change.Name.Number);
        if (change.Name.Node != shard.View.Self)
            return true;
        return change.Name.Number >= FirstOf(request, out ReadOnlySpan<ulong> repeated) || repeated.Contains(change.Name.Number);
    }
}
