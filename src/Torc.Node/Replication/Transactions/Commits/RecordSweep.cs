// Deletes the commit records that no batch can need any more (docs/internals/transactions.md).
//
// The shard scans its system rows for series of records (RecordSeries). If a coordinator has several, or has left the
// cluster, the shard takes them through the steps of a SeriesSurvey, and every node then drops their rows. The
// request records of a removed node go the same way, which shows that every node knows of the removal (RequestRecord).
//
// The rows need no tombstones, because nobody asks for the outcome of their batches again. Repair does not copy them
// back from a node that has missed the last step, and that step is repeated instead. The GC watermark cannot serve
// here, because it covers one partition, and a record decides the locks of many.

using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Homes;
using Torc.Storage;

namespace Torc.Node.Replication.Transactions.Commits;

internal sealed class RecordSweep(ShardForCommits shard) : IScanVisitor, IResumable
{
    private const int RecordsPerScanMax = 256, ScansPerTickMax = 4;

    private readonly HashSet<RecordSeries> _stored = [];
    private readonly HashSet<RecordSeries> _leftOnPeers = []; // finished series whose rows repair has fetched
    private readonly List<(byte[] Key, Version Version, ulong Digest)> _finishedRows = [];
    private readonly HashSet<ushort> _awaited = [];
    private SeriesSurvey? _survey;
    private Phase _phase;
    private (long Rows, ulong Epoch)? _cleanState; // the state in which a scan last found nothing to do
    private long _dueMicros;
    private uint _surveys;
    private int _partition;
    private ulong _cursor;
    private bool _hasNewlyFinished, _startsSurvey;

    private enum Phase
    {
        Idle,
        Scanning,
        ReadingDisk,
    }

    /// <summary>
    /// The number of series whose records the last scan has left in this shard. Once all nodes have been up for a few
    /// sweeps, it is at most one for each shard of each member.
    /// </summary>
    public int StoredSeries => _stored.Count;

    public void OnSeriesFinished() => _hasNewlyFinished = true;

    /// <summary>
    /// Returns whether a row that repair has fetched belongs to a finished series, and must not be stored. The next
    /// sweep then tells the other nodes again to delete the series.
    /// </summary>
    public bool RefusesFetched(in RecordKey key)
    {
        if (key.Keyspace != KeyspaceSettings.SystemId || !TryParseName(key.Key, out RecordSeries series)
            || !shard.Commits.Ended.IsFinished(series))
            return false;
        if (_leftOnPeers.Count < SeriesSurvey.SeriesMax)
            _leftOnPeers.Add(series);
        return true;
    }

    public void OnTick()
    {
        if (shard.View.Map is not { Level: >= ClusterLevel.CommitRecordSweeps })
            return;
        if (_dueMicros == 0)
            _dueMicros = shard.Deadline(shard.Options.CommitRecordSweepMs);
        if (_phase == Phase.Idle && (_hasNewlyFinished || shard.Now.MonotonicMicros >= _dueMicros))
            BeginScan();
        for (int scans = 0; scans < ScansPerTickMax && _phase == Phase.Scanning; scans++)
            Scan(finished: null);
    }

    public void OnReply(ushort from, SeriesSurvey reply)
    {
        if (_survey is null || reply.Number != _survey.Number || reply.Step != _survey.Step || !_awaited.Remove(from))
            return;
        _survey = _survey with { Series = [.. _survey.Series.Intersect(reply.Series)] };
        if (_awaited.Count == 0)
            Ask(_survey with { Step = _survey.Step + 1 });
    }

    public void Resume(ColdRead? finished)
    {
        _phase = Phase.Scanning;
        Scan(finished);
    }

    public void Visit(in RecordView record)
    {
        if (!TryParseName(record.Key, out RecordSeries series))
            return;
        if (!shard.Commits.Ended.IsFinished(series))
            _stored.Add(series);
        else if (LocalRows.TryDecode(record, out RowView row))
            _finishedRows.Add((record.Key.ToArray(), row.MaxVersion, row.Digest));
    }

    private bool TryParseName(ReadOnlySpan<byte> name, out RecordSeries series)
    {
        if (!RequestRecord.HasRemovedOrigin(name, shard.View.Map!, out ushort origin))
            return CommitRecords.TryParseName(name, out series);
        series = RecordSeries.OfRequestRecords(origin);
        return true;
    }

