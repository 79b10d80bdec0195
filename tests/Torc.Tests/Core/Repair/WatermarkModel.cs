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
    private const double ScanRate = 0.03;

    private readonly SeededRandom _random;
    private readonly Replica[] _replicas;
    private readonly List<Action> _messages = [];
    private readonly ulong[] _collected = new ulong[Keys];
    private readonly Dictionary<(int Key, ulong Version), HashSet<int>> _holders = [];
    private readonly (ulong Version, bool IsDelete)[] _acknowledged = new (ulong, bool)[Keys];
    private readonly bool _skipsHolding;
    private readonly double _lossRate;
    private readonly HashSet<ulong> _stampsWithoutGone = []; // watermarks proposed without the last replica
    private bool _isLastGone;
    private bool _isLastCutOff;
    private int _pullPercent;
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
        _pullPercent = 1 + _random.Below(15);
        _lossRate = _random.NextDouble() / 2;
        _skipsHolding = skipsHolding;
    }

    /// <summary>
    /// Whether the last replica is sometimes declared permanently lost ("gone"), so that watermarks are agreed without
    /// it. The declaration is wrong: the replica keeps running, reachable or not, and its removal is later canceled.
    /// </summary>
    public bool RemovesReplica { get; init; }

    /// <summary>A deliberate defect: a replica that was left out adopts the watermark without catching up.</summary>
    public bool AdoptsWatermarkUnchecked { get; init; }

    /// <summary>A deliberate defect: an agreement continues after a replica accepted a write below its fence.</summary>
    public bool IgnoresLateWrites { get; init; }

    /// <summary>A deliberate defect: a scan merges two replicas' rows without comparing their watermarks.</summary>
    public bool ScansWithoutFence { get; init; }

    /// <summary>The scans that merged their listings, and those that the fence refused.</summary>
    public (int Answered, int Refused) Scans { get; private set; }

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
        if (choice < 75 - _pullPercent)
            Deliver();
        else if (choice < 75)
            Pull(replica, _replicas.FirstOrDefault(
                peer => peer != replica && replica.Hold is { } hold && !hold.Pulled.Contains(peer.Id)) ?? other);
        else if (choice < 82 && withFaults)
            Write(replica, _random.Below(Keys));
        else if (choice < 92)
            Attempt(replica);
        else if (choice < 99)
            Sweep(replica);
        else if (withFaults)
            Fail(replica);
        if (RemovesReplica && _random.Chance(ScanRate))
            Scan(replica, other);
        Check();
    }

    /// <summary>
    /// Runs without faults until the replicas converge. Records a violation if they never do, or if an acknowledged
    /// write is lost.
    /// </summary>
    public void Settle()
    {
        _pullPercent = 25;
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
            bool isLost = row is null
                ? !isDelete && version > _collected[key]
                : row.Version < version && !(isDelete && row.IsDelete);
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
            if (!replica.IsInSync)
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
        // Skip a replica if a watermark was raised without it. It may still have deleted rows, but a real cluster
        // excludes it from quorum reads until it has caught up.
        foreach (Replica replica in _replicas.Where(one => one.IsInSync && one.Watermark.ProvenLiveUpTo >= one.LeftOutOf))
        {
            foreach ((int key, Row row) in replica.Rows)
            {
                if (!row.IsDelete && row.Version <= _collected[key])
                    Violation ??=
                        $"key {key} is back on {replica.Id} at {row.Version}, its delete {_collected[key]} was collected";
            }
        }
    }

    /// <summary>Below its watermark, a replica treats a missing row as deleted, so it must lack no value.</summary>
    private void CheckAcknowledgedValues(Replica node, ulong watermark)
    {
        for (int key = 0; key < Keys; key++)
        {
            (ulong version, bool isDelete) = _acknowledged[key];
            ulong known = Math.Max(_collected[key], node.Rows.GetValueOrDefault(key)?.Version ?? 0);
            if (!isDelete && version <= watermark && version > known)
                Violation ??= $"key {key}: value {version} was acknowledged, but is missing on {node}";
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

    private void Write(Replica node, int key)
    {
        if (!node.IsInSync)
            return;
        ulong above = node.Rows.TryGetValue(key, out Row? row) ? row.Version : 0;
        // Simulate clock skew in both directions.
        ulong wall = _wall + ((ulong)_random.Below(64) << 4) - (32UL << 4);
        node.Clock = Math.Max(Math.Max(node.Clock, above) + 16, wall) / 16 * 16 + (ulong)node.Id;
        // The gone replica's clock may lag by any amount, so it issues the lowest timestamp that the rules allow.
        ulong lowest = Math.Max(Math.Max(above, node.Issued), node.Watermark.ClosedUpTo) / 16 * 16 + 16;
        ulong version = node.Issued = _isLastGone && node == Last ? lowest + (ulong)node.Id : node.Clock;
        bool isDelete = _random.Chance(0.6);
        Apply(node, key, version, isDelete);
        foreach (Replica other in _replicas.Where(other => other != node && Reaches(node, other) && !_random.Chance(_lossRate)))
            Send(() => Apply(other, key, version, isDelete));
    }

    /// <summary>
    /// Applies a write as a real replica does. A write up to the watermark is ignored if the key has no row, because
    /// the key's tombstone may have been collected.
    /// </summary>
    private void Apply(Replica node, int key, ulong version, bool isDelete)
    {
        node.Clock = Math.Max(node.Clock, version);
        if (version <= node.Fence && !isDelete)
        {
            if (version <= node.HighestProven)
                return;
            if (!IgnoresLateWrites)
                node.CanceledUpTo = Math.Max(node.CanceledUpTo, node.Fence);
        }
        if (!node.Rows.ContainsKey(key) && version <= node.Watermark.GcWatermark)
            return;
        Merge(node, key, version, isDelete);
        if (!node.IsInSync)
            return;
        if (!_holders.TryGetValue((key, version), out HashSet<int>? holders))
            _holders.Add((key, version), holders = []);
        // A replica that acknowledged the write and then lost it no longer counts, because its requests ended when it
        // crashed.
        int currentHolders = _replicas.Count(replica =>
            holders.Contains(replica.Id) && replica.IsInSync
            && replica.Rows.TryGetValue(key, out Row? row) && row.Version >= version);
        if (node.Rows[key].Version == version && holders.Add(node.Id) && currentHolders >= 1
            && version > _acknowledged[key].Version)
            _acknowledged[key] = (version, isDelete);
    }

    private static void Merge(Replica node, int key, ulong version, bool isDelete)
    {
        if (node.Rows.TryGetValue(key, out Row? row) && row.Version >= version)
            return;
        node.Rows[key] = new Row(version, isDelete, ++node.Appended, row);
    }

    /// <summary>
    /// Models an anti-entropy exchange in two steps: the peer's watermarks are read now, and its rows when the message
    /// is delivered.
    /// </summary>
    private void Pull(Replica node, Replica from)
    {
        if (!Reaches(node, from))
            return;
        int incarnation = node.Incarnation, peerIncarnation = from.Incarnation;
        ulong holding = node.Hold?.Stamp ?? 0, watermark = from.IsInSync ? from.Watermark.GcWatermark : 0,
            proven = from.IsInSync ? from.Watermark.ProvenLiveUpTo : 0;
        bool wasInSync = from.IsInSync;
        OnPeerWatermark(node, watermark);
        bool prunes = !node.IsInSync;
        // A participant that catches up may have forgotten its hold step, and so its fence.
        if (prunes && node != Last)
            from.CanceledUpTo = Math.Max(from.CanceledUpTo, from.Fence);
        Send(() =>
        {
            // Discard a catch-up or hold-step pull if the peer's watermark has changed, because the peer may have
            // collected more tombstones since the pull began.
            bool hasRisen = from.IsInSync && from.Watermark.GcWatermark != watermark && (prunes || holding != 0);
            if (node.Incarnation == incarnation && from.Incarnation == peerIncarnation && from.IsInSync == wasInSync
                && node.IsInSync != prunes && !hasRisen)
                FinishPull(node, from, wasInSync, watermark, proven, holding);
        });
    }

    /// <summary>
    /// Lists the keys of a quorum: the coordinator's now, and the peer's when the request arrives. The merge must not
    /// contain a value whose delete was collected before the scan began.
    /// </summary>
    private void Scan(Replica node, Replica peer)
    {
        if (!node.IsInSync || !Reaches(node, peer))
            return;
        ReplicaWatermark sent = node.Watermark;
        KeyValuePair<int, Row>[] listed = [.. node.Rows];
        ulong[] collected = [.. _collected];
        Send(() =>
        {
            if (!peer.IsInSync)
                return;
            if (!ScansWithoutFence
                && !(peer.Watermark.MayRaise(sent.GcWatermark) && sent.MayRaise(peer.Watermark.GcWatermark)))
            {
                Scans = (Scans.Answered, Scans.Refused + 1);
                OnPeerWatermark(peer, sent.GcWatermark);
                OnPeerWatermark(node, peer.IsInSync ? peer.Watermark.GcWatermark : 0);
                return;
            }
            Scans = (Scans.Answered + 1, Scans.Refused);
            foreach (IGrouping<int, Row> rows in listed.Concat(peer.Rows).GroupBy(row => row.Key, row => row.Value))
            {
                if (rows.MaxBy(row => row.Version) is { IsDelete: false } value && value.Version <= collected[rows.Key])
                    Violation ??= $"a scan of {node.Id} and {peer.Id} shows key {rows.Key}, which was deleted";
            }
        });
    }

    private void OnPeerWatermark(Replica node, ulong watermark)
    {
        if (watermark <= node.Watermark.GcWatermark || !node.IsInSync)
            return;
        if (node.Watermark.MayRaise(watermark))
            node.Watermark = node.Watermark.Raise(watermark);
        else if (AdoptsWatermarkUnchecked && node.LeftOutOf >= watermark)
            node.Watermark = node.Watermark.CaughtUp(watermark, watermark);
        else
            node.StartCatchingUp();
    }

    private void FinishPull(Replica node, Replica from, bool wasInSync, ulong watermark, ulong proven, ulong holding)
    {
        ulong own = Math.Max(node.Watermark.GcWatermark, node.HighestPeerWatermark);
        var watermarks = new ExchangeWatermarks(own, proven, node.IsInSync ? 0 : watermark);
        foreach ((int key, Row row) in from.Rows.OrderBy(row => row.Key))
        {
            bool skips = !node.Rows.ContainsKey(key) && row.Version <= own && (watermarks.UntrustedBelow != 0 || row.IsDelete);
            if (!skips)
                Merge(node, key, row.Version, row.IsDelete);
        }
        foreach (int key in node.Rows
            .Where(row => !from.Rows.ContainsKey(row.Key) && row.Value.Version <= watermarks.PruneBelow)
            .Select(row => row.Key).ToArray())
        {
            node.Rows.Remove(key);
            Pruned++;
        }
        node.Clock = Math.Max(node.Clock, from.Clock);
        if (wasInSync && node.Hold?.Stamp == holding)
            node.Hold.Pulled.Add(from.Id);
        if (node.IsInSync)
            return;
        node.PulledFrom.Add(from.Id);
        if (wasInSync)
        {
            node.PulledFromInSync.Add(from.Id);
            node.HighestPeerWatermark = Math.Max(node.HighestPeerWatermark, watermark);
            node.HighestPeerProven = Math.Max(node.HighestPeerProven, proven);
        }
        if (node.PulledFromInSync.Count < Nodes - 1 && node.PulledFrom.Count < Nodes - 1)
            return;
        node.BecomeInSync();
        RestoreFence(node);
    }

    /// <summary>
    /// Recomputes the replica's Fence, which a restart loses. It is the highest of the replica's stored watermark
    /// timestamps that was proposed without the last replica.
    /// </summary>
    private void RestoreFence(Replica node)
    {
        foreach (ulong stamp in (ulong[])[node.Watermark.GcWatermark, node.Watermark.MergedUpTo, node.Watermark.ClosedUpTo])
        {
            if (_stampsWithoutGone.Contains(stamp))
                node.Fence = Math.Max(node.Fence, stamp);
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
            if (!leader.IsInSync || stamp <= leader.Watermark.GcWatermark || yields || !_random.Chance(0.3))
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

    private WatermarkAnswer Answer(Replica node, WatermarkStep step, ulong stamp)
    {
        bool leavesOut = _stampsWithoutGone.Contains(stamp);
        if (!node.IsInSync)
            return WatermarkAnswer.Refused;
        switch (step)
        {
            case WatermarkStep.Close:
                node.Watermark = node.Watermark.Close(stamp);
                node.Clock = Math.Max(node.Clock, stamp);
                if (leavesOut)
                    node.Fence = Math.Max(node.Fence, stamp);
                if (node.Closed.Stamp < stamp)
                    node.Closed = (stamp, node.Appended);
                return WatermarkAnswer.Done;
            case WatermarkStep.Hold:
                if (node.Hold?.Stamp != stamp)
                {
                    if (node.Hold?.Stamp > stamp || node.Closed.Stamp != stamp)
                        return WatermarkAnswer.Refused;
                    node.Hold = new HoldStepState(stamp, node.Closed.Appended);
                }
                if (leavesOut && node.Watermark.MergedUpTo < stamp
                    && (node.Watermark.ClosedUpTo > stamp || node.CanceledUpTo >= stamp))
                    return WatermarkAnswer.Refused;
                int pulled = node.Hold.Pulled.Count(id => !leavesOut || id != Last.Id);
                if (pulled < Nodes - (leavesOut ? 2 : 1) && !_skipsHolding)
                    return WatermarkAnswer.NotYet;
                node.Watermark = node.Watermark.Hold(stamp);
                return WatermarkAnswer.Done;
            default:
                if (!node.Watermark.MayRaise(stamp))
                    return WatermarkAnswer.Refused;
                node.Watermark = node.Watermark.Raise(stamp);
                CheckAcknowledgedValues(node, stamp);
                Raised++;
                if (leavesOut)
                {
                    RaisedWithoutGone++;
                    Last.LeftOutOf = Math.Max(Last.LeftOutOf, stamp);
                }
                if (node.Hold?.Stamp == stamp)
                    node.SweepLimit = (stamp, node.Hold.Appended);
                return WatermarkAnswer.Done;
        }
    }

    private void Sweep(Replica node)
    {
        (ulong watermark, long appended) = node.SweepLimit;
        foreach ((int key, Row row) in node.Rows.Where(row =>
            row.Value.IsDelete && row.Value.Version <= watermark && row.Value.Appended <= appended).ToArray())
        {
            node.Rows.Remove(key);
            _collected[key] = Math.Max(_collected[key], row.Version);
            Collected++;
        }
    }

    /// <summary>
    /// Restarts a replica, possibly with data loss. This happens only while all others are in sync, so that fewer than
    /// a quorum ever lose data.
    /// </summary>
    private void Fail(Replica node)
    {
        if (_replicas.Any(replica => replica != node && !replica.IsInSync))
            return;
        node.Restart();
        switch (_random.Below(4))
        {
            case 0:
                node.Rows.Clear();
                node.Watermark = default;
                node.Clock = node.HighestProven = node.CanceledUpTo = 0;
                node.StartCatchingUp(isDamaged: true);
                break;
            case 1:
                // Simulate corruption: some keys revert to their previous record, and others disappear.
                foreach (int key in node.Rows.Keys.Where(_ => _random.Chance(0.4)).ToArray())
                {
                    if (node.Rows[key].Before is { } before)
                        node.Rows[key] = before;
                    else
                        node.Rows.Remove(key);
                }
                node.StartCatchingUp(isDamaged: true);
                break;
        }
        RestoreFence(node);
    }

    private sealed record Row(ulong Version, bool IsDelete, long Appended, Row? Before);

    private sealed class HoldStepState(ulong stamp, long appended)
    {
        public ulong Stamp => stamp;

        public long Appended => appended;

        public HashSet<int> Pulled { get; } = [];
    }

    private sealed class Replica(int id)
    {
        public int Id => id;

        public SortedDictionary<int, Row> Rows { get; } = [];

        public ReplicaWatermark Watermark
        {
            get;
            set => (field, HighestProven) = (value, Math.Max(HighestProven, value.ProvenLiveUpTo));
        }

        public ulong HighestProven { get; set; } // since the last restart

        public bool IsInSync { get; private set; } = true;

        public ulong Clock { get; set; }

        public ulong Issued { get; set; } // the timestamp of this replica's last write

        public long Appended { get; set; } // the number of rows written, which stands for the log offset

        public int Incarnation { get; private set; }

        public (ulong Stamp, long Appended) Closed { get; set; }

        public HoldStepState? Hold { get; set; }

        public (ulong Floor, long Appended) SweepLimit { get; set; }

        public WatermarkAgreement? Attempt { get; set; }

        public HashSet<int> PulledFrom { get; } = [];

        public HashSet<int> PulledFromInSync { get; } = [];

        /// <summary>
        /// The highest timestamp that this replica closed without another one. A replicated value at or below it is
        /// refused after the hold step. Before that step, it is accepted and cancels the agreement.
        /// </summary>
        public ulong Fence { get; set; }

        public ulong CanceledUpTo { get; set; }

        /// <summary>The highest watermark that was raised without this replica. Only the checker uses it.</summary>
        public ulong LeftOutOf { get; set; }

        public ulong HighestPeerWatermark { get; set; }

        public ulong HighestPeerProven { get; set; }

        public void Restart()
        {
            Incarnation++;
            Fence = 0;
            HighestProven = Watermark.ProvenLiveUpTo;
            CanceledUpTo = Watermark.ClosedUpTo;
            Attempt = null;
            Closed = default;
            Hold = null;
            SweepLimit = default;
            Clock = Math.Max(Watermark.ClosedUpTo, Rows.Count == 0 ? 0 : Rows.Values.Max(row => row.Version));
        }

        public void StartCatchingUp(bool isDamaged = false)
        {
            Watermark = isDamaged ? Watermark.ResetAfterDataLoss() : Watermark.FellOutOfSync();
            IsInSync = false;
            Closed = default;
            Hold = null;
            SweepLimit = default;
            PulledFrom.Clear();
            PulledFromInSync.Clear();
            HighestPeerWatermark = HighestPeerProven = 0;
        }

        public void BecomeInSync()
        {
            Watermark = Watermark.CaughtUp(HighestPeerWatermark, HighestPeerProven);
            Clock = Math.Max(Clock, Watermark.ClosedUpTo);
            IsInSync = true;
        }

        public override string ToString() =>
            $"{id} complete {IsInSync} {Watermark} "
            + $"[{string.Join(' ', Rows.Select(row => $"{row.Key}:{row.Value.Version}{(row.Value.IsDelete ? "x" : "")}"))}]";
    }
}
