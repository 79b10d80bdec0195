using Torc.Base;
using Torc.Storage.Partitions;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Log;

/// <summary>Finds a key by its hash, for queues that cannot afford to hold the keys themselves.</summary>
internal sealed class HashLookup(SegmentTable segments, ulong logId)
{
    /// <inheritdoc cref="ShardStore.FindKey"/>
    public FindOutcome Find(
        PartitionState partition, ulong hash, ColdRead? completedRead, scoped ref ColdRead? cold,
        out ReadOnlySpan<byte> key)
    {
        bool hasCold = false, sawDamage = false;
        foreach (long address in partition.Directory.Candidates(hash))
        {
            Segment segment = segments.SegmentAt(address, out int offset);
            if (segment.HasInMemory(offset))
            {
                key = RecordCodec.Key(SegmentTable.RecordAt(segment, offset, out _));
            }
            else if (completedRead?.Get(address, segment) is { } read)
            {
                sawDamage |= read.State != ColdState.Intact;
                if (read.State != ColdState.Intact)
                    continue;
                key = RecordCodec.Key(read.Record);
            }
            else
            {
                hasCold = true;
                continue;
            }
            if (StableHash.Hash64(key) == hash)
                return FindOutcome.Found;
        }
        key = default;
        if (hasCold)
            AddColdCandidates(partition, hash, cold ??= new ColdRead(logId, null));
        return hasCold ? FindOutcome.Cold : sawDamage ? FindOutcome.Damaged : FindOutcome.NotFound;
    }

    private void AddColdCandidates(PartitionState partition, ulong hash, ColdRead cold)
    {
        foreach (long address in partition.Directory.Candidates(hash))
        {
            Segment segment = segments.SegmentAt(address, out int offset);
            if (!segment.HasInMemory(offset))
                cold.Add(address, segment, offset);
        }
    }
}
