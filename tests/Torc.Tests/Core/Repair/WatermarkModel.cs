using Torc.Base;
using Torc.Core.Repair;

namespace Torc.Tests.Core.Repair;

/// <summary>
/// A randomized model of tombstone collection among the replicas of one partition. Messages are delayed, duplicated and
/// lost, and one replica at a time restarts, loses rows or is wiped. A row is just a version and a delete flag. The
/// model imitates the behavior of a node, but uses the real watermark classes.
/// Tombstones up to the GC watermark may be collected. The replicas advance it in three steps: close (stop issuing
/// older timestamps), hold (pull all older writes from the other replicas) and raise. A replica's proven timestamp is
/// the one up to which it has seen every delete.
/// </summary>
internal sealed class WatermarkModel
{
    private const int Keys = 6;
    private const int MessagesMax = 15;

    private readonly SeededRandom _random;
    private readonly Replica[] _replicas;
    private readonly List<Action> _messages = [];
    private readonly ulong[] _collected = new ulong[Keys];
    private readonly Dictionary<(int Key, ulong Version), HashSet<int>> _holders = [];
    private readonly (ulong Version, bool IsDelete)[] _acknowledged = new (ulong, bool)[Keys];
    private readonly bool _skipsHolding;
    private readonly double _lossShare;
    private readonly HashSet<ulong> _stampsWithoutGone = [];
    private bool _isLastGone;
    private bool _isLastCutOff;
    private int _pullShare;
    private ulong _wall = 1_000;

    /// <param name="seed">The seed for all random choices.</param>
    /// <param name="replicas">
    /// The number of replicas, two or three. A replica that is catching up pulls from all the others.
    /// </param>
    /// <param name="skipsHolding">
    /// A deliberate defect: replicas confirm the hold step without pulling from the others.
    /// </param>
    public WatermarkModel(ulong seed, int replicas, bool skipsHolding = false)
    {
        _replicas = [.. Enumerable.Range(0, replicas).Select(id => new Replica(id))];
        _random = new SeededRandom(seed);
        _pullShare = 1 + _random.Below(15);
        _lossShare = _random.Unit() / 2;
        _skipsHolding = skipsHolding;
    }

    /// <summary>
    /// Whether the last replica is sometimes declared permanently lost ("gone"), so that watermarks are agreed without
    /// it. The declaration is wrong: the replica keeps running, reachable or not, and its removal is later canceled.
    /// </summary>
    public bool RemovesReplica { get; init; }

    /// <summary>A deliberate defect: a replica that was left out adopts the watermark without catching up.</summary>
    public bool AdoptsFloorUnchecked { get; init; }

    public int RaisedWithoutGone { get; private set; }

    public int Raised { get; private set; }

    public int Collected { get; private set; }

    public int Pruned { get; private set; }

    /// <summary>The first thing that went wrong, or null.</summary>
    public string? Violation { get; private set; }

    public void Step(bool withFaults)
    {
        _wall += (ulong)_random.Below(5) << 4;
        Replica replica = _replicas[_random.Below(Nodes)], other = Another(replica);
        if (RemovesReplica && (_random.Chance(0.003) || !withFaults))
        {
            _isLastGone = withFaults && !_isLastGone;
            _isLastCutOff = _isLastGone && _random.Chance(0.7);
        }
        int choice = _random.Below(100);
        if (choice < 75 - _pullShare)
            Deliver();
        else if (choice < 75)
            Pull(replica, _replicas.FirstOrDefault(peer => peer != replica && replica.Hold is { } hold && !hold.Pulled.Contains(peer.Id)) ?? other);
        else if (choice < 82 && withFaults)
            Write(replica, _random.Below(Keys));
        else if (choice < 92)
            Attempt(replica);
        else if (choice < 99)
            Sweep(replica);
        else if (withFaults)
            Fail(replica);
        Check();
    }

