// Flush watermarks implement FLUSHDB with one write per partition.
//
// A watermark is the version up to which a database is deleted in one partition. It is stored as the version of a
// marker row in the system keyspace, which is replicated like any other row. LocalRows treats every key of that
// database as if it had been deleted at that version, and FlushSweep frees the space later. Deleting key by key would
// cost a tombstone for each key, and would miss writes to keys that the scan has already passed.

using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Rows;

/// <summary>The point up to which FLUSHDB has deleted a database in one partition.</summary>
/// <param name="Version">Everything with this version or an older one is deleted.</param>
/// <param name="EndOffset">
/// The end of the watermark's record in the log. A reply that shows the flush waits until the log is durable up to this
/// offset.
/// </param>
internal readonly record struct FlushWatermark(Version Version, long EndOffset);

internal sealed class FlushWatermarks(ShardStore store, KeyCounters keys, ReplacedWrites replaced)
{
    // Indexed by database and partition, because every command reads a watermark.
    private readonly FlushWatermark[]?[] _watermarks = new FlushWatermark[KeyspaceSettings.UserKeyspacesMax][];
    private readonly List<int> _toSweep = [];

    /// <summary>
    /// Returns the database that a marker row belongs to. The row's key is the database's one-byte ID.
    /// </summary>
    public static byte KeyspaceOf(ReadOnlySpan<byte> systemKey) => systemKey[0];

    public static bool IsWatermarkKey(byte keyspace, ReadOnlySpan<byte> key) =>
        keyspace == KeyspaceSettings.SystemId && key.Length == 1;

    public FlushWatermark Of(byte keyspace, ushort partition)
    {
        FlushWatermark[]? watermarks = keyspace < _watermarks.Length ? _watermarks[keyspace] : null;
        return watermarks != null && partition < watermarks.Length ? watermarks[partition] : default;
    }

    /// <summary>
    /// Returns whether the partition was flushed after the request ID, which is a timestamp, was issued.
    /// </summary>
    public bool WasFlushedSince(byte keyspace, ushort partition, RequestId requestId) =>
        Of(keyspace, partition).Version.Stamp > requestId.Number;

    /// <summary>
    /// Raises a watermark after its row was read or written. The partition's records are dropped immediately if all of
    /// them are older, and are otherwise left to the sweep.
    /// </summary>
    public void Raise(byte keyspace, ushort partition, Version version, long endOffset)
    {
        if (keyspace >= KeyspaceSettings.UserKeyspacesMax || version.IsNone)
            return;
        int index = Index(keyspace, partition);
        if (Of(keyspace, partition).Version >= version)
            return;
        Set(keyspace, partition, new FlushWatermark(version, endOffset));
        PartitionCounts counts = store.Counts(keyspace, partition);
        if (counts.Records == 0)
            return;
        replaced.Forget(partition, Math.Min(Version.FromNumber(counts.VersionMax).Stamp, version.Stamp));
        bool allOlder = counts.VersionMax <= version.ToNumber();
        if (allOlder && store.DropPartition(keyspace, partition) == PutOutcome.Done)
        {
            keys.CountFlushed(counts.Live);
            return;
        }
        // The first entry does not count, because its sweep may have passed records that only this flush covers.
        if (_toSweep.LastIndexOf(index) <= 0)
            _toSweep.Add(index);
    }

    /// <summary>
    /// Gets the next database and partition that may have records below its watermark. Returns false if there is none.
    /// </summary>
    public bool TryNextSweep(out byte keyspace, out ushort partition)
    {
        keyspace = 0;
        partition = 0;
        if (_toSweep.Count == 0)
            return false;
        keyspace = (byte)(_toSweep[0] >> 16);
        partition = (ushort)_toSweep[0];
        return true;
    }

    public void SweepFinished() => _toSweep.RemoveAt(0);

    private void Set(byte keyspace, ushort partition, FlushWatermark watermark)
    {
        ref FlushWatermark[]? watermarks = ref _watermarks[keyspace];
        if (watermarks == null || partition >= watermarks.Length)
            Array.Resize(ref watermarks, Math.Max(16, (partition + 1) * 2));
        watermarks[partition] = watermark;
    }

    private static int Index(byte keyspace, ushort partition) => keyspace << 16 | partition;
}
