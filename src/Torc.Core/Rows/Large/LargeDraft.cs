using System.Runtime.InteropServices;
using Torc.Core.Rows.Trees;

namespace Torc.Core.Rows.Large;

/// <summary>
/// A transaction's uncommitted changes to a large row. Each change is applied to the row itself on the next read, and
/// <see cref="End"/> rolls them all back. No other code may read the row until then.
/// </summary>
public sealed class LargeDraft(LargeRow row)
{
    /// <summary>A byte range in which the draft differs from the original row.</summary>
    /// <remarks>This is a struct that caches the added length, because every change scans the list of runs.</remarks>
    private struct Run(long offset)
    {
        public long Offset = offset;
        public readonly List<byte> Added = [];
        public long Removed;
        public int AddedCount;
    }

    private readonly List<Run> _runs = [];
    private readonly Stack<(long Offset, long Added, Range Removed)> _undoLog = [];
    private readonly List<byte> _removed = []; // the bytes that the ranges of _undoLog refer to
    private readonly List<(long Offset, long Removed, Range Added)> _pending = []; // the latest edit, not yet applied
    private readonly List<byte> _added = []; // the bytes that the ranges of _pending refer to
    private readonly long _firstContentLength = row.ContentLength;
    private bool _hasPending;
    private Action? _undoPaged;
    private QueueRun? _queueRun; // list pushes or pops that come after the pending edit
    private byte[] _summary = row.Summary.ToArray();
    private byte[]? _firstSummary;
    private byte[] _spareSummary = []; // the previous summary, which the row uses until the next edit is applied

    /// <summary>
    /// The row's summary (the encoded row without its content) after all changes. Later changes reuse the array.
    /// </summary>
    public byte[] Summary
    {
        get
        {
            EndQueueRun();
            return _summary;
        }
    }

    public RowKind Kind => row.Kind;

    /// <summary>Whether the latest <see cref="View"/> has any changes.</summary>
    public bool HasEdits => _firstSummary is not null;

    /// <summary>The row's B+ trees if it is paged (loaded from disk on demand), or null.</summary>
    public PagedValue? Paged => row.Paged;

    /// <summary>
    /// Returns the row with all changes so far. If this throws a page fault because a tree node is not in memory, the
    /// only valid call afterward is <see cref="End"/>.
    /// </summary>
    public void View(Version version, out RowView view)
    {
        EndQueueRun();
        if (_hasPending)
            ApplyPending();
        row.View(version, out view);
    }

    /// <summary>
    /// Returns the batch that collects consecutive pops or pushes at one end of a list, or null if the row is not a
    /// live in-memory list. Any other use of the draft ends the batch.
    /// </summary>
    public QueueRun? QueueRunAt(Version version, long wallMs, bool atHead, bool pops)
    {
        if (row.Paged is not null)
            return null; // callers of the batch cannot handle a page fault
        if (_queueRun?.Accepts(atHead, pops) == true)
            return _queueRun;
        View(version, out RowView view);
        bool isList = Kind == RowKind.List && view.IsLive(wallMs);
        return _queueRun = isList ? new QueueRun(row, version, view.ExpiryMs, atHead, pops) : null;
    }

    /// <summary>Adds an edit, which must be based on the latest result of <see cref="View"/>.</summary>
    public void AddEdit(LargeEdit edit)
    {
        Check.That(!_hasPending && _queueRun is null && edit.Row == row);
        _hasPending = true;
        SetSummary(edit.Summary);
        int position = 0, next = 0;
        long gained = 0, shift = 0;
        while (edit.TryReadReplacement(ref position, out long offset, out long removed, out ReadOnlySpan<byte> added))
        {
            if (removed == 0 && added.IsEmpty)
                continue;
            _pending.Add((offset + shift, removed, _added.Count..(_added.Count + added.Length)));
            _added.AddRange(added);
            row.AddToTrail(offset + shift, removed, added.Length);
            MergeIntoRuns(offset + shift, removed, added, ref next, ref gained);
            shift += added.Length - removed;
        }
    }

    /// <summary>Writes all changes as one <see cref="ValuePatch"/>.</summary>
    public void WritePatch(ByteWriter to)
    {
        EndQueueRun();
        var patch = new PatchWriter(to);
        foreach (Run run in _runs)
            patch.Splice(run.Offset, run.Removed).Write(CollectionsMarshal.AsSpan(run.Added));
        patch.Header().Write(LargeRow.HeaderIn(_summary));
    }

    /// <summary>Writes the manifest of a chunked row that <see cref="HasEdits"/>, as it was before them.</summary>
    public void WriteOriginalManifest(ByteWriter to) =>
        row.Manifest!.WriteManifest(to, _firstSummary, _firstContentLength);

    /// <summary>Restores the row to its original state.</summary>
    public void End()
    {
        _undoPaged?.Invoke();
        _undoPaged = null;
        while (_undoLog.TryPop(out (long Offset, long Added, Range Removed) undo))
            row.Content.Replace(undo.Offset, undo.Added, CollectionsMarshal.AsSpan(_removed)[undo.Removed]);
        foreach (ref readonly Run run in CollectionsMarshal.AsSpan(_runs))
            row.AddToTrail(run.Offset, run.AddedCount, run.Removed);
        _runs.Clear();
        if (_firstSummary is not null)
            row.FinishEdit(_firstSummary);
    }