    /// <summary>
    /// Runs without faults until the replicas converge. Records a violation if they never do, or if an acknowledged
    /// write is lost.
    /// </summary>
    public void Settle()
    {
        _pullShare = 25;
        for (int round = 0; round < 2_000 && !IsSettled(); round++)
            Step(withFaults: false);
        if (!IsSettled())
            Violation ??= "the replicas never agreed: " + string.Join("; ", _replicas.Select(replica => replica.ToString()));
        for (int key = 0; key < Keys; key++)
        {
            // An acknowledged write must be present or superseded, and no value may outlive a newer acknowledged
            // delete.
            (ulong version, bool isDelete) = _acknowledged[key];
            Row? row = _replicas.Select(replica => replica.Rows.GetValueOrDefault(key)).MaxBy(held => held?.Version ?? 0);
            bool isLost = row is null ? !isDelete && version > _collected[key] : row.Version < version && !(isDelete && row.IsDelete);
            if (isLost)
                Violation ??= $"key {key}: {(isDelete ? "delete" : "value")} {version} was acknowledged; "
                    + $"{string.Join("; ", _replicas.Select(replica => replica.ToString()))}";
        }
    }

    private int Nodes => _replicas.Length;

    private Replica Another(Replica replica) => _replicas[(replica.Id + 1 + _random.Below(Nodes - 1)) % Nodes];

    private bool IsSettled()
    {
        foreach (Replica replica in _replicas)
        {
            if (!replica.IsComplete)
                return false;
            for (int key = 0; key < Keys; key++)
            {
                replica.Rows.TryGetValue(key, out Row? row);
                _replicas[0].Rows.TryGetValue(key, out Row? first);
                bool isLive = row is { IsDelete: false }, isFirstLive = first is { IsDelete: false };
                if (isLive != isFirstLive || (isLive && row!.Version != first!.Version))
                    return false;
            }
        }
        return true;
    }

    private void Check()
    {
        // A replica that was left out of a watermark is not checked, because GcFence excludes it from quorum reads
        // until it has caught up.
        foreach (Replica replica in _replicas.Where(one => one.IsComplete && one.Floor.Proven >= one.LeftOutOf))
        {
            foreach ((int key, Row row) in replica.Rows)
            {
                if (!row.IsDelete && row.Version <= _collected[key])
                    Violation ??= $"key {key} is back on {replica.Id} at {row.Version}, its delete {_collected[key]} was collected";
            }
        }
    }

    private void Deliver()
    {
        if (_messages.Count == 0)
            return;
        int index = _random.Below(_messages.Count);
        Action message = _messages[index];
        if (!_random.Chance(0.1))
            _messages.RemoveAt(index);
        if (!_random.Chance(0.05))
            message();
    }

    private void Send(Action message)
    {
        // Drop a random message, so that the queue stays bounded.
        if (_messages.Count > MessagesMax)
            _messages.RemoveAt(_random.Below(_messages.Count));
        _messages.Add(message);
    }

    private void Write(Replica at, int key)
    {
        if (!at.IsComplete)
            return;
        ulong above = at.Rows.TryGetValue(key, out Row? row) ? row.Version : 0;
        // Simulate clock skew in both directions.
        ulong wall = _wall + ((ulong)_random.Below(64) << 4) - (32UL << 4);
        at.Clock = Math.Max(Math.Max(at.Clock, above) + 16, wall) / 16 * 16 + (ulong)at.Id;
        ulong version = at.Clock;
        bool isDelete = _random.Chance(0.6);
        Apply(at, key, version, isDelete);
        foreach (Replica other in _replicas.Where(other => other != at && Reaches(at, other) && !_random.Chance(_lossShare)))
            Send(() => Apply(other, key, version, isDelete));
    }

