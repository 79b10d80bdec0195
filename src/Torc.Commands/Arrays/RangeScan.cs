using Torc.Core.Rows.Steps;

namespace Torc.Commands.Arrays;

/// <summary>The state of a command that examines the elements of a range, in steps if the range is long.</summary>
internal abstract class RangeScan
{
    /// <summary>The work of reaching an element, in the unit of <see cref="CommandProgress"/>.</summary>
    private const int ElementWork = 32;

    private RangeWalk? _walk;

    /// <summary>Whether the command needs no more elements.</summary>
    protected virtual bool IsFinished => false;

    /// <summary>Continues the scan to its end. It throws if the step is used up or a page is cold.</summary>
    public void Run(scoped in ArrayRow row, ulong from, ulong to, CommandProgress progress)
    {
        RangeWalk walk = _walk ??= new RangeWalk(row.RangeOf(from, to));
        using var scratch = new ByteWriter();
        while (!walk.IsAtEnd && !IsFinished)
        {
            ReadOnlySpan<byte> piece = row.Read(walk.NextRank, walk.WantedCount, scratch);
            List<Range> elements = walk.Split(piece);
            if (elements.Count == 0)
                progress.Advance(piece.Length); // a descending walk has discarded the piece
            foreach (Range bytes in elements)
            {
                var element = new ArrayElement(piece[bytes]);
                long work = Visit(element);
                walk.Visited++;
                if (IsFinished)
                    break;
                progress.Advance(ElementWork + element.Value.Length + work);
            }
            OnPieceVisited(row);
        }
    }

    /// <summary>Returns the work that the element has taken beyond reading it.</summary>
    protected abstract long Visit(ArrayElement element);

    protected virtual void OnPieceVisited(scoped in ArrayRow row)
    {
    }
}
