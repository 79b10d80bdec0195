// A series is stored as a list: its sample blocks in time order, followed by its head (the metadata). A long series is
// therefore split into pages like any list, and a write touches only the affected blocks. The head comes last, next to
// the block that appends modify, so that the bytes that an append changes are contiguous.
//
// A rank is a block's index. Invariant: each rank covers the times from its block's first sample up to the next block's
// first sample. The first rank also covers all earlier times, and the last rank all later times. A write modifies
// decoded copies of the blocks, and preserves these bounds. A series without samples has one rank and no block.

using System.Runtime.InteropServices;
using Torc.Core.Rows;

namespace Torc.Commands.TimeSeries.Samples;

/// <summary>
/// The samples of one series while a command reads or changes them. The caller must call <see cref="Dispose"/>.
/// </summary>
internal readonly ref struct SeriesRow
{
    /// <summary>
    /// Counting the samples of a paged series stops after about this many bytes, so that it does not block the shard.
    /// </summary>
    private const int CountedBytesMax = 256 << 10;

    /// <summary>
    /// One write drops at most this many expired blocks of a paged series. Later writes drop the rest.
    /// </summary>
    private const int DroppedBlocksMax = 1_024;

    /// <summary>The head of a series with at least this many blocks has the number of its samples.</summary>
    private const int CountedBlocksMin = 16;

    /// <summary>A paged series whose head lacks the count gets one only if it has at most this many blocks.</summary>
    private const int RecountedBlocksMax = 8_192;

    /// <summary>The approximate memory that the removal of a block takes, without the copy of the block.</summary>
    private const int RemovedBlockBytes = 128;

    private readonly ElementReader _elements;
    private readonly ReadOnlySpan<byte> _lastBlock;
    private readonly DecodedBlocks _decoded;

    /// <param name="elements">A reader at the start of the stored series, or an empty reader for a new series.</param>
    /// <param name="newHead">The encoded head of a new series.</param>
    public SeriesRow(ElementReader elements, ReadOnlySpan<byte> newHead = default)
    {
        (BlockCount, _decoded) = (Math.Max(elements.Remaining - 1, 0), FreeList<DecodedBlocks>.Rent());
        _elements = elements;
        elements.Skip(Math.Max(BlockCount - 1, 0));
        if (BlockCount > 0 && elements.MoveNext())
            _lastBlock = elements.Name;
        Head = new SeriesHead(elements.MoveNext() ? elements.Name : newHead);
    }

    /// <summary>The number of stored blocks, ignoring unsaved changes.</summary>
    public int BlockCount { get; }

    public SeriesHead Head { get; }

    public Sample? Newest => Nearest(long.MaxValue, isBackwards: true);

    /// <summary>The time before which samples have expired, even if they are still stored.</summary>
    public long RetentionCutoff => Head.Settings.RetentionMs == 0 ? 0 : Math.Max((Newest?.Time ?? 0) - Head.Settings.RetentionMs, 0);

    internal int RankCount => Math.Max(BlockCount, 1);

    /// <summary>Returns the head of a stored series, without decoding its samples.</summary>
    public static SeriesHead HeadOf(ElementReader elements)
    {
        elements.Skip(elements.Remaining - 1);
        elements.MoveNext();
        return new SeriesHead(elements.Name);
    }

    /// <summary>Returns whether untrusted bytes are a valid stored series.</summary>
    public static bool IsValid(ReadOnlyMemory<byte> packed)
    {
        if (!PackedCheck.IsValid(RowKind.Series, packed))
            return false;
        var elements = new ElementReader(RowKind.Series, packed.Span, 0);
        List<Sample> samples = [];
        long closedSamples = 0;
        for (long last = -1; elements.MoveNext() && elements.Remaining > 0; last = samples[^1].Time)
        {
            closedSamples += samples.Count;
            samples.Clear();
            if (!new SampleBlock(elements.Name).TryRead(samples) || samples[0].Time <= last)
                return false;
        }
        return IsValidHead(new SeriesHead(elements.Name), closedSamples);
    }

    /// <summary>Returns whether an untrusted head is valid for a series with that many closed samples.</summary>
    public static bool IsValidHead(SeriesHead head, long closedSamples)
    {
        var labels = new Labels(head.Labels);
        bool hasValues = true;
        while (labels.MoveNext())
            hasValues &= !labels.Value.IsEmpty;
        return head.IsWellFormed && hasValues && labels.IsAtEnd && head.Labels.Length <= Labels.BytesMax
            && (head.ClosedSamples == 0 || head.ClosedSamples == closedSamples)
            && Enum.IsDefined(head.Settings.Policy) && head.Settings.ChunkBytes >= 0
            && (head.Links.IsEmpty || SeriesLinks.Decode(head.Links) is not null);
    }

    /// <summary>
    /// Iterates over the samples in an inclusive time range. Only one cursor may be in use at a time.
    /// </summary>
    public SampleCursor Walk(long from, long to, bool isBackwards = false) => new(this, from, to, isBackwards);

    /// <summary>Returns the sample at a time, or else the nearest sample in the given direction.</summary>
    public Sample? Nearest(long time, bool isBackwards)
    {
        SampleCursor cursor = isBackwards ? Walk(0, time, isBackwards: true) : Walk(time, long.MaxValue);
        return cursor.MoveNext() ? cursor.Current : null;
    }

    public Sample? Before(long time) => Nearest(time - 1, isBackwards: true);

    public Sample? After(long time) => time == long.MaxValue ? null : Nearest(time + 1, isBackwards: false);

    /// <summary>The first sample in a range whose value is not NaN, or the last one if searching backwards.</summary>
    public Sample? FindNonNaN(long from, long to, bool isBackwards = false)
    {
        if (from > to)
            return null;
        for (SampleCursor cursor = Walk(from, to, isBackwards); cursor.MoveNext();)
        {
            if (!double.IsNaN(cursor.Current.Value))
                return cursor.Current;
        }
        return null;
    }

    public Sample? NonNaNBefore(long time) => FindNonNaN(0, time - 1, isBackwards: true);

    public Sample? NonNaNAfter(long time) => time == long.MaxValue ? null : FindNonNaN(time + 1, long.MaxValue);

    /// <summary>Counts the samples at or after a time. Only the first block is decoded.</summary>
    /// <param name="time">The time of the first sample to count.</param>
    /// <param name="resumeFrom">If the count of a paged series has stopped early, the time from which to continue.</param>
    public long CountFrom(long time, out long? resumeFrom)
    {
        resumeFrom = null;
        int first = RankOf(time);
        int earlier = Sample.LowerBound(SamplesOf(first), time);
        if (Head.ClosedSamples > 0 && first <= Math.Min(DroppedBlocksMax, BlockCount / 2))
            return Head.ClosedSamples + new SampleBlock(_lastBlock).Count - CountBefore(first) - earlier;
        long count = SamplesOf(first).Count - earlier;
        ElementReader blocks = _elements;
        blocks.Skip(first + 1);
        for (long bytes = 0; blocks.Remaining > 1 && blocks.MoveNext(); bytes += blocks.Name.Length)
        {
            if (blocks.IsPaged && bytes > CountedBytesMax)
            {
                resumeFrom = new SampleBlock(blocks.Name).FirstTime;
                break;
            }
            count += new SampleBlock(blocks.Name).Count;
        }
        return count;
    }

    /// <summary>Adds a sample, replacing any sample with the same timestamp.</summary>
    public void Put(Sample sample)
    {
        List<Sample> samples = MutableSamplesOf(RankOf(sample.Time));
        int index = Sample.LowerBound(samples, sample.Time);
        if (index < samples.Count && samples[index].Time == sample.Time)
            samples[index] = sample;
        else
            samples.Insert(index, sample);
    }

    /// <summary>
    /// Removes the samples in an inclusive time range, and returns their number. Only the first and last blocks are
    /// decoded.
    /// </summary>
    public long Remove(long from, long to)
    {
        long removed = 0;
        for (int first = RankOf(from), last = RankOf(to), rank = first; rank <= last; rank++)
        {
            if (rank > first && rank < last && !_decoded.Changed.ContainsKey(rank))
            {
                _elements.CheckMemory((long)_decoded.Changed.Count * RemovedBlockBytes);
                removed += BlockAt(rank).Count;
                _decoded.MarkEmpty(rank);
                continue;
            }
            List<Sample> samples = MutableSamplesOf(rank);
            int start = Sample.LowerBound(samples, from), end = to == long.MaxValue ? samples.Count : Sample.LowerBound(samples, to + 1);
            samples.RemoveRange(start, end - start);
            removed += end - start;
        }
        return removed;
    }

    /// <summary>Drops whole blocks before a time, but keeps at least one sample before it.</summary>
    public void DropBefore(long time)
    {
        if (time <= 0 || BlockCount < 2 || BlockAt(1).FirstTime >= time)
            return;
        int end = Math.Min(RankOf(time - 1), _elements.IsPaged ? DroppedBlocksMax : int.MaxValue);
        for (int rank = 0; rank < end; rank++)
            _decoded.MarkEmpty(rank);
    }

    /// <summary>The value of <see cref="SeriesHead.ClosedSamples"/> after <see cref="Store"/>.</summary>
    public uint CountClosedSamples()
    {
        if (BlockCount < CountedBlocksMin
            || (Head.ClosedSamples == 0 && _elements.IsPaged && BlockCount > RecountedBlocksMax))
            return 0;
        long count = (Head.ClosedSamples > 0 ? Head.ClosedSamples : CountBefore(BlockCount - 1))
            + new SampleBlock(_lastBlock).Count;
        for (int index = 0; index < _decoded.Changed.Count; index++)
        {
            count += _decoded.Changed.GetValueAtIndex(index).Count;
            count -= BlockAt(_decoded.Changed.GetKeyAtIndex(index)).Count;
        }
        for (int rank = BlockCount - 1, last = 0; rank >= 0 && last == 0; rank--)
        {
            last = _decoded.Changed.TryGetValue(rank, out List<Sample>? samples)
                ? ((samples.Count - 1) % BlockSizeFor(rank, samples.Count)) + 1
                : BlockAt(rank).Count;
            count -= last;
        }
        return count <= uint.MaxValue ? (uint)count : 0;
    }

    /// <summary>Writes the modified blocks back to the stored series.</summary>
    /// <param name="elements">The elements from which this row was opened, as an editable table.</param>
    /// <param name="head">The new encoded head, or empty to keep the current one.</param>
    public void Store(ref ElementTable elements, scoped ReadOnlySpan<byte> head)
    {
        if (elements.Count == 0)
            elements.Add(head);
        else if (!head.IsEmpty)
            elements.SetName(elements.SlotOfRank(BlockCount), head);
        // Iterate backward, so that insertions and removals do not shift the ranks that remain to be written.
        for (int next = _decoded.Changed.Count - 1; next >= 0; next--)
        {
            int rank = _decoded.Changed.GetKeyAtIndex(next);
            ReadOnlySpan<Sample> samples = CollectionsMarshal.AsSpan(_decoded.Changed.GetValueAtIndex(next));
            if (samples.IsEmpty && BlockCount > 0)
                elements.Remove(elements.SlotOfRank(rank));
            int size = BlockSizeFor(rank, samples.Length);
            for (int block = 0; block * size < samples.Length; block++)
            {
                _decoded.EncodeBuffer.Clear();
                SampleBlock.Write(samples[(block * size)..Math.Min((block + 1) * size, samples.Length)], _decoded.EncodeBuffer);
                if (block == 0 && BlockCount > 0)
                    elements.SetName(elements.SlotOfRank(rank), _decoded.EncodeBuffer.Written);
                else
                    // A partial table edits a large row, and takes the ranks from before the edit.
                    elements.Insert(elements.IsPartial ? Math.Min(rank + 1, BlockCount) : rank + block, _decoded.EncodeBuffer.Written);
            }
        }
    }

    public void Dispose()
    {
        _decoded.Clear();
        FreeList<DecodedBlocks>.Return(_decoded);
    }

    /// <summary>Returns the decoded samples of a rank. The list is valid until another rank is read.</summary>
    internal List<Sample> SamplesOf(int rank)
    {
        if (_decoded.Changed.TryGetValue(rank, out List<Sample>? changed))
            return changed;
        if (_decoded.LastReadRank != rank)
        {
            _decoded.LastRead.Clear();
            bool isBlock = BlockCount == 0 || BlockAt(rank).TryRead(_decoded.LastRead);
            Check.That(isBlock);
            _decoded.LastReadRank = rank;
        }
        return _decoded.LastRead;
    }

    internal int RankOf(long time)
    {
        if (BlockCount < 2 || time >= new SampleBlock(_lastBlock).FirstTime)
            return RankCount - 1;
        (int first, int count) = _elements.RanksAround(time);
        int low = Math.Min(first, BlockCount - 2), high = Math.Min(first + count - 1, BlockCount - 2);
        while (low < high)
        {
            int middle = (low + high + 1) >>> 1;
            (low, high) = BlockAt(middle).FirstTime <= time ? (middle, high) : (low, middle - 1);
        }
        return low;
    }

    /// <summary>The size of the blocks into which the changed samples of a rank are split.</summary>
    private int BlockSizeFor(int rank, int samples) =>
        rank < RankCount - 1 && samples <= SampleBlock.SamplesMax ? SampleBlock.SamplesMax : SampleBlock.SamplesTarget;

    /// <summary>Counts the stored samples in the blocks before a rank.</summary>
    private long CountBefore(int rank)
    {
        long count = 0;
        for (ElementReader blocks = _elements; rank > 0 && blocks.MoveNext(); rank--)
            count += new SampleBlock(blocks.Name).Count;
        return count;
    }

    private List<Sample> MutableSamplesOf(int rank) => _decoded.Changed.TryGetValue(rank, out List<Sample>? changed) ? changed : _decoded.BeginEdit(rank, SamplesOf(rank));

    private SampleBlock BlockAt(int rank)
    {
        if (rank == BlockCount - 1)
            return new SampleBlock(_lastBlock);
        ElementReader blocks = _elements;
        blocks.Skip(rank);
        blocks.MoveNext();
        return new SampleBlock(blocks.Name);
    }
}
