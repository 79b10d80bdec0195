using System.Runtime.InteropServices;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Steps;

namespace Torc.Core.Rows.Streams;

/// <summary>
/// One command's view of a sorted list of <see cref="PendingRecord"/>s, which is a range of a stream's blocks. It
/// decodes only the blocks that the command visits, and writes the changed ones as splices. Reading a block may throw a
/// page fault, which is harmless because the stream itself never changes here.
/// </summary>
internal sealed class PendingBlocks
{
    private const int RecordsMax = 128, SparseRecords = RecordsMax / 4, MergedRecordsMax = RecordsMax * 3 / 4;

    /// <summary>How many unchanged runs may always stay decoded, and how many runs are kept for reuse.</summary>
    private const int KeptRunsMax = 16;

    /// <summary>The typical packed size of a record.</summary>
    private const int RecordBytes = 6;

    /// <summary>Encoding a record takes about as long as searching this many bytes.</summary>
    private const int RecordCostBytes = 32;

    private readonly List<Run> _runs = []; // in key order
    private readonly Stack<Run> _spare = new();
    private BlockContent? _content;
    private long _start, _end;
    private int _sweepAtRuns = KeptRunsMax;
    private int _encodedRuns;

    /// <summary>The length of the stored blocks, without this command's changes.</summary>
    public long StoredLength => _end - _start;

    public void Open(BlockContent content, long start, long length)
    {
        _content = content;
        _start = start;
        _end = start + length;
    }

    public void Close()
    {
        DropRuns();
        _content = null;
        _start = 0;
        _end = 0;
    }

    /// <summary>Returns the first record whose key is at least the given one.</summary>
    public PendingRecord? FindFrom(PendingKey key)
    {
        while (key != PendingKey.Max)
        {
            Run run = RunOf(key, out _);
            int index = run.LowerBound(key);
            if (index < run.Records.Count)
                return run.Records[index];
            key = run.Next;
        }
        return null;
    }

    /// <summary>Returns the last record whose key is below the given one.</summary>
    public PendingRecord? FindBefore(PendingKey key)
    {
        while (key != default)
        {
            Run run = RunOf(key.Previous, out _);
            int index = run.LowerBound(key);
            if (index > 0)
                return run.Records[index - 1];
            key = run.Low;
        }
        return null;
    }

    public PendingRecord? Find(PendingKey key)
    {
        Run run = RunOf(key, out _);
        return run.TryFind(key, out int index) ? run.Records[index] : null;
    }

    /// <summary>Adds a record, and returns the one that it replaces.</summary>
    public PendingRecord? Put(in PendingRecord record)
    {
        Run run = RunOf(record.Key, out int position);
        run.IsChanged = true;
        if (run.TryFind(record.Key, out int index))
        {
            PendingRecord replaced = run.Records[index];
            run.Records[index] = record;
            return replaced;
        }
        run.Records.Insert(index, record);
        // Most records are appended to their section, so a split at the new record leaves full blocks behind.
        if (run.Records.Count > RecordsMax)
            Split(position, Math.Max(index, run.Records.Count / 2));
        return null;
    }

    /// <summary>Removes a record and returns it. It removes nothing if it throws a page fault.</summary>
    public PendingRecord? Remove(PendingKey key)
    {
        Run run = RunOf(key, out _);
        if (!run.TryFind(key, out int index))
            return null;
        run.IsChanged = true;
        int position = 0;
        Run? previous = run.Records.Count - 1 <= SparseRecords && run.Low != default
            ? RunOf(run.Low.Previous, out position)
            : null;
        PendingRecord removed = run.Records[index];
        run.Records.RemoveAt(index);
        if (previous is not null)
            MergeInto(previous, position, run);
        return removed;
    }

    /// <summary>Removes all records without reading them.</summary>
    public void Clear()
    {
        DropRuns();
        _runs.Add(NewRun(_start, _end, low: default, PendingKey.Max));
        _runs[0].IsChanged = true;
    }

    /// <summary>Writes the splices for the changed blocks, and returns the new length of all blocks.</summary>
    /// <param name="patch">The stream's patch.</param>
    /// <param name="offset">The offset of the first block in the stream.</param>
    public long WritePatch(ref PatchWriter patch, long offset)
    {
        long before = patch.NetBytesAdded;
        foreach (Run run in _runs)
        {
            if (run.IsChanged)
                WriteRun(ref patch, run, offset + run.Start - _start);
        }
        return StoredLength + patch.NetBytesAdded - before;
    }

