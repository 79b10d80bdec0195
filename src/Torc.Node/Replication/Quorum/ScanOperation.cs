// Lists a range of one partition's live keys from a read quorum. SCAN, KEYS and RANDOMKEY are built on it.
//
// The request is `torc.scan from budget [kind [pattern [count]]]`, where a non-numeric kind means any kind. The reply
// is an array of the next position ("0" at the end of the partition) and the keys. With `count` (cluster level 10), an
// estimate of the keys from the position to the end of the partition, whether they match or not, precedes the keys.
//
// Each replica lists its rows from that position until its budget runs out (RangeScan). The reply covers the shortest
// of those ranges, and includes a key if the merge of its rows is live. Scanning a single replica would miss keys that
// a quorum has acknowledged, and would show deleted ones. So would merging the rows of a replica that has missed
// deletes whose tombstones the others have collected, which is why the request carries GC watermarks (GcFence).
//
// A replica reads only the start of a long record that is on disk, and so cannot verify its checksum. Such an entry
// counts because the other replicas list the same row. If they disagree about any key that one of them shows, the range
// is scanned again from entire records. A scan of one replica has nothing to compare, and relies on less (StartUse).

using System.Buffers.Text;
using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Clients.Plans;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Protocols.Resp;
using Torc.Storage;

namespace Torc.Node.Replication.Quorum;

internal sealed class ScanOperation : Operation, IResumable
{
    private readonly Request _request;
    private readonly RangeScan _scan;
    private readonly byte[]? _pattern;
    private readonly ByteWriter _joined = new(); // the merge of the listings so far
    private readonly ByteWriter _next = new();
    private readonly ulong _from; // a position is a key hash
    private readonly int _budget; // the number of rows that each replica may list

    /// <summary>The value type to filter by, or null for all types.</summary>
    private readonly int? _kind;
    private readonly bool _listsAnyReplica; // list a key if it is live on any replica, even if the merge is not
    private ulong _end;
    private Version _flushWatermark; // FLUSHDB has deleted everything up to this version
    private RequesterWatermarks? _watermarks; // this replica's, when the current attempt began
    private bool _hasRange;
    private bool _usesStarts, _hasDisagreement; // of the listings so far
    private bool _verifiesRecords; // an earlier attempt had both
    private ReplicaSet _asked, _failed, _answered;
    private bool _isEnded;
    private long _askedMicros;

    public ScanOperation(ShardForQuorum shard, Request request)
        : base(shard)
    {
        Shard = shard;
        _request = request;
        _pattern = request.Arguments.Count > 4 ? request.Arguments[4].ToArray() : null;
        _scan = new RangeScan(shard.ForRows) { Pattern = _pattern is null ? null : new GlobPattern(_pattern) };
        bool valid = Utf8Parser.TryParse(request.Arguments[1], out _from, out _);
        valid &= Utf8Parser.TryParse(request.Arguments[2], out _budget, out _);
        if (!valid || _budget is < 1 or > ScanMessage.BudgetMax)
            _budget = ScanMessage.BudgetMax;
        if (request.Arguments.Count > 3 && Utf8Parser.TryParse(request.Arguments[3], out int kind, out _))
            _kind = kind;
        _listsAnyReplica = request.Arguments.Count > 3 && request.Arguments[3].SequenceEqual(ScanRequests.OnAnyReplica);
    }

    private ShardForQuorum Shard { get; }

    private ReadOnlySpan<ushort> Replicas => Shard.View.Map!.MembersOf(_request.Partition);

    private RequesterWatermarks? CurrentWatermarks => Shard.View.Map!.Level >= ClusterLevel.FencedScans
        ? Shard.ReplicaRequests.GcFence.WatermarksToSend(Shard.View.Map, _request.Partition)
        : null;

    private QuorumRule Rule => JointRules.Of(Shard.View.Map!, _request.ReadLevel, _request.Partition, Shard.View.Self);

    public override void OnMapChanged(ClusterMap previous, ClusterMap map)
    {
        if (previous.EpochOf(_request.Partition) != map.EpochOf(_request.Partition))
            Restart();
    }

