using System.Runtime.InteropServices;
using Torc.Core.Rows.Trees;

namespace Torc.Core.Rows.Large;

/// <summary>
/// A transaction's uncommitted changes to a large row. Each change is applied to the row itself on the next read, and
/// <see cref="End"/> rolls them all back. No other code may read the row until then.
/// </summary>
public sealed class LargeDraft(LargeRow row)
{
    private readonly ChangedRanges _changes = new();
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
        int position = 0;
        long shift = 0;
        ChangedRanges.Cursor cursor = default;
        while (edit.TryReadReplacement(ref position, out long offset, out long removed, out ReadOnlySpan<byte> added))
        {
            if (removed == 0 && added.IsEmpty)
                continue;
            _pending.Add((offset + shift, removed, _added.Count..(_added.Count + added.Length)));
            _added.AddRange(added);
            row.AddToTrail(offset + shift, removed, added.Length);
            _changes.Replace(offset + shift, removed, added, ref cursor);
            shift += added.Length - removed;
        }
    }

    /// <summary>Writes all changes as one <see cref="ValuePatch"/>.</summary>
    public void WritePatch(ByteWriter to)
    {
        EndQueueRun();
        var patch = new PatchWriter(to);
        _changes.WriteSplices(ref patch);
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
        _changes.AddUndoToTrail(row);
        _changes.Clear();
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
}