    /// <summary>
    /// Does the expensive part of <see cref="WritePatch"/> in steps. The records must not change afterward.
    /// </summary>
    public void Encode(CommandProgress progress)
    {
        for (; _encodedRuns < _runs.Count; _encodedRuns++)
        {
            Run run = _runs[_encodedRuns];
            if (!run.IsChanged || run.Splices is not null)
                continue;
            using var splices = new ByteWriter();
            var patch = new PatchWriter(splices);
            WriteRun(ref patch, run, offset: 0);
            run.Splices = patch.Header().Written.ToArray();
            progress.Advance(run.Records.Count * RecordCostBytes);
        }
    }

    /// <summary>Replaces only the bytes of a block that differ, so one changed record makes a small edit.</summary>
    private static void WriteDifference(
        ref PatchWriter patch, long offset, scoped ReadOnlySpan<byte> before, scoped ReadOnlySpan<byte> after)
    {
        const int LengthBytes = sizeof(uint);
        if (before.Length != after.Length)
            patch.Splice(offset, LengthBytes).Write(after[..LengthBytes]);
        int start = LengthBytes + before[LengthBytes..].CommonPrefixLength(after[LengthBytes..]), suffix = 0;
        while (start + suffix < Math.Min(before.Length, after.Length) && before[^(suffix + 1)] == after[^(suffix + 1)])
            suffix++;
        if (start + suffix < Math.Max(before.Length, after.Length))
            patch.Splice(offset + start, before.Length - start - suffix).Write(after[start..^suffix]);
    }

    private void WriteRun(ref PatchWriter patch, Run run, long offset)
    {
        if (run.Splices is not null)
        {
            for (var splice = new ValuePatch(run.Splices); splice.MoveNext();)
                patch.Splice(offset + splice.Offset, splice.Removed).Write(splice.Added);
            return;
        }
        long stored = run.End - run.Start;
        if (run.Records.Count > 0 && stored == 0)
        {
            PendingRecord.WriteBlock(patch.Splice(offset, 0), CollectionsMarshal.AsSpan(run.Records));
            return;
        }
        int kept = 0;
        if (run.Records.Count > 0)
        {
            using var block = new ByteWriter();
            PendingRecord.WriteBlock(block, CollectionsMarshal.AsSpan(run.Records));
            ReadOnlySpan<byte> first = BlockAt(run.Start).Bytes;
            WriteDifference(ref patch, offset, first, block.Written);
            kept = first.Length;
        }
        if (stored > kept)
            patch.Splice(offset + kept, stored - kept);
    }

    private void Split(int position, int index)
    {
        Run left = _runs[position], right = NewRun(left.End, left.End, left.Records[index].Key, left.Next);
        right.Records.AddRange(CollectionsMarshal.AsSpan(left.Records)[index..]);
        right.IsChanged = true;
        left.Records.RemoveRange(index, right.Records.Count);
        left.Next = right.Low;
        _runs.Insert(position + 1, right);
    }

    /// <summary>Keeps the entries that stay pending after their neighbors have left from each taking a block.</summary>
    private void MergeInto(Run previous, int position, Run run)
    {
        if (run.Records.Count > 0 && previous.Records.Count + run.Records.Count > MergedRecordsMax)
            return;
        previous.Records.AddRange(run.Records);
        previous.End = run.End;
        previous.Next = run.Next;
        previous.IsChanged = true;
        _runs.RemoveAt(position + 1);
        Recycle(run);
    }

    private Run RunOf(PendingKey key, out int position)
    {
        position = RunsUpTo(key) - 1;
        if (position >= 0 && key < _runs[position].Next)
            return _runs[position];
        if (_runs.Count >= _sweepAtRuns)
            DropUnchangedRuns();
        Run run = _content is null ? NewRun(0, 0, low: default, PendingKey.Max) : Load(key);
        position = RunsUpTo(key);
        _runs.Insert(position, run);
        return run;
    }

    /// <summary>Counts the runs that begin at or before a key.</summary>
    private int RunsUpTo(PendingKey key)
    {
        int low = 0;
        for (int high = _runs.Count; low < high;)
        {
            int middle = (low + high) >>> 1;
            if (_runs[middle].Low <= key)
                low = middle + 1;
            else
                high = middle;
        }
        return low;
    }