    /// <summary>
    /// Applies a write as LocalRows does. A write up to the watermark is ignored if the key has no row, because the
    /// key's tombstone may have been collected.
    /// </summary>
    private void Apply(Replica at, int key, ulong version, bool isDelete)
    {
        at.Clock = Math.Max(at.Clock, version);
        if (version <= at.Fence && !isDelete)
            return;
        if (!at.Rows.ContainsKey(key) && version <= at.Floor.Floor)
            return;
        Merge(at, key, version, isDelete);
        if (!at.IsComplete)
            return;
        if (!_holders.TryGetValue((key, version), out HashSet<int>? holders))
            _holders.Add((key, version), holders = []);
        // A replica that acknowledged the write and then lost it no longer counts, because its requests ended when it
        // crashed.
        int stillThere = _replicas.Count(replica =>
            holders.Contains(replica.Id) && replica.IsComplete
            && replica.Rows.TryGetValue(key, out Row? row) && row.Version >= version);
        if (at.Rows[key].Version == version && holders.Add(at.Id) && stillThere >= 1 && version > _acknowledged[key].Version)
            _acknowledged[key] = (version, isDelete);
    }

    private static void Merge(Replica at, int key, ulong version, bool isDelete)
    {
        if (at.Rows.TryGetValue(key, out Row? row) && row.Version >= version)
            return;
        at.Rows[key] = new Row(version, isDelete, ++at.Appended, row);
    }

    /// <summary>
    /// Models an anti-entropy exchange in two steps: the peer's watermarks are read now, and its rows when the message
    /// is delivered.
    /// </summary>
    private void Pull(Replica at, Replica from)
    {
        if (!Reaches(at, from))
            return;
        int run = at.Run, fromRun = from.Run;
        ulong holding = at.Hold?.Stamp ?? 0, floor = from.IsComplete ? from.Floor.Floor : 0, proven = from.IsComplete ? from.Floor.Proven : 0;
        bool wasComplete = from.IsComplete;
        MeetFloor(at, floor);
        bool prunes = !at.IsComplete;
        Send(() =>
        {
            // An exchange that relies on the peer's watermark checks at the end that it has not changed.
            bool hasRisen = from.IsComplete && from.Floor.Floor != floor && (prunes || holding != 0);
            if (at.Run == run && from.Run == fromRun && from.IsComplete == wasComplete && at.IsComplete != prunes && !hasRisen)
                Take(at, from, wasComplete, floor, proven, holding);
        });
    }

    private void MeetFloor(Replica at, ulong floor)
    {
        if (floor <= at.Floor.Floor || !at.IsComplete)
            return;
        if (at.Floor.MayRaise(floor))
            at.Floor = at.Floor.Raise(floor);
        else if (AdoptsFloorUnchecked && at.LeftOutOf >= floor)
            at.Floor = at.Floor.BecameComplete(floor, floor);
        else
            at.BecomeIncomplete();
    }

    private void Take(Replica at, Replica from, bool wasComplete, ulong floor, ulong proven, ulong holding)
    {
        ulong own = Math.Max(at.Floor.Floor, at.FloorMet);
        var floors = new ExchangeWatermarks(own, proven, at.IsComplete ? 0 : floor);
        foreach ((int key, Row row) in from.Rows.OrderBy(row => row.Key))
        {
            bool skips = !at.Rows.ContainsKey(key) && row.Version <= own && (floors.DoubtedBelow != 0 || row.IsDelete);
            if (!skips)
                Merge(at, key, row.Version, row.IsDelete);
        }
        foreach (int key in at.Rows.Where(row => !from.Rows.ContainsKey(row.Key) && row.Value.Version <= floors.PruneBelow).Select(row => row.Key).ToArray())
        {
            at.Rows.Remove(key);
            Pruned++;
        }
        at.Clock = Math.Max(at.Clock, from.Clock);
        if (wasComplete && at.Hold?.Stamp == holding)
            at.Hold.Pulled.Add(from.Id);
        if (at.IsComplete)
            return;
        at.PulledFrom.Add(from.Id);
        if (wasComplete)
        {
            at.CompletePulled.Add(from.Id);
            at.FloorMet = Math.Max(at.FloorMet, floor);
            at.ProvenMet = Math.Max(at.ProvenMet, proven);
        }
        if (at.CompletePulled.Count < Nodes - 1 && at.PulledFrom.Count < Nodes - 1)
            return;
        at.BecomeComplete();
        RecallFence(at);
    }

