using System.Runtime.InteropServices;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Steps;

namespace Torc.Core.Rows.Streams;

/// <summary>The trimming options of XADD and XTRIM.</summary>
/// <param name="CountMax">MAXLEN: the number of entries to keep, or null to trim by ID.</param>
/// <param name="MinId">MINID: the lowest ID to keep when trimming by ID.</param>
/// <param name="ByWholeBlocks">
/// Approximate trimming (~): removes only entire blocks, which is cheaper but may keep extra entries.
/// </param>
/// <param name="RemovedMax">LIMIT: the maximum number of entries to remove, or 0 for no limit.</param>
public readonly record struct StreamTrim(long? CountMax, StreamId MinId, bool ByWholeBlocks, long RemovedMax);

/// <summary>
/// Collects one command's changes to a stream (removed entries, a new entry, and modified consumer groups), and then
/// writes them as a <see cref="ValuePatch"/>.
/// </summary>
public ref struct StreamEdit
{
    /// <summary>Visiting an entry takes about as long as searching this many bytes.</summary>
    private const int EntryCostBytes = 64;

    private readonly StreamBlocks _blocks;
    private readonly ReadOnlySpan<byte> _groups;
    private readonly long _lastBlock, _pendingLength;
    private long _firstKeptBlock; // the offset of the first block that is not trimmed
    private List<Gap>? _gaps; // in ascending order
    private NewStreamFields? _added;
    private bool _isInLastBlock; // whether the new entry is appended to the existing last block
    private List<(byte[] Name, StreamGroup? Group)>? _changedGroups; // in name order

    public StreamEdit(in StreamView stream)
    {
        _blocks = stream.Blocks;
        _groups = stream.Groups;
        _lastBlock = stream.LastBlockOffset;
        _pendingLength = stream.PendingLength;
        Count = stream.Count;
        EntriesAdded = stream.EntriesAdded;
        LastId = stream.LastId;
        MaxDeletedId = stream.MaxDeletedId;
    }

    /// <summary>The number of entries after the changes so far.</summary>
    public int Count { readonly get; private set; }

    public long EntriesAdded { readonly get; set; }

    public StreamId LastId { readonly get; set; }

    public StreamId MaxDeletedId { readonly get; set; }

    /// <summary>
    /// The consumer groups, opened for a deletion with DELREF (drops their references to an entry) or ACKED (deletes
    /// only acknowledged entries). They replace all stored groups if they have changed, so this cannot be combined with
    /// <see cref="SetGroup"/>.
    /// </summary>
    public GroupReferences? References { readonly get; set; }

    /// <summary>If set, replaces the stream's records for idempotent XADD (<see cref="StreamProducers"/>).</summary>
    public ByteWriter? Producers { readonly get; init; }

    /// <summary>
    /// Adds an entry, whose ID must be above <see cref="LastId"/>. If the entry limit is 0, blocks are limited only by
    /// size.
    /// </summary>
    public void Add(StreamId id, NewStreamFields fields, int blockEntriesMax = StreamBlock.EntriesMax)
    {
        Check.That(id > LastId && _added is null && _firstKeptBlock == 0 && _gaps is null);
        _isInLastBlock = _blocks.Length > 0 && _blocks.At(_lastBlock).CanAppend(fields, blockEntriesMax);
        _added = fields;
        Count++;
        EntriesAdded = unchecked(EntriesAdded + 1);
        LastId = id;
    }

    /// <summary>Removes the oldest entries, which may include the entry that was just added.</summary>
    /// <returns>The number of entries removed.</returns>
    public int Trim(in StreamTrim trim)
    {
        int before = Count;
        (_firstKeptBlock, int removed) = MeasureWholeLeaves(trim, StreamId.Max, before, visited: 0);
        Count -= removed;
        while (Count > (trim.CountMax ?? 0) && (_firstKeptBlock < _blocks.Length || _added is not null))
        {
            StreamBlock block = _firstKeptBlock < _blocks.Length ? _blocks.At(_firstKeptBlock) : default;
            bool hasAdded = _added is not null && (_firstKeptBlock == _blocks.Length || (_isInLastBlock && _firstKeptBlock == _lastBlock));
            int entries = block.Count + (hasAdded ? 1 : 0);
            if (trim.RemovedMax > 0 && before - Count + entries > trim.RemovedMax)
                break;
            bool removesBlock = trim.CountMax is { } countMax ? Count - entries >= countMax : (hasAdded ? LastId : LastOf(block)) < trim.MinId;
            if (removesBlock)
            {
                Count -= entries;
                _added = hasAdded ? null : _added;
                _firstKeptBlock = Math.Max(block.End, _firstKeptBlock);
                continue;
            }
            if (!trim.ByWholeBlocks)
                TrimWithin(block, trim);
            break;
        }
        return before - Count;
    }

    /// <summary>
    /// Like <see cref="Trim(in StreamTrim)"/>, with DELREF or ACKED, in steps. It sets <see cref="References"/>, which
    /// the progress owns.
    /// </summary>
    public int Trim(in StreamTrim trim, scoped in StreamView stream, ReferencePolicy policy, CommandProgress progress)
    {
        TrimProgress state = progress.Resume<TrimProgress>();
        References = state.References ??= new GroupReferences(stream, policy);
        state.DropUnsavedGaps();
        _gaps = state.Gaps;
        int before = Count;
        Count -= state.Removed;
        TrimEachEntry(trim, state, before, progress);
        References.EncodePendingBlocks(progress);
        return before - Count;
    }

    /// <summary>Removes entries by ID. The IDs are sorted in place.</summary>
    /// <returns>The number of entries removed.</returns>
    public int Remove(scoped Span<StreamId> ids)
    {
        Check.That(_added is null && _firstKeptBlock == 0 && _gaps is null);
        StreamBlocks blocks = _blocks.Indexed;
        ids.Sort();
        _gaps = [];
        foreach (StreamId id in ids)
        {
            var entry = new StreamEntries(blocks, id, id);
            bool exists = entry.MoveNext() && (_gaps.Count == 0 || _gaps[^1].Start < entry.Start);
            if (!exists)
                continue;
            _gaps.Add(new Gap(entry.Block, entry.Start, entry.End, 1));
            if (id > MaxDeletedId)
                MaxDeletedId = id;
        }
        Count -= _gaps.Count;
        return _gaps.Count;
    }

    /// <summary>
    /// Creates or replaces a consumer group, or deletes it if <paramref name="group"/> is null. A group with pending
    /// blocks must have been opened from this stream.
    /// </summary>
    public void SetGroup(scoped ReadOnlySpan<byte> name, StreamGroup? group)
    {
        Check.That(References is null);
        _changedGroups ??= [];
        int index = 0;
        while (index < _changedGroups.Count && name.SequenceCompareTo(_changedGroups[index].Name) > 0)
            index++;
        _changedGroups.Insert(index, (name.ToArray(), group));
    }

    public readonly void WritePatch(ByteWriter to)
    {
        var patch = new PatchWriter(to);
        using ByteWriter scratch = ByteWriter.Small();
        long last = PatchBlocks(ref patch, scratch), entriesLength = _blocks.Length + patch.NetBytesAdded;
        List<(byte[] Name, StreamGroup? Group)>? changed =
            References is { IsChanged: true } ? [.. References.Groups] : _changedGroups;
        int addedGroups = changed is null ? 0 : PatchPendingBlocks(ref patch, changed);
        long length = _blocks.Length + _pendingLength + patch.NetBytesAdded;
        if (changed is not null || Producers is not null)
        {
            scratch.Clear();
            scratch.GetSpan(_groups.Length + (_groups.Length / 16)); // avoids growing through every smaller size
            PackGroups(scratch, changed ?? [], addedGroups);
            scratch.Write(Producers is null ? new StreamGroups(_groups).ProducerSection() : Producers.Written);
            patch.WriteDiff(_blocks.Length + _pendingLength, _groups, scratch.Written);
        }
        else if (_groups.IsEmpty)
        {
            // A new stream needs a group count of 0.
            patch.Splice(0, 0).WriteNumber(0);
        }
        new StreamHeader
        {
            BlocksLength = length,
            PendingLength = length - entriesLength,
            LastBlockOffset = last,
            Count = Count,
            EntriesAdded = EntriesAdded,
            LastId = LastId,
            MaxDeletedId = MaxDeletedId
        }.Write(patch.Header());
    }

    /// <summary>Returns the ID of a block's last entry.</summary>
    private static StreamId LastOf(in StreamBlock block)
    {
        var entries = new StreamEntries(block, StreamId.Zero, StreamId.Max);
        StreamId last = block.FirstId;
        while (entries.MoveNext())
            last = entries.Id;
        return last;
    }

    /// <summary>
    /// For a stream that is stored in a B+ tree on disk, finds the leading leaves in which a trim removes all entries
    /// that it has not visited yet, without reading them. Returns their length and the number of their entries.
    /// </summary>
    /// <param name="trim">The trim.</param>
    /// <param name="referenced">The next ID that a group refers to.</param>
    /// <param name="before">The number of entries before the trim.</param>
    /// <param name="visited">The number of leading entries that the trim has already removed or kept.</param>
    private readonly (long Length, int Entries) MeasureWholeLeaves(
        in StreamTrim trim, StreamId referenced, int before, int visited)
    {
        long allowed = trim.RemovedMax > 0 ? trim.RemovedMax - (before - Count) : long.MaxValue;
        long entriesMax = Math.Min(Count - (trim.CountMax ?? 0), allowed);
        StreamId end = trim.CountMax is null && trim.MinId < referenced ? trim.MinId : referenced;
        int stored = _added is null ? before : before - 1;
        return entriesMax <= 0 ? default : _blocks.MeasurePrefix(end, _lastBlock, visited + entriesMax, stored);
    }

    /// <summary>
    /// Trims with DELREF or ACKED. As in Redis, the last block that it visits is the first one that
    /// <see cref="Trim(in StreamTrim)"/> could not remove completely, even if entries had to be skipped.
    /// </summary>
    private void TrimEachEntry(in StreamTrim trim, TrimProgress state, int before, CommandProgress progress)
    {
        GroupReferences references = state.References!;
        StreamId referenced = StreamId.Zero;
        while (state.Start < _blocks.Length || _added is not null)
        {
            long start = state.Start;
            StreamBlock block = start < _blocks.Length ? _blocks.At(start) : default;
            if (block.FirstId > referenced && Count > trim.CountMax.GetValueOrDefault())
            {
                // The leaves up to the next referenced entry are removed without being read.
                referenced = references.FindReferencedId(block.FirstId);
                (long end, int entriesToEnd) = MeasureWholeLeaves(trim, referenced, before, state.Visited);
                if (end > start)
                {
                    state.Gaps.Add(new Gap(start, start, end, entriesToEnd - state.Visited));
                    Count -= entriesToEnd - state.Visited;
                    state.Save(end, entriesToEnd, before - Count);
                    continue;
                }
            }
            bool hasAdded = _added is not null && start == (_isInLastBlock ? _lastBlock : _blocks.Length);
            int count = block.Count + (hasAdded ? 1 : 0);
            bool isOverLimit = trim.RemovedMax > 0 && before - Count + count > trim.RemovedMax;
            if (isOverLimit || block.FirstId > references.LastDeletableId)
                return;
            bool continues = !hasAdded
                && (trim.CountMax is { } max ? Count - count >= max : LastOf(block) < trim.MinId);
            long unreferenced = references.RemovedCount;
            TrimEntriesOf(block, trim, references);
            if (hasAdded && IsExcess(LastId, trim) && references.PrepareDeletion(LastId))
            {
                _added = null;
                Count--;
            }
            if (!continues)
                return;
            state.Save(block.End, state.Visited + block.Count, before - Count);
            unreferenced = references.RemovedCount - unreferenced;
            progress.Advance((block.Count * EntryCostBytes) + (unreferenced * StreamGroup.RemovalCostBytes));
        }
    }

    private void TrimEntriesOf(scoped in StreamBlock block, in StreamTrim trim, GroupReferences references)
    {
        var entries = new StreamEntries(block, StreamId.Zero, StreamId.Max);
        while (entries.MoveNext() && IsExcess(entries.Id, trim))
        {
            if (!references.PrepareDeletion(entries.Id))
                continue;
            if (_gaps is [.., Gap last] && last.End == entries.Start)
                _gaps[^1] = last with { End = entries.End, Entries = last.Entries + 1 };
            else
                _gaps!.Add(new Gap(block.Start, entries.Start, entries.End, 1));
            Count--;
        }
        if (block.Start < _lastBlock && _gaps is [.., Gap all] && all.Block == block.Start
            && all.Entries == block.Count)
            _gaps[^1] = new Gap(block.Start, block.Start, block.End, block.Count);
    }

    private readonly bool IsExcess(StreamId id, in StreamTrim trim) =>
        trim.CountMax is { } countMax ? Count > countMax : id < trim.MinId;

    private void TrimWithin(in StreamBlock block, in StreamTrim trim)
    {
        var entries = new StreamEntries(block, StreamId.Zero, StreamId.Max);
        long end = block.EntriesStart;
        int removed = 0;
        while (entries.MoveNext() && IsExcess(entries.Id, trim))
        {
            end = entries.End;
            removed++;
            Count--;
        }
        if (removed > 0)
            _gaps = [new Gap(block.Start, block.EntriesStart, end, removed)];
    }

    /// <returns>The new offset of the last block.</returns>
    private readonly long PatchBlocks(ref PatchWriter patch, ByteWriter scratch)
    {
        ReadOnlySpan<Gap> gaps = CollectionsMarshal.AsSpan(_gaps);
        bool grows = _added is not null && _isInLastBlock;
        long at = _firstKeptBlock, last = 0;
        if (_firstKeptBlock > 0)
            patch.Splice(0, _firstKeptBlock);
        while (!gaps.IsEmpty || (grows && at <= _lastBlock))
        {
            StreamBlock block = _blocks.At(gaps.IsEmpty ? _lastBlock : gaps[0].Block);
            int within = 0;
            long gained = patch.NetBytesAdded;
            while (within < gaps.Length && gaps[within].Block == block.Start)
                within++;
            bool isWhole = gaps is [{ IsWholeBlocks: true }, ..];
            if (isWhole)
                patch.Splice(block.Start, gaps[0].End - block.Start);
            NewStreamFields? added = grows && block.Start == _lastBlock ? _added : null;
            if (!isWhole && TryPatchBlock(ref patch, block, gaps[..within], added, scratch))
                last = block.Start + gained;
            else if (at < block.Start)
                last = _blocks.PreviousBlock(block.Start) + gained;
            at = isWhole ? gaps[0].End : block.End;
            gaps = gaps[within..];
        }
        if (_added is null || grows)
            return at < _blocks.Length ? _lastBlock + patch.NetBytesAdded : last;
        last = _blocks.Length + patch.NetBytesAdded;
        PackNewBlock(patch.Splice(_blocks.Length, 0), _added);
        return last;
    }

    /// <summary>Writes the splices for one block. Returns false if the block becomes empty and is removed.</summary>
    private readonly bool TryPatchBlock(ref PatchWriter patch, in StreamBlock block, ReadOnlySpan<Gap> gaps, NewStreamFields? added, ByteWriter entry)
    {
        int removed = 0, restBytes = (int)(block.End - block.CountsEnd);
        foreach (Gap gap in gaps)
            (removed, restBytes) = (removed + gap.Entries, restBytes - (int)(gap.End - gap.Start));
        int count = block.Count - removed + (added is null ? 0 : 1);
        ByteWriter to = patch.Splice(block.Start, (count == 0 ? block.End : block.CountsEnd) - block.Start);
        if (count == 0)
            return false;
        entry.Clear();
        if (added is not null)
            PackEntry(entry, block.FirstId, added, added.Names.SequenceEqual(block.Names));
        int start = to.ReserveUInt32();
        to.WriteNumber((ulong)count);
        to.WriteNumber((ulong)(block.DeletedCount + removed));
        to.PatchUInt32(start, to.Length - start - sizeof(uint) + restBytes + entry.Length);
        foreach (Gap gap in gaps)
            patch.Splice(gap.Start, gap.End - gap.Start);
        if (added is not null)
            patch.Splice(block.End, 0).Write(entry.Written);
        return true;
    }

    private readonly void PackNewBlock(ByteWriter to, NewStreamFields added)
    {
        int start = to.ReserveUInt32();
        // The block has one live entry and no deleted ones.
        to.WriteNumber(1);
        to.WriteNumber(0);
        to.WriteStreamId(LastId);
        to.WriteLengthPrefixed(added.Names);
        PackEntry(to, LastId, added, sharesNames: true);
        to.PatchLength(start);
    }

    private readonly void PackEntry(ByteWriter to, StreamId first, NewStreamFields added, bool sharesNames)
    {
        to.WriteNumber(LastId.Ms - first.Ms);
        to.WriteNumber(LastId.Sequence);
        to.WriteLengthPrefixed(sharesNames ? default : added.Names);
        to.WriteLengthPrefixed(added.Values);
    }

    /// <returns>The net number of groups that the changes add.</returns>
    private readonly int PatchPendingBlocks(ref PatchWriter patch, List<(byte[] Name, StreamGroup? Group)> changed)
    {
        var groups = new StreamGroups(_groups, _blocks);
        int added = 0;
        foreach ((byte[] name, StreamGroup? group) in changed)
        {
            bool exists = groups.MoveTo(name);
            long length = exists ? groups.PendingLength : 0;
            long start = groups.PendingStart + groups.PendingLength - length;
            Check.That(group is null || group.Indexed.Blocks.StoredLength == length);
            if (group is not null)
                group.WriteBlocks(ref patch, start);
            else if (length > 0)
                patch.Splice(start, length);
            added += (group is null ? 0 : 1) - (exists ? 1 : 0);
        }
        return added;
    }

    private readonly void PackGroups(ByteWriter to, List<(byte[] Name, StreamGroup? Group)> changed, int added)
    {
        var groups = new StreamGroups(_groups);
        int copied = groups.End;
        to.WriteNumber((ulong)(groups.Count + added));
        foreach ((byte[] name, StreamGroup? group) in changed)
        {
            to.Write(_groups[copied..(groups.MoveTo(name) ? groups.Start : groups.End)]);
            group?.Pack(to, name);
            copied = groups.End;
        }
        to.Write(_groups[copied..^groups.ProducerSection().Length]);
    }
}
