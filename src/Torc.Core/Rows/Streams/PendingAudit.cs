using System.Runtime.InteropServices;

namespace Torc.Core.Rows.Streams;

/// <summary>
/// Validates untrusted consumer groups and their pending blocks. The blocks come first and may be larger than memory,
/// so each group's records are reduced to sums of hashes, which show whether its three orders hold the same entries
/// and whether its consumers' counts are right. Like all readers of streams, it throws if the bytes end too early.
/// </summary>
/// <param name="groupsLength">The length of the packed groups, which limits their number.</param>
internal sealed class PendingAudit(long groupsLength)
{
    private const int GroupBytesMin = 16;
    private const int BlockBytesMax = 8 << 10; // 128 records of at most 60 bytes, and a header

    private readonly List<PendingRecord> _records = [];
    private readonly Queue<Totals> _groups = new();
    private Totals? _current;
    private PendingKey _lastKey;

    public bool TryAccept(in StreamBlock block)
    {
        if (block.Bytes.Length > BlockBytesMax)
            return false;
        _records.Clear();
        PendingRecord.ReadBlock(block, _records);
        PendingKey first = _records[0].Key;
        if (block.Count != 0 || block.FirstId != first.Prefix)
            return false;
        // A group's records begin with the section by ID, and end with another one.
        if (_current is null || (first.Section == PendingKey.ById && _lastKey.Section != PendingKey.ById))
        {
            _current = new Totals();
            _groups.Enqueue(_current);
        }
        else if (first <= _lastKey)
        {
            return false;
        }
        for (int index = 0; index < _records.Count; index++)
        {
            if (index > 0 && _records[index].Key <= _lastKey)
                return false;
            _lastKey = _records[index].Key;
            _current.Add(_records[index]);
        }
        _current.Length += block.Bytes.Length;
        return _groups.Count <= groupsLength / GroupBytesMin;
    }

    /// <summary>Call it after the last pending block.</summary>
    public bool TryEnd(StreamGroups groups)
    {
        for (ReadOnlySpan<byte> previous = default; groups.MoveNext(); previous = groups.Name)
        {
            if (groups.Remaining < groups.Count - 1 && previous.SequenceCompareTo(groups.Name) >= 0)
                return false;
            using StreamGroup group = groups.OpenWithoutBlocks();
            if (!HasSortedInlineEntries(group))
                return false;
            if (groups.PendingLength > 0
                && !(_groups.TryDequeue(out Totals? totals) && totals.Matches(group, groups.PendingLength)))
                return false;
        }
        // The groups may be followed by the producers' records for idempotent XADD.
        return _groups.Count == 0 && new StreamProducers(groups.ProducerSection(), nowMs: 0).IsValid();
    }

    private static bool HasSortedInlineEntries(StreamGroup group)
    {
        StreamId? previous = group.Indexed.LastId;
        foreach (ref readonly PendingEntry entry in group.Inline.Slots)
        {
            if (entry.Id <= previous)
                return false;
            previous = entry.Id;
        }
        return true;
    }

    private sealed class Totals
    {
        private long _entries;
        private StreamId _lastId;
        private ulong _owners; // the sum of the hashes of the entries' owners
        private ulong _unmatched; // the hashes of the keys that the entries call for, minus those that were found

        public long Length { get; set; }

        public void Add(in PendingRecord record)
        {
            if (record.Key.Section != PendingKey.ById)
            {
                _unmatched -= HashOf(record.Key);
                return;
            }
            _entries++;
            _lastId = record.Key.Id;
            _owners += HashOf(record.Owner);
            _unmatched += HashOf(record.TimeKey);
            if (record.Owner != PendingRecord.NoOwner)
                _unmatched += HashOf(record.OwnerKey);
        }

        public bool Matches(StreamGroup group, long length)
        {
            ulong owners = (ulong)group.ReleasedCount * HashOf(PendingRecord.NoOwner);
            foreach (ref readonly StreamConsumer consumer in group.Consumers)
                owners += (ulong)consumer.Pending * HashOf(consumer.Tag);
            foreach (ref readonly PendingEntry entry in group.Inline.Slots)
                owners -= HashOf(group.Indexed.TagOf(entry));
            return length == Length && _unmatched == 0 && owners == _owners
                && _entries == group.PendingCount - group.Inline.Count && group.Indexed.Covers(_lastId);
        }

        private static ulong HashOf(ulong owner) => HashOf(new PendingKey(owner, StreamId.Zero));

        private static ulong HashOf(PendingKey key) => StableHash.Hash64(
            MemoryMarshal.AsBytes<ulong>([key.Section, key.Id.Ms, key.Id.Sequence]));
    }
}