    /// <summary>Discards all listings and starts again, on another replica if this one can no longer serve.</summary>
    private void Restart()
    {
        if (!Shard.View.Map!.IsReplica(_request.Partition, Shard.View.Self) || !Shard.CanServe(_request))
        {
            End();
            Shard.Route(_request);
            return;
        }
        _asked = _failed = _answered = ReplicaSet.Empty;
        _hasRange = false;
        _usesStarts = false;
        _hasDisagreement = false;
        _joined.Clear();
        _flushWatermark = Version.None;
        Shard.Operations.AssignNewId(this);
        Begin();
    }

    public void Begin()
    {
        _watermarks = CurrentWatermarks;
        _asked = _asked.With(Replicas.IndexOf(Shard.View.Self));
        _scan.Use = _verifiesRecords ? StartUse.Name
            : !Rule.IsMetBy(_asked) ? StartUse.Metadata
            : _kind is null ? StartUse.Existence
            : StartUse.Name;
        while (!Rule.IsMetBy(_asked))
        {
            if (!AskAnother())
            {
                Refuse();
                return;
            }
        }
        Resume(null);
    }

    public void Resume(ColdRead? finished)
    {
        if (_isEnded)
            return;
        // While this replica waited for the disk, it may have collected tombstones that the peers were not told about.
        if (_asked.Count > 1 && CurrentWatermarks?.Watermark > _watermarks?.Watermark)
        {
            Restart();
            return;
        }
        ScanOutcome outcome = _scan.Run(_request.Keyspace, _request.Partition, _from, _budget, finished, out ColdRead? cold);
        if (outcome == ScanOutcome.Cold)
        {
            Shard.Park(this, cold);
            return;
        }
        if (_scan.FoundDamage && (Replicas.Length == 1 || !Shard.CanServe(_request)))
        {
            if (Replicas.Length == 1)
            {
                Shard.Replies.Error(_request, KeyOperation.DamagedError, refused: true);
                End();
                return;
            }
            // Peers answer instead of this replica.
            AskInsteadOf(Replicas.IndexOf(Shard.View.Self));
            return;
        }
        DelayReplyUntilDurable(); // the reply must wait until the scanned records are durable
        _usesStarts |= _scan.UsesStarts;
        Join(_scan.Entries, _scan.End, Shard.FlushWatermarks.Of(_request.Keyspace, _request.Partition).Version);
        Answered(Replicas.IndexOf(Shard.View.Self));
    }

    public override void OnScanReply(ushort from, in ScanReplyView reply)
    {
        int replica = Replicas.IndexOf(from);
        if (replica < 0 || _answered.Contains(replica))
            return;
        // The peer may have refused because this replica was left out of a watermark, which it has just learned, or
        // because the request was overtaken by a new watermark.
        if (reply.Status == ReadStatus.Refused && (!Shard.CanServe(_request) || CurrentWatermarks != _watermarks))
        {
            Restart();
            return;
        }
        bool canServe = reply.IsInSync || (reply.IsLocallyInSync && _request.HasLocalLevel);
        if (reply.Status != ReadStatus.Answered || !Counts(replica, canServe))
        {
            AskInsteadOf(replica);
            return;
        }
        _usesStarts |= reply.UsesStarts;
        Join(reply.Entries, reply.End, reply.FlushVersion);
        Answered(replica);
    }

    public override void OnPeerDown(ushort node)
    {
        int replica = Replicas.IndexOf(node);
        if (replica < 0 || !_asked.Contains(replica) || _answered.Contains(replica))
            return;
        AskInsteadOf(replica);
    }

    public override void OnTick()
    {
        int patienceMs = Shard.View.AddWanRoundTrips(Shard.Options.SpeculativeReadMs, _request.HasLocalLevel ? 0 : 1);
        if (_askedMicros <= Shard.Deadline(-patienceMs) && AskAnother())
            Shard.Emit(new NodeEvent(NodeEventKind.SpeculativeRead, _request.Partition));
    }