    private Run Load(PendingKey key)
    {
        StreamBlock block = BlockAt(FindBlock(key));
        PendingKey low = block.Start == _start ? default : PendingRecord.FirstKeyOf(block);
        PendingKey next = block.End >= _end ? PendingKey.Max : FirstKeyAt(block.End);
        if (key < low || key >= next)
            throw PackedParts.Malformed();
        Run run = NewRun(block.Start, block.End, low, next);
        PendingRecord.ReadBlock(block, run.Records);
        return run;
    }

    /// <summary>Returns the last block whose first key is at most the given key, or else the first block.</summary>
    private long FindBlock(PendingKey key)
    {
        long high = _content!.Find(key.Prefix, _start, _end);
        if (high == _start || FirstKeyAt(high) <= key)
            return high;
        // The search ignores sequence numbers, so the blocks that begin with the same prefix remain to be bisected.
        long found = key.Prefix == StreamId.Zero ? _start : _content.Find(key.Prefix.Previous, _start, high);
        for (long low = found; low < high;)
        {
            (long start, long end) = _content.BlockAround((low + high) / 2);
            if (start == found || FirstKeyAt(start) <= key)
                (found, low) = (start, end);
            else
                high = start;
        }
        return found;
    }

    private StreamBlock BlockAt(long start) => new(_content!.BytesFrom(start), start);

    private PendingKey FirstKeyAt(long start) => PendingRecord.FirstKeyOf(BlockAt(start));

    /// <summary>Bounds the memory of a command that scans, and checks that of a command that changes much.</summary>
    private void DropUnchangedRuns()
    {
        int kept = 0;
        long records = 0;
        for (int position = 0; position < _runs.Count; position++)
        {
            Run run = _runs[position];
            if (!run.IsChanged)
            {
                Recycle(run);
                continue;
            }
            _runs[kept++] = run;
            records += run.Records.Count;
        }
        _runs.RemoveRange(kept, _runs.Count - kept);
        _sweepAtRuns = kept + (kept / 4) + KeptRunsMax;
        _content?.CheckCollectedMemory(records * RecordBytes);
    }

    private void DropRuns()
    {
        foreach (Run run in _runs)
            Recycle(run);
        _runs.Clear();
        _runs.Capacity = Math.Min(_runs.Capacity, 2 * KeptRunsMax);
        _sweepAtRuns = KeptRunsMax;
        _encodedRuns = 0;
    }

    private Run NewRun(long start, long end, PendingKey low, PendingKey next)
    {
        Run run = _spare.TryPop(out Run? spare) ? spare : new Run();
        run.Start = start;
        run.End = end;
        run.Low = low;
        run.Next = next;
        run.IsChanged = false;
        run.Splices = null;
        run.Records.Clear();
        return run;
    }

    private void Recycle(Run run)
    {
        if (_spare.Count < KeptRunsMax)
            _spare.Push(run);
    }

    /// <summary>
    /// The records from <see cref="Low"/> up to, but excluding, <see cref="Next"/>. They become one block, which
    /// replaces the stored blocks from <see cref="Start"/> to <see cref="End"/>: none after a split, and several after
    /// a merge.
    /// </summary>
    private sealed class Run
    {
        public List<PendingRecord> Records { get; } = new(RecordsMax + 1);

        public long Start { get; set; }

        public long End { get; set; }

        public PendingKey Low { get; set; }

        public PendingKey Next { get; set; }

        public bool IsChanged { get; set; }

        /// <summary>The run's changes as a patch whose offsets start at the run, once they are encoded.</summary>
        public byte[]? Splices { get; set; }

        public bool TryFind(PendingKey key, out int index)
        {
            index = LowerBound(key);
            return index < Records.Count && Records[index].Key == key;
        }

        public int LowerBound(PendingKey key)
        {
            ReadOnlySpan<PendingRecord> records = CollectionsMarshal.AsSpan(Records);
            int low = 0;
            for (int high = records.Length; low < high;)
            {
                int middle = (low + high) >>> 1;
                if (records[middle].Key < key)
                    low = middle + 1;
                else
                    high = middle;
            }
            return low;
        }
    }
}
