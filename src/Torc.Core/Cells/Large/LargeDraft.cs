using System.Runtime.InteropServices;

namespace Torc.Core.Cells.Large;

/// <summary>
/// Several changes of a large row that do not count yet. Each is made on the row itself when somebody looks at it next, and <see cref="End"/> takes all back. Nobody else may look at the row in between.
/// </summary>
public sealed class LargeDraft(LargeRow row)
{
    /// <summary>A place where the draft differs from the row as it was.</summary>
    /// <remarks>Every change searches the runs, so they lie side by side, with all that the search needs.</remarks>
    private struct Run(int offset)
    {
        public readonly int Offset = offset;
        public readonly List<byte> Added = [];
        public int Removed;
        public int AddedCount;
    }

    /// <summary>Initial capacities, which spare a short pipeline from growing each list several times.</summary>
    private const int TypicalChanges = 16, TypicalBytes = 128;

    private readonly List<Run> _runs = [];
    private readonly Stack<(int Offset, int Added, Range Removed)> _made = new(TypicalChanges);
    private readonly List<byte> _removed = new(TypicalBytes); // the bytes that the ranges of _made refer to
    private readonly List<byte> _next = new(TypicalBytes); // the difference that was taken last, until it is made
    private byte[]? _firstSummary;
    private byte[] _spareSummary = []; // the one before Summary, which the row uses until the next change is made

    /// <summary>Of the row with all changes. Later changes reuse the array.</summary>
    public byte[] Summary { get; private set; } = row.Summary.ToArray();

    /// <summary>The row with all changes so far.</summary>
    public void View(Version version, out RowView view)
    {
        if (_next.Count > 0)
            Make(CollectionsMarshal.AsSpan(_next));
        _next.Clear();
        row.View(version, out view);
    }

    /// <summary>One more change, of what <see cref="View"/> gave last.</summary>
    public void Take(LargeEdit edit)
    {
        Check.That(_next.Count == 0 && edit.Row == row);
        _next.AddRange(edit.Difference);
        var pieces = new LargePieces(edit.Difference, row.Summary);
        SetSummary(pieces.Summary);
        for (int gained = 0, next = 0, moved = 0; pieces.MoveNext(row.Content.Length); moved += pieces.Added.Length - pieces.Removed)
            Note(pieces.Offset + moved, pieces.Removed, pieces.Added, ref next, ref gained);
    }

    /// <summary>Writes all changes as one <see cref="ValuePatch"/>.</summary>
    public void WritePatch(ByteWriter to)
    {
        var patch = new PatchWriter(to);
        foreach (Run run in _runs)
            patch.Splice(run.Offset, run.Removed).Write(CollectionsMarshal.AsSpan(run.Added));
        patch.Header().Write(LargeRow.HeaderIn(Summary));
    }

    /// <summary>The row is as it was.</summary>
    public void End()
    {
        while (_made.TryPop(out (int Offset, int Added, Range Removed) made))
            row.Content.Replace(made.Offset, made.Added, CollectionsMarshal.AsSpan(_removed)[made.Removed]);
        if (_firstSummary is not null)
            row.Settle(_firstSummary);
    }

    /// <summary>Alternates between two arrays, and leaves the row's original summary alone.</summary>
    private void SetSummary(ReadOnlySpan<byte> summary)
    {
        byte[] next = _spareSummary.Length == summary.Length ? _spareSummary : new byte[summary.Length];
        summary.CopyTo(next);
        if (_firstSummary is null)
            _firstSummary = Summary;
        else
            _spareSummary = Summary;
        Summary = next;
    }

    private void Make(ReadOnlySpan<byte> difference)
    {
        var pieces = new LargePieces(difference, row.Summary);
        for (int moved = 0; pieces.MoveNext(row.Content.Length); moved += pieces.Added.Length - pieces.Removed)
        {
            int offset = pieces.Offset + moved;
            // A change within the bytes that the previous one added is undone with it, as in a run of pushes.
            if (_made.TryPeek(out (int Offset, int Added, Range Removed) last)
                && offset >= last.Offset && offset + pieces.Removed <= last.Offset + last.Added)
            {
                _made.Push(_made.Pop() with { Added = last.Added + pieces.Added.Length - pieces.Removed });
                continue;
            }
            Range removed = _removed.Count..(_removed.Count + pieces.Removed);
            CollectionsMarshal.SetCount(_removed, removed.End.Value);
            row.Content.CopyTo(pieces.Offset, CollectionsMarshal.AsSpan(_removed)[removed]);
            _made.Push((offset, pieces.Added.Length, removed));
        }
        row.ApplyUnrecorded(difference, Summary);
    }

    /// <param name="offset">In the row with all that was noted before.</param>
    /// <param name="removed">Bytes that go.</param>
    /// <param name="added">That come.</param>
    /// <param name="next">The runs before it lie in front of the offset.</param>
    /// <param name="gained">By those.</param>
    private void Note(int offset, int removed, ReadOnlySpan<byte> added, ref int next, ref int gained)
    {
        Skip(offset, ref next, ref gained);
        if (next == _runs.Count || _runs[next].Offset + gained > offset)
            _runs.Insert(next, new Run(offset - gained));
        ref Run run = ref CollectionsMarshal.AsSpan(_runs)[next];
        int at = offset - gained - run.Offset;
        while (true)
        {
            int ofAdded = Math.Min(removed, run.Added.Count - at);
            int ofRow = Math.Min(removed - ofAdded, next + 1 < _runs.Count ? _runs[next + 1].Offset - run.Offset - run.Removed : int.MaxValue);
            run.Added.RemoveRange(at, ofAdded);
            run.Removed += ofRow;
            removed -= ofAdded + ofRow;
            if (removed == 0)
                break;
            run.Removed += _runs[next + 1].Removed;
            run.Added.AddRange(_runs[next + 1].Added);
            _runs.RemoveAt(next + 1);
        }
        run.Added.InsertRange(at, added);
        run.AddedCount = run.Added.Count;
    }

    /// <summary>Passes the runs that end before the offset.</summary>
    private void Skip(int offset, ref int next, ref int gained)
    {
        ReadOnlySpan<Run> runs = CollectionsMarshal.AsSpan(_runs);
        int index = next, rest = offset - gained;
        for (; index < runs.Length && runs[index].Offset + runs[index].AddedCount < rest; index++)
            rest -= runs[index].AddedCount - runs[index].Removed;
        next = index;
        gained = offset - rest;
    }
}