    public override void OnTimeout()
    {
        (ReplicaSet set, int required) = Rule.FirstUnmetBy(_answered);
        string error = $"TIMEOUT scan: {_answered.And(set).Count} of {required} required replicas answered in time";
        Shard.Replies.Error(_request, $"{error}; try again", refused: true);
        End();
    }

    private void Answered(int replica)
    {
        _answered = _answered.With(replica);
        if (!Rule.IsMetBy(_answered))
            return;
        if (_usesStarts && (_hasDisagreement || (_scan.Use == StartUse.Metadata && _answered.Count == 1)))
        {
            _verifiesRecords = true;
            Restart();
            return;
        }
        WriteReply();
        End();
    }

    private void AskInsteadOf(int replica)
    {
        _failed = _failed.With(replica);
        if (!AskAnother() && !Rule.IsMetBy(_asked.Except(_failed)))
            Refuse();
    }

    private bool AskAnother()
    {
        QuorumRule rule = Rule;
        ReplicaSet lacking = rule.StillUseful(_asked.Except(_failed)).Except(_asked);
        return AskOneOf(HealthyAmong(lacking)) || AskOneOf(lacking) || AskOneOf(rule.Members.Except(_asked).Except(lacking));
    }

    private ReplicaSet HealthyAmong(ReplicaSet candidates)
    {
        ReplicaSet healthy = ReplicaSet.Empty;
        foreach (int replica in candidates)
        {
            if (Shard.View.RoutingPenaltyOf(Replicas[replica]) == 0)
                healthy = healthy.With(replica);
        }
        return healthy;
    }

    private bool AskOneOf(ReplicaSet candidates)
    {
        foreach (int replica in candidates)
        {
            ushort node = Replicas[replica];
            if (!CanAsk(replica))
                continue;
            _asked = _asked.With(replica);
            _askedMicros = Shard.Now.MonotonicMicros;
            byte[]? pattern = Shard.View.Map!.Level >= ClusterLevel.ScanPatterns ? _pattern : null;
            new ScanMessage(Id, _request.Keyspace, _from, _budget, _watermarks, pattern, _scan.Use!.Value)
                .Write(Shard.Outbox.Immediate(node), _request.Partition);
            return true;
        }
        return false;
    }

    /// <summary>
    /// Returns whether a replica's listing counts toward the quorum. A moving partition needs quorums of both its old
    /// and its new replicas, and a new replica counts toward the latter even while it is catching up; see
    /// <see cref="JointRules"/>.
    /// </summary>
    private bool Counts(int replica, bool isInSync) =>
        JointRules.CountsTowardQuorum(Shard.View.Map!, _request.Partition, Replicas[replica], isInSync);

    private bool CanAsk(int replica) => Shard.View.IsUp(Replicas[replica])
        && Counts(replica, Shard.View.CanPeerServe(Replicas[replica], _request.Partition, _request.HasLocalLevel));

    private void Refuse()
    {
        ReplicaSet inSync = ReplicaSet.Empty;
        for (int replica = 0; replica < Replicas.Length; replica++)
        {
            bool isSelf = Replicas[replica] == Shard.View.Self;
            if (isSelf ? Shard.CanServe(_request) : CanAsk(replica))
                inSync = inSync.With(replica);
        }
        var shortage = new ReplicaShortage(Shard.View.Map!, _request.Partition, inSync, _failed);
        string error = $"UNAVAILABLE the scan of partition {_request.Partition} needs {shortage.Describe(Rule)}";
        Shard.Replies.Error(_request, $"{error}; {shortage.Remedy(Rule, Shard.View)}", refused: true);
        End();
    }

    private void End()
    {
        _isEnded = true;
        Unregister();
        _joined.Dispose();
        _next.Dispose();
    }

