using Torc.Commands.PrefixIndexes;
using Torc.Commands.Types;
using Torc.Core.Rows;
using Torc.Node.Replication.Chunks;
using Torc.Protocols.Resp;
using Torc.Storage;

namespace Torc.Commands.PrefixWatches;

/// <summary>The options of a TORC.WATCH shard task, which are sent in the task request.</summary>
[Flags]
internal enum WatchOptions
{
    None = 0,

    /// <summary>Ignore the command's revision, and return all keys.</summary>
    FromScratch = 1,
    InResp3 = 2,
}

internal enum WatchOutcome : byte
{
    Complete,

    /// <summary>Further partitions have changes, which did not fit or took too long to read.</summary>
    More,

    /// <summary>The history does not reach back to the revision.</summary>
    HistoryLost,
}

/// <summary>
/// One shard's task for TORC.WATCH. It returns the changes since a revision, and never splits a partition's changes.
/// <code>
///  outcome u8 | for each changed partition: partition u16 | digest u64 | count u32 | blob of the changes, in RESP
/// </code>
/// </summary>
internal sealed class WatchJob : PrefixIndexJob
{
    /// <summary>For a longer value, only the type is returned.</summary>
    public const int ValueBytesMax = 1 << 20;

    private const int SoftLimitBytes = 1 << 20, PartitionBytesMax = 32 << 20, KeysInStep = 1_024, BytesInStep = 4 << 20;

    /// <summary>
    /// After this time, the task returns the partitions that it has finished, because a task that timed out would
    /// return nothing. Until it has finished the current partition, it caches the values for a retry.
    /// </summary>
    private const int SoftLimitMs = 1_000;

    private readonly SortedDictionary<byte[], byte[]> _changes = new(BytesComparer.Instance);
    private Revision? _from;
    private WatchOutcome _outcome;
    private long _bytes, _softDeadlineMicros;
    private int _keysOfStep, _bytesOfStep;
    private WatchValueId _valueId; // of the key that is being read

    private bool IsPastSoftLimit => Shard.Now.MonotonicMicros > _softDeadlineMicros;

    private WatchOptions RequestedOptions => (WatchOptions)CurrentTask.Argument;

    private RespProtocol Protocol => RequestedOptions.HasFlag(WatchOptions.InResp3) ? RespProtocol.Resp3 : RespProtocol.Resp2;

    public override bool Open()
    {
        if (WatchCommand.Parse(Arguments, Shard.ClusterPartitionCount, out string error) is not { } command)
        {
            Fail(error);
            return false;
        }
        _from = RequestedOptions.HasFlag(WatchOptions.FromScratch) ? null : command.From;
        return TryOpenIndex(new AllKeys(command.Prefix));
    }

    public override IEnumerable<PendingIoWait> Compute(ByteWriter partial)
    {
        partial.WriteByte(0);
        _softDeadlineMicros = Shard.Deadline(SoftLimitMs);
        foreach (ushort partition in Partitions)
        {
            // Keys may change while they are read, so repeat until the partition's digest matches the state last read.
            ulong known = _from?[partition] ?? 0, reported = known;
            for (PrefixIndexPartition? index; (index = TryGetPartition(partition)) is null || (index.Digest != reported && ShouldContinue(partial));)
            {
                List<(byte[] Key, bool IsThere)>? changed = index?.ChangedSince(reported);
                if (index is null)
                    yield return WaitForBuild();
                else if (changed is null)
                    _outcome = WatchOutcome.HistoryLost;
                else
                    reported = index.ReportDigest();
                foreach (PendingIoWait wait in Read(partition, changed ?? []))
                    yield return wait;
            }
            if (reported != known)
                Write(partial, partition, reported);
            _changes.Clear();
            _bytes = 0;
        }
        partial.Patch(0, 1)[0] = (byte)_outcome;
    }

    private bool ShouldContinue(ByteWriter partial)
    {
        bool isLate = partial.Length > sizeof(WatchOutcome) && IsPastSoftLimit;
        if (_outcome == WatchOutcome.Complete && (isLate || partial.Length > SoftLimitBytes))
            _outcome = WatchOutcome.More;
        return _outcome == WatchOutcome.Complete;
    }

