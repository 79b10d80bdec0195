using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Queues;
using Torc.Storage;

namespace Torc.Node.Replication.Rows;

/// <summary>
/// Lists one hash range of the local replica's rows, for <see cref="Quorum.ScanOperation"/> and for repair
/// exchanges. It omits values and flushed rows, but includes tombstones, so that listings from several replicas can be
/// merged. The object is reusable, and its result is valid until the next run.
/// </summary>
internal sealed class RangeScan(ShardForRows shard) : IKeyScanVisitor
{
    private const int RowsExpectedMin = 16;
    private const int KeptPatternBytesMax = 4 << 10;

    private readonly ByteWriter _entries = new();
    private ByteWriter? _startRow;
    private byte _keyspace;
    private ushort _partition;
    private ulong _from, _to;
    private bool _foundNewDamage;

    /// <summary>The listed rows, encoded as in <see cref="ScanReply"/>.</summary>
    public ReadOnlySpan<byte> Entries => _entries.Written;

    public int Count { get; private set; }

    /// <summary>The exclusive end of the scanned range, or 0 if the scan reached the end of the hash space.</summary>
    public ulong End { get; private set; }

    /// <summary>
    /// Whether the scan met unreadable records. New damage takes the replica out of sync until it is repaired. So if
    /// the replica is still in sync, repair has already run, and no peer had those rows.
    /// </summary>
    public bool FoundDamage { get; private set; }

    /// <summary>An optional pattern that keys must match to be listed.</summary>
    public GlobPattern? Pattern { get; set; }

    /// <summary>How far a client's scan relies on the starts of records, or null for repair.</summary>
    public StartUse? Use { get; set; }

    /// <summary>Whether any of the entries comes from the start of a record.</summary>
    public bool UsesStarts { get; private set; }

    /// <summary>A record that is known to be corrupt may have an intact start, but must not be listed.</summary>
    public bool ReadsStarts => Use is not null && !shard.Rows.KnowsOfDamage;

    public IKeyPattern? KeyPattern => Pattern?.Length <= KeptPatternBytesMax ? Pattern : null;

    public bool FiltersKeys => Pattern is not null;

    public bool Wants(ReadOnlySpan<byte> key) => Pattern?.Matches(key) ?? true;

    /// <summary>
    /// Scans for a client. The outcome Cold means that the caller must wait for the returned disk read, or for the next
    /// tick if that is null. The latter happens during a change of the database's conflict policy, when the scan must
    /// wait for writes under the old policy so as not to miss their keys.
    /// </summary>
    public ScanOutcome Run(
        byte keyspace, ushort partition, ulong from, int budget, ColdRead? finished, out ColdRead? cold)
    {
        cold = null;
        return KeyspaceFence.IsDraining(shard.ForQueues, keyspace)
            ? ScanOutcome.Cold
            : Run(keyspace, partition, from, 0, budget, finished, out cold);
    }

    /// <param name="to">The exclusive upper bound of the hash range, or 0 for no bound.</param>
    public ScanOutcome Run(
        byte keyspace, ushort partition, ulong from, ulong to, int budget, ColdRead? finished, out ColdRead? cold)
    {
        _to = to;
        budget = Math.Min(budget, RowsExpected(keyspace, partition, from, to));
        _keyspace = keyspace;
        _partition = partition;
        _from = from;
        _entries.Clear();
        Count = 0;
        UsesStarts = false;
        FoundDamage = _foundNewDamage = false;
        ScanOutcome outcome = shard.Store.Scan(keyspace, partition, from, budget, finished, this, out ulong end, out cold);
        End = HashRange.NearerEnd(end, to);
        if (_foundNewDamage)
            shard.OnDamagedRecord(partition);
        return outcome;
    }

    public void Visit(in RecordView record)
    {
        if (!HashRange.Contains(_from, _to, record.Hash))
            return;
        if (!shard.Rows.TryDecodeScanned(_keyspace, _partition, record, out RowView row))
        {
            VisitUnreadable(record.Offset);
            return;
        }
        shard.Outbox.RequireDurable(record.EndOffset);
        if (row.MaxVersion <= shard.FlushWatermarks.Of(_keyspace, _partition).Version)
            return;
        shard.Rows.ApplyFlushWatermark(_keyspace, _partition, ref row, shard.Outbox);
        if (Use is not null && row.HasFieldExpiries && shard.View.Map!.Level >= ClusterLevel.ScanPatterns)
            row = WithExpiryOfFields(row);
        ScanReply.WriteEntry(_entries, record.Hash, record.Key, row);
        Count++;
    }

    /// <summary>A start may only show that its key exists, so that corruption cannot hide a key.</summary>
    public bool CanUse(in RecordStart start)
    {
        if (Use == StartUse.Name || !TryDecode(start, out RowView row))
            return false;
        Version flushed = shard.FlushWatermarks.Of(_keyspace, _partition).Version;
        bool mayBeGone = start.Flags != RecordFlags.None || row.HasExpiry || !flushed.IsNone;
        return row.IsLive(shard.Now.EarliestMs) && row.BaseVersion > flushed
            && (!mayBeGone || Use == StartUse.Metadata);
    }

    public void VisitStart(in RecordStart start)
    {
        if (!HashRange.Contains(_from, _to, start.Hash))
            return;
        bool isRow = TryDecode(start, out RowView row);
        Check.That(isRow);
        shard.Outbox.RequireDurable(start.EndOffset);
        ScanReply.WriteEntry(_entries, start.Hash, start.Key, row);
        Count++;
        UsesStarts = true;
    }

    /// <summary>A listing has no fields, so a hash whose fields all have TTLs gets the last of them.</summary>
    private RowView WithExpiryOfFields(RowView row)
    {
        long latestMs = row.IsSingleVersion ? Expirations.LatestFieldMs(row.WithoutElements.Value) : long.MaxValue;
        if (latestMs >= (row.HasExpiry ? row.ExpiryMs : long.MaxValue))
            return row;
        (_startRow ??= ByteWriter.Small()).Clear();
        RowWriter.Value(_startRow, row.MaxVersion, RowKind.Hash, default, latestMs);
        return RowView.FromValidated(row.MaxVersion, _startRow.Written);
    }

    private bool TryDecode(scoped in RecordStart start, out RowView row) => RowStart.TryDecode(
        Version.FromNumber(start.Version), start.RowStart, start.RowLength, _startRow ??= ByteWriter.Small(), out row);

    public void VisitUnreadable(long offset)
    {
        FoundDamage = true;
        _foundNewDamage |= shard.Rows.OnUnreadable(offset);
    }

    /// <summary>
    /// Estimates the number of rows in the range, with a margin, so that the scan of a narrow range does not read far
    /// beyond its end.
    /// </summary>
    private int RowsExpected(byte keyspace, ushort partition, ulong from, ulong to)
    {
        if (to == 0)
            return int.MaxValue;
        double share = (to - from) / (double)ulong.MaxValue;
        return RowsExpectedMin + (int)(share * 1.5 * shard.Store.Counts(keyspace, partition).Records);
    }

    /// <summary>Copies the result into the sorted listing that a repair exchange compares.</summary>
    public void CopyTo(RangeListing listing)
    {
        listing.Clear();
        var reader = new ByteReader(_entries.Written);
        while (reader.Remaining > 0 && ScanEntry.TryRead(ref reader, out ScanEntry entry))
            listing.Add(entry.Hash, entry.Key, entry.Row.MaxVersion, entry.Row.Digest);
        listing.Sort();
    }
}