    private void EndQueueRun()
    {
        if (_queueRun is not { } run)
            return;
        _queueRun = null;
        if (run.ToEdit() is { } edit)
            AddEdit(edit);
    }

    /// <summary>Alternates between two arrays, and leaves the row's original summary alone.</summary>
    private void SetSummary(ReadOnlySpan<byte> summary)
    {
        byte[] next = _spareSummary.Length == summary.Length ? _spareSummary : new byte[summary.Length];
        summary.CopyTo(next);
        if (_firstSummary is null)
            _firstSummary = _summary;
        else
            _spareSummary = _summary;
        _summary = next;
    }

    private void ApplyPending()
    {
        if (row.Paged is { } paged)
            ApplyPendingTo(paged);
        else
            ApplyPendingInMemory();
        row.FinishEdit(_summary);
        _pending.Clear();
        _added.Clear();
        _hasPending = false;
    }

    private void ApplyPendingInMemory()
    {
        foreach ((long offset, long removed, Range range) in CollectionsMarshal.AsSpan(_pending))
        {
            ReadOnlySpan<byte> added = CollectionsMarshal.AsSpan(_added)[range];
            SaveForUndo(offset, (int)removed, added.Length);
            row.Content.Replace(offset, removed, added);
        }
    }

    private void ApplyPendingTo(PagedValue paged)
    {
        using var bytes = new ByteWriter();
        var patch = new PatchWriter(bytes);
        foreach ((long offset, long removed, Range range) in CollectionsMarshal.AsSpan(_pending))
            patch.Splice(offset - patch.NetBytesAdded, removed).Write(CollectionsMarshal.AsSpan(_added)[range]);
        patch.Header().Write(LargeRow.HeaderIn(_summary));
        _undoPaged ??= paged.BeginDraft();
        PatchPosition position = default;
        do
        {
            paged.LimitDraft();
        }
        while (!position.TryApply(paged, new ValuePatch(bytes.Written)));
    }

    private void SaveForUndo(long offset, int removed, int added)
    {
        // A change within the bytes that the previous one added is undone with it, as in a run of pushes.
        if (_undoLog.TryPeek(out (long Offset, long Added, Range Removed) last)
            && offset >= last.Offset && offset + removed <= last.Offset + last.Added)
        {
            _undoLog.Push(_undoLog.Pop() with { Added = last.Added + added - removed });
            return;
        }
        Range saved = _removed.Count..(_removed.Count + removed);
        CollectionsMarshal.SetCount(_removed, saved.End.Value);
        row.Content.CopyTo(offset, CollectionsMarshal.AsSpan(_removed)[saved]);
        _undoLog.Push((offset, added, saved));
    }

    /// <summary>Merges one replacement into the sorted list of runs.</summary>
    /// <param name="offset">The offset in the row with all earlier replacements applied.</param>
    /// <param name="removed">The number of bytes to remove.</param>
    /// <param name="added">The bytes to insert.</param>
    /// <param name="next">The index at which to resume the search. All earlier runs end before the offset.</param>
    /// <param name="gained">The net number of bytes that those earlier runs add.</param>
    private void MergeIntoRuns(long offset, long removed, ReadOnlySpan<byte> added, ref int next, ref long gained)
    {
        Skip(offset, ref next, ref gained);
        if (added.IsEmpty && next < _runs.Count && _runs[next].Offset + gained == offset + removed)
        {
            // The removed bytes end where a run starts, as in a series of pops from the tail.
            ref Run following = ref CollectionsMarshal.AsSpan(_runs)[next];
            following.Offset -= removed;
            following.Removed += removed;
            return;
        }
        if (next == _runs.Count || _runs[next].Offset + gained > offset)
            _runs.Insert(next, new Run(offset - gained));
        ref Run run = ref CollectionsMarshal.AsSpan(_runs)[next];
        int at = (int)(offset - gained - run.Offset);
        while (true)
        {
            int fromAdded = (int)Math.Min(removed, run.Added.Count - at);
            long untilNext = next + 1 < _runs.Count ? _runs[next + 1].Offset - run.Offset - run.Removed : long.MaxValue;
            long fromRow = Math.Min(removed - fromAdded, untilNext);
            run.Added.RemoveRange(at, fromAdded);
            run.Removed += fromRow;
            removed -= fromAdded + fromRow;
            if (removed == 0)
                break;
            run.Removed += _runs[next + 1].Removed;
            run.Added.AddRange(_runs[next + 1].Added);
            _runs.RemoveAt(next + 1);
        }
        run.Added.InsertRange(at, added);
        run.AddedCount = run.Added.Count;
    }

    /// <summary>Skips the runs that end before the offset.</summary>
    private void Skip(long offset, ref int next, ref long gained)
    {
        ReadOnlySpan<Run> runs = CollectionsMarshal.AsSpan(_runs);
        int index = next;
        long rest = offset - gained;
        for (; index < runs.Length && runs[index].Offset + runs[index].AddedCount < rest; index++)
            rest -= runs[index].AddedCount - runs[index].Removed;
        next = index;
        gained = offset - rest;
    }
}
