using System.Runtime.InteropServices;

namespace Torc.Core.Rows.Large;

/// <summary>
/// Combines successive replacements into the sorted byte ranges (runs) in which a <see cref="LargeDraft"/> differs from
/// its row. The runs are divided into groups, so that a replacement neither visits nor moves all of them.
/// </summary>
internal sealed class ChangedRanges
{
    private const int GroupRunsMax = 128;

    private readonly List<Group> _groups = [];

    /// <summary>Merges one replacement into the runs.</summary>
    /// <param name="offset">The offset in the row with all earlier replacements applied.</param>
    /// <param name="removed">The number of bytes to remove.</param>
    /// <param name="added">The bytes to insert.</param>
    /// <param name="cursor">The default value, or the cursor of the previous replacement if that was not later.</param>
    public void Replace(long offset, long removed, ReadOnlySpan<byte> added, ref Cursor cursor)
    {
        if (_groups.Count == 0)
            _groups.Add(new Group());
        (int index, long gained) = cursor;
        for (; index < _groups.Count - 1 && _groups[index].End + gained < offset; index++)
            gained += _groups[index].Gained;
        cursor = new Cursor(index, gained);
        Group group = _groups[index];
        int end = index + 1;
        for (; end < _groups.Count && _groups[end].Runs[0].Offset + gained + group.Gained < offset + removed; end++)
        {
            group.Runs.AddRange(_groups[end].Runs);
            group.Gained += _groups[end].Gained;
        }
        _groups.RemoveRange(index + 1, end - index - 1);
        Merge(group.Runs, offset - gained, removed, added);
        group.Gained += added.Length - removed;
        if (group.Runs.Count > GroupRunsMax)
            _groups.Insert(index + 1, group.Split());
    }

    public void WriteSplices(ref PatchWriter patch)
    {
        foreach (Group group in _groups)
        {
            foreach (Run run in group.Runs)
                patch.Splice(run.Offset, run.Removed).Write(CollectionsMarshal.AsSpan(run.Added));
        }
    }

    /// <summary>Tells the commands that are paused on a row that all runs have been undone.</summary>
    public void AddUndoToTrail(LargeRow row)
    {
        foreach (Group group in _groups)
        {
            foreach (Run run in group.Runs)
                row.AddToTrail(run.Offset, run.AddedCount, run.Removed);
        }
    }

    public void Clear() => _groups.Clear();

    /// <summary>The offset includes only the changes of the given runs.</summary>
    private static void Merge(List<Run> runs, long offset, long removed, ReadOnlySpan<byte> added)
    {
        int next = Skip(CollectionsMarshal.AsSpan(runs), ref offset);
        if (added.IsEmpty && next < runs.Count && runs[next].Offset == offset + removed)
        {
            // The removed bytes end where a run starts, as in a series of pops from the tail.
            ref Run following = ref CollectionsMarshal.AsSpan(runs)[next];
            following.Offset -= removed;
            following.Removed += removed;
            return;
        }
        if (next == runs.Count || runs[next].Offset > offset)
            runs.Insert(next, new Run(offset));
        ref Run run = ref CollectionsMarshal.AsSpan(runs)[next];
        int at = (int)(offset - run.Offset), end = next + 1;
        for (; ; end++)
        {
            int fromAdded = (int)Math.Min(removed, run.Added.Count - at);
            long untilNext = end < runs.Count ? runs[end].Offset - run.Offset - run.Removed : long.MaxValue;
            long fromRow = Math.Min(removed - fromAdded, untilNext);
            run.Added.RemoveRange(at, fromAdded);
            run.Removed += fromRow;
            removed -= fromAdded + fromRow;
            if (removed == 0)
                break;
            run.Removed += runs[end].Removed;
            run.Added.AddRange(runs[end].Added);
        }
        run.Added.InsertRange(at, added);
        run.AddedCount = run.Added.Count;
        runs.RemoveRange(next + 1, end - next - 1);
    }

    /// <summary>Counts the runs that end before an offset, and subtracts the bytes that they add from it.</summary>
    private static int Skip(ReadOnlySpan<Run> runs, ref long offset)
    {
        int index = 0;
        long rest = offset;
        for (; index < runs.Length && runs[index].Offset + runs[index].AddedCount < rest; index++)
            rest -= runs[index].AddedCount - runs[index].Removed;
        offset = rest;
        return index;
    }

    /// <summary>The group at which a search resumes, and the net number of bytes that the earlier groups add.</summary>
    public readonly record struct Cursor(int Index, long Gained);

    /// <summary>A struct that caches the added length, because every replacement scans a group's runs.</summary>
    private struct Run(long offset)
    {
        public long Offset = offset; // in the original row
        public readonly List<byte> Added = [];
        public long Removed;
        public int AddedCount;
    }

    private sealed class Group
    {
        public List<Run> Runs { get; } = [];

        /// <summary>The net number of bytes that the runs add.</summary>
        public long Gained { get; set; }

        /// <summary>The offset at which the last run ends, with only this group's runs applied.</summary>
        public long End => Runs[^1].Offset + Runs[^1].Removed + Gained;

        /// <summary>Moves the second half of the runs to a new group.</summary>
        public Group Split()
        {
            var second = new Group();
            int half = Runs.Count / 2;
            second.Runs.AddRange(CollectionsMarshal.AsSpan(Runs)[half..]);
            second.Gained = second.Runs.Sum(static run => run.AddedCount - run.Removed);
            Runs.RemoveRange(half, Runs.Count - half);
            Gained -= second.Gained;
            return second;
        }
    }
}