    /// <summary>
    /// Rebuilds the fence, which is kept only in memory, from the timestamps that the replica has stored.
    /// </summary>
    private void RecallFence(Replica at)
    {
        foreach (ulong stamp in (ulong[])[at.Floor.Floor, at.Floor.Held, at.Floor.Closed])
        {
            if (_stampsWithoutGone.Contains(stamp))
                at.Fence = Math.Max(at.Fence, stamp);
        }
    }

    private void Attempt(Replica leader)
    {
        if (leader.Attempt is not { IsFinished: false, HasFailed: false } agreement || _random.Chance(0.02))
        {
            ulong stamp = (_wall >> 4 << 4) - ((ulong)_random.Below(30) << 4) + (ulong)leader.Id;
            // A leader usually backs off while another leader's attempt is in progress.
            bool yields = _replicas.Any(other => other != leader && Reaches(leader, other)
                && other.Attempt is { IsFinished: false, HasFailed: false }) && !_random.Chance(0.02);
            if (!leader.IsComplete || stamp <= leader.Floor.Floor || yields || !_random.Chance(0.3))
                return;
            bool leavesOut = _isLastGone && leader != Last;
            // Agreements with and without the last replica never use the same timestamp.
            stamp += leavesOut ? 8UL : 0;
            if (leavesOut)
                _stampsWithoutGone.Add(stamp);
            ushort[] asked = [.. All.Where(id => !leavesOut || id != Last.Id)];
            leader.Attempt = agreement = new WatermarkAgreement(stamp, asked, asked);
        }
        foreach (Replica replica in _replicas.Where(replica => agreement.Awaits((ushort)replica.Id)))
        {
            if (!Reaches(leader, replica))
            {
                leader.Attempt = null;
                return;
            }
            WatermarkStep step = agreement.Step;
            Send(() =>
            {
                WatermarkAnswer answer = Answer(replica, step, agreement.Stamp);
                Send(() => agreement.Answered((ushort)replica.Id, step, answer));
            });
        }
    }

    private IEnumerable<ushort> All => _replicas.Select(replica => (ushort)replica.Id);

    private Replica Last => _replicas[^1];

    private bool Reaches(Replica one, Replica other) => !_isLastCutOff || (one != Last && other != Last);

    private WatermarkAnswer Answer(Replica at, WatermarkStep step, ulong stamp)
    {
        bool leavesOut = _stampsWithoutGone.Contains(stamp);
        if (!at.IsComplete)
            return WatermarkAnswer.Refused;
        switch (step)
        {
            case WatermarkStep.Close:
                at.Floor = at.Floor.Close(stamp);
                at.Clock = Math.Max(at.Clock, stamp);
                if (leavesOut)
                    at.Fence = Math.Max(at.Fence, stamp);
                if (at.Closed.Stamp < stamp)
                    at.Closed = (stamp, at.Appended);
                return WatermarkAnswer.Done;
            case WatermarkStep.Hold:
                if (at.Hold?.Stamp != stamp)
                {
                    if (at.Hold?.Stamp > stamp || at.Closed.Stamp != stamp)
                        return WatermarkAnswer.Refused;
                    at.Hold = new Hold(stamp, at.Closed.Appended);
                }
                if (leavesOut && at.Floor.Held < stamp && at.Floor.Closed > stamp)
                    return WatermarkAnswer.Refused;
                int pulled = at.Hold.Pulled.Count(id => !leavesOut || id != Last.Id);
                if (pulled < Nodes - (leavesOut ? 2 : 1) && !_skipsHolding)
                    return WatermarkAnswer.NotYet;
                at.Floor = at.Floor.Hold(stamp);
                return WatermarkAnswer.Done;
            default:
                if (!at.Floor.MayRaise(stamp))
                    return WatermarkAnswer.Refused;
                at.Floor = at.Floor.Raise(stamp);
                Raised++;
                if (leavesOut)
                {
                    RaisedWithoutGone++;
                    Last.LeftOutOf = Math.Max(Last.LeftOutOf, stamp);
                }
                if (at.Hold?.Stamp == stamp)
                    at.Sweeps = (stamp, at.Hold.Appended);
                return WatermarkAnswer.Done;
        }
    }