    private void Write(ByteWriter partial, ushort partition, ulong digest)
    {
        partial.WriteUInt16(partition);
        partial.WriteUInt64(digest);
        partial.WriteUInt32((uint)_changes.Count);
        partial.WriteUInt32((uint)_bytes);
        foreach (byte[] change in _changes.Values)
            partial.Write(change);
    }

    private IEnumerable<PendingIoWait> Read(ushort partition, List<(byte[] Key, bool IsThere)> changed)
    {
        foreach ((byte[] key, bool exists) in changed)
        {
            while (TryRead(partition, key, exists) is { } wait)
                yield return wait;
            if (_bytes > PartitionBytesMax)
                Fail($"ERR the watched keys in one partition exceed {PartitionBytesMax >> 20} MB; watch a longer "
                    + "prefix, or give the keys different hash tags");
            if (++_keysOfStep < KeysInStep && _bytesOfStep < BytesInStep)
                continue;
            (_keysOfStep, _bytesOfStep) = (0, 0);
            yield return PendingIoWait.Yield;
        }
    }

    /// <summary>
    /// Adds a key to the changes. Returns the I/O to wait for if its row or its chunks must be loaded first, and
    /// otherwise null.
    /// </summary>
    private PendingIoWait? TryRead(ushort partition, byte[] name, bool exists)
    {
        _valueId = new WatchValueId(Keyspace, exists ? Index[partition].FingerprintOf(name) : 0, Protocol);
        if (Shard.PrefixIndexes.WatchValues.Find(_valueId, name, WallMs, Shard.Now) is { } cached)
        {
            AddEncoded(name, cached);
            return null;
        }
        var key = new RecordKey(Keyspace, partition, name);
        RowView row = RowView.Absent;
        ColdRead? cold = null;
        FindOutcome found = exists ? Shard.Rows.Read(key, CompletedRead, Shard.Outbox, out row, out cold) : FindOutcome.NotFound;
        if (found == FindOutcome.Cold)
            return new PendingIoWait(cold);
        if (found == FindOutcome.Damaged)
        {
            Shard.OnDamagedRecord(partition);
            FailForDamage();
            return null;
        }
        if (!IncludesValue(row))
        {
            AddChange(name, row);
            return null;
        }
        if (row.IsLoaded)
            return ReadAll(key, row, AddChange);
        Shard.Chunks.Load(key);
        return PendingIoWait.NextTickOrLogWrite;
    }

    private bool IncludesValue(in RowView row) => row.IsLive(WallMs) && row.Length <= ValueBytesMax;

    private void AddChange(ReadOnlySpan<byte> key, in RowView row)
    {
        byte[] name = key.ToArray();
        RowKind kind = row.IsLive(WallMs) ? row.Kind : RowKind.None;
        using var change = new ByteWriter();
        change.ArrayHeader(3);
        change.Bulk(name);
        change.Bulk(DataTypes.NameOf(kind));
        if (IncludesValue(row) && DataTypes.Find(kind) is { } type)
            type.WriteValue(change, row, WallMs, Protocol);
        else
            change.Null(Protocol);
        byte[] encoded = change.Written.ToArray();
        AddEncoded(name, encoded);
        if (!IsPastSoftLimit || _valueId.Fingerprint == 0 || kind == RowKind.None)
            return;
        long expiryMs = Expirations.EarliestMs(row);
        if (expiryMs > WallMs)
            Shard.PrefixIndexes.WatchValues.Add(_valueId, name, encoded, expiryMs, Shard.Now);
    }

    private void AddEncoded(byte[] name, byte[] change)
    {
        _bytes += change.Length - (_changes.GetValueOrDefault(name)?.Length ?? 0);
        _bytesOfStep += change.Length;
        _changes[name] = change;
    }

    private sealed class AllKeys(byte[] prefix) : PrefixIndexScope
    {
        public override byte[] Prefix => prefix;

        public override bool HasHistory => true;
    }
}