    /// <summary>
    /// Merges one replica's sorted range into the result so far, and truncates the result to the shorter range.
    /// </summary>
    private void Join(ReadOnlySpan<byte> entries, ulong end, Version flushWatermark)
    {
        if (!_listsAnyReplica)
            _flushWatermark = Version.Max(_flushWatermark, flushWatermark);
        _end = _hasRange ? HashRange.NearerEnd(_end, end) : end;
        _next.Clear();
        var left = new ByteReader(_joined.Written);
        var right = new ByteReader(entries);
        bool moreLeft = ScanEntry.TryRead(ref left, out ScanEntry mine);
        bool moreRight = TryReadWanted(ref right, out ScanEntry theirs);
        while (moreLeft || moreRight)
        {
            int order = !moreLeft ? 1 : !moreRight ? -1 : Compare(mine, theirs);
            ScanEntry first = order <= 0 ? mine : theirs;
            if (_end != 0 && first.Hash >= _end)
                break;
            _hasDisagreement |= _hasRange && Disagree(first.Row, order == 0 ? theirs.Row : RowView.Absent);
            if (order == 0)
                JoinRows(first, theirs.Row);
            else
                ScanReply.WriteEntry(_next, first.Hash, first.Key, first.Row);
            if (order <= 0)
                moreLeft = ScanEntry.TryRead(ref left, out mine);
            if (order >= 0)
                moreRight = TryReadWanted(ref right, out theirs);
        }
        _joined.Clear();
        _joined.Write(_next.Written);
        _hasRange = true;
    }

    private bool Disagree(in RowView one, in RowView other) =>
        (one.MaxVersion != other.MaxVersion || !one.Encoded.SequenceEqual(other.Encoded))
        && (one.IsLive(Shard.Now.EarliestMs) || other.IsLive(Shard.Now.EarliestMs));

    /// <summary>Reads the next entry that matches the pattern. Older peers send their keys unfiltered.</summary>
    private bool TryReadWanted(ref ByteReader entries, out ScanEntry entry)
    {
        while (ScanEntry.TryRead(ref entries, out entry))
        {
            if (_scan.Wants(entry.Key))
                return true;
        }
        return false;
    }

    private void JoinRows(in ScanEntry entry, in RowView other)
    {
        using var merged = new ByteWriter();
        MergeOutcome outcome = RowMerge.Merge(entry.Row, other, merged, out Version max);
        RowView row = outcome == MergeOutcome.KeptLeft ? entry.Row : other;
        if (outcome == MergeOutcome.Combined && !RowView.TryDecode(max, merged.Written, out row))
            throw new InvariantException("a merge of two rows does not decode");
        if (_listsAnyReplica && !row.IsLive(Shard.Now.EarliestMs))
            row = other.IsLive(Shard.Now.EarliestMs) ? other : entry.Row;
        ScanReply.WriteEntry(_next, entry.Hash, entry.Key, row);
    }

    private static int Compare(in ScanEntry left, in ScanEntry right)
    {
        int order = left.Hash.CompareTo(right.Hash);
        return order != 0 ? order : left.Key.SequenceCompareTo(right.Key);
    }

    private void WriteReply()
    {
        int live = 0;
        var counting = new ByteReader(_joined.Written);
        while (ScanEntry.TryRead(ref counting, out ScanEntry entry))
            live += IsWanted(entry) ? 1 : 0;
        ByteWriter reply = Shard.Replies.Begin(_request);
        bool countsKeys = _request.Arguments.Count > 5;
        reply.ArrayHeader(live + (countsKeys ? 2 : 1));
        reply.Bulk(_end.ToString(System.Globalization.CultureInfo.InvariantCulture));
        if (countsKeys)
        {
            double share = 1 - (_from / (double)ulong.MaxValue);
            reply.BulkInteger((long)(share * Shard.Store.Counts(_request.Keyspace, _request.Partition).Live));
        }
        var reader = new ByteReader(_joined.Written);
        while (ScanEntry.TryRead(ref reader, out ScanEntry entry))
        {
            if (IsWanted(entry))
                reply.Bulk(entry.Key);
        }
        Shard.Replies.End(_request);
    }

    private bool IsWanted(in ScanEntry entry) =>
        entry.Row.BaseVersion > _flushWatermark && entry.Row.IsLive(Shard.Now.EarliestMs)
        && (_kind is not { } kind || (int)entry.Row.Kind.VisibleKind() == kind);
}