    private void Sweep(Replica at)
    {
        (ulong floor, long appended) = at.Sweeps;
        foreach ((int key, Row row) in at.Rows.Where(row => row.Value.IsDelete && row.Value.Version <= floor && row.Value.Appended <= appended).ToArray())
        {
            at.Rows.Remove(key);
            _collected[key] = Math.Max(_collected[key], row.Version);
            Collected++;
        }
    }

    /// <summary>
    /// Restarts a replica, possibly with data loss. This happens only while all others are in sync, so that fewer than
    /// a quorum ever lose data.
    /// </summary>
    private void Fail(Replica at)
    {
        if (_replicas.Any(replica => replica != at && !replica.IsComplete))
            return;
        at.Restart();
        switch (_random.Below(4))
        {
            case 0:
                at.Rows.Clear();
                at.Floor = default;
                at.Clock = 0;
                at.BecomeIncomplete(isDamaged: true);
                break;
            case 1:
                // Simulate corruption: some keys revert to their previous record, and others disappear.
                foreach (int key in at.Rows.Keys.Where(_ => _random.Chance(0.4)).ToArray())
                {
                    if (at.Rows[key].Before is { } before)
                        at.Rows[key] = before;
                    else
                        at.Rows.Remove(key);
                }
                at.BecomeIncomplete(isDamaged: true);
                break;
        }
        RecallFence(at);
    }

    private sealed record Row(ulong Version, bool IsDelete, long Appended, Row? Before);

    private sealed class Hold(ulong stamp, long appended)
    {
        public ulong Stamp => stamp;

        public long Appended => appended;

        public HashSet<int> Pulled { get; } = [];
    }

    private sealed class Replica(int id)
    {
        public int Id => id;

        public SortedDictionary<int, Row> Rows { get; } = [];

        public ReplicaWatermark Floor { get; set; }

        public bool IsComplete { get; private set; } = true;

        public ulong Clock { get; set; }

        public long Appended { get; set; }

        public int Run { get; private set; }

        public (ulong Stamp, long Appended) Closed { get; set; }

        public Hold? Hold { get; set; }

        public (ulong Floor, long Appended) Sweeps { get; set; }

        public WatermarkAgreement? Attempt { get; set; }

        public HashSet<int> PulledFrom { get; } = [];

        public HashSet<int> CompletePulled { get; } = [];

        /// <summary>
        /// Replicated values at or below this timestamp are refused. It is set by agreements that leave out a replica.
        /// </summary>
        public ulong Fence { get; set; }

        /// <summary>The highest watermark that was raised without this replica. Only the checker uses it.</summary>
        public ulong LeftOutOf { get; set; }

        public ulong FloorMet { get; set; }

        public ulong ProvenMet { get; set; }

        public void Restart()
        {
            Run++;
            Fence = 0;
            Attempt = null;
            Closed = default;
            Hold = null;
            Sweeps = default;
            Clock = Math.Max(Floor.Closed, Rows.Count == 0 ? 0 : Rows.Values.Max(row => row.Version));
        }

        public void BecomeIncomplete(bool isDamaged = false)
        {
            Floor = isDamaged ? Floor.BecameUnknown() : Floor.BecameIncomplete();
            IsComplete = false;
            Closed = default;
            Hold = null;
            Sweeps = default;
            PulledFrom.Clear();
            CompletePulled.Clear();
            FloorMet = ProvenMet = 0;
        }

        public void BecomeComplete()
        {
            Floor = Floor.BecameComplete(FloorMet, ProvenMet);
            Clock = Math.Max(Clock, Floor.Closed);
            IsComplete = true;
        }

        public override string ToString() =>
            $"{id} complete {IsComplete} {Floor} [{string.Join(' ', Rows.Select(row => $"{row.Key}:{row.Value.Version}{(row.Value.IsDelete ? "x" : "")}"))}]";
    }
}