    private void RepeatFinishedStep()
    {
        RecordSeries[] finished = [.. _leftOnPeers.OrderBy(static series => (series.Actor, series.Shard))];
        _leftOnPeers.Clear();
        ulong epoch = shard.View.Map!.Epoch;
        Ask(new(SurveyStep.Finished, shard.View.Self, (ushort)shard.Index, ++_surveys, epoch, finished));
    }

    private long RowsIn(int partition) => shard.Store.Counts(KeyspaceSettings.SystemId, (ushort)partition).Records;

    private (long Rows, ulong Epoch) CurrentState()
    {
        long rows = 0;
        for (int partition = shard.Index; partition < shard.ClusterPartitionCount; partition += shard.ShardCount)
            rows += RowsIn(partition);
        return (rows, shard.View.Map!.Epoch);
    }

    private void BeginScan()
    {
        _startsSurvey = shard.Now.MonotonicMicros >= _dueMicros;
        if (_startsSurvey)
            _dueMicros = shard.Deadline(shard.Options.CommitRecordSweepMs);
        if (_startsSurvey && _leftOnPeers.Count > 0)
            RepeatFinishedStep();
        (long, ulong) state = CurrentState();
        if (!_hasNewlyFinished && _cleanState == state)
            return;
        _cleanState = state;
        _hasNewlyFinished = false;
        _stored.Clear();
        _partition = shard.Index;
        _cursor = 0;
        _phase = Phase.Scanning;
    }

    private void Scan(ColdRead? finished)
    {
        while (_partition < shard.ClusterPartitionCount && _cursor == 0 && RowsIn(_partition) == 0)
            _partition += shard.ShardCount;
        if (_partition >= shard.ClusterPartitionCount)
        {
            EndScan();
            return;
        }
        _finishedRows.Clear();
        ScanOutcome outcome = shard.Store.Scan(
            KeyspaceSettings.SystemId, (ushort)_partition, _cursor, RecordsPerScanMax, finished, this, out ulong end,
            out ColdRead? cold);
        if (outcome == ScanOutcome.Cold)
        {
            _phase = Phase.ReadingDisk;
            shard.Park(this, cold);
            return;
        }
        foreach ((byte[] name, Version version, ulong digest) in _finishedRows)
        {
            var key = new RecordKey(KeyspaceSettings.SystemId, (ushort)_partition, name);
            shard.Rows.TryForget(key, version, digest, finished, shard.Outbox);
            _cleanState = null; // the next scan finds the row again if the log was full
        }
        _cursor = end;
        if (end == 0)
            _partition += shard.ShardCount;
    }

    private void EndScan()
    {
        _phase = Phase.Idle;
        ClusterMap map = shard.View.Map!;
        // A coordinator's only series is probably its current one, and is not worth a survey.
        RecordSeries[] candidates =
        [
            .. _stored.GroupBy(static series => (series.Node, series.Shard))
                .Where(group => group.Count() > 1 || map.IsRemoved(group.Key.Node))
                .SelectMany(static group => group)
                .OrderBy(static series => (series.Actor, series.Shard)).Take(SeriesSurvey.SeriesMax),
        ];
        if (candidates.Length == 0)
            return;
        _cleanState = null;
        if (_startsSurvey && map.Nodes.All(node => shard.View.IsUp(node.Id)))
            Ask(new(SurveyStep.Ended, shard.View.Self, (ushort)shard.Index, ++_surveys, map.Epoch, candidates));
    }

    /// <summary>Sends a step. Nothing is resent, because the next sweep starts over.</summary>
    private void Ask(SeriesSurvey survey)
    {
        ClusterMap map = shard.View.Map!;
        _survey = null;
        _awaited.Clear();
        if (survey.Series.Length == 0 || survey.Epoch != map.Epoch)
            return;
        foreach (NodeInfo node in map.Nodes)
        {
            // This node always takes part, so that the first step also ends if all coordinators have been removed.
            bool isCoordinator = Array.Exists(survey.Series, series => series.Node == node.Id);
            if (survey.Step == SurveyStep.Ended && !isCoordinator && node.Id != shard.View.Self)
                continue;
            _awaited.Add(node.Id);
            survey.Write(shard.Commits.Links.BeginReply(node.Id, PeerMessageKind.SeriesSurvey, partition: 0));
            shard.Commits.Links.End();
        }
        if (survey.Step != SurveyStep.Finished)
            _survey = survey;
    }
}
