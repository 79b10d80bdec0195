using System.Runtime.InteropServices;
using Torc.Core.Rows;
using Torc.Node.Clients.Streaming;

namespace Torc.Commands.Streaming;

/// <summary>
/// An external merge sort of packed elements. It sorts runs of a few megabytes on another thread, and keeps them in a
/// <see cref="RunStore"/>.
/// </summary>
/// <param name="steps">The command.</param>
/// <param name="unsorted">The elements. Each piece must have only whole ones.</param>
/// <param name="kind">Their packing.</param>
/// <param name="order">The order of the result.</param>
internal sealed class SortedPieces(PlanSteps steps, IPieceSource unsorted, RowKind kind, ElementOrder order)
    : IPieceSource
{
    /// <summary>A run has this share of the memory that a command may use.</summary>
    private const int RunDivisor = 4;

    private readonly RunStore _store = new(steps);
    private Merge? _merge;
    private bool _hasDuplicates;

    public bool IsAtEnd => _merge is { IsAtEnd: true };

    /// <summary>The number of elements, which is known after <see cref="Sort"/>.</summary>
    public long Count { get; private set; }

    /// <summary>The error with which the command fails if two elements are equal, or null if they may be.</summary>
    public string? DuplicateError { get; init; }

    /// <summary>The caller uses only this many of the first elements. The result may lack any of the others.</summary>
    public int NeededCount { get; init; } = int.MaxValue;

    /// <summary>Reads all unsorted elements, unless that has been done.</summary>
    public PlanStep Sort() => _merge is null ? PlanStep.Run(SortRuns()) : default;

    public PlanStep Read(ByteWriter to) => PlanStep.Run(ReadSorted(to));

    public void Restart() => _merge?.Restart();

    private IEnumerable<PlanStep> ReadSorted(ByteWriter to)
    {
        yield return Sort();
        yield return _merge!.Read(to);
        if (_hasDuplicates && DuplicateError is not null)
            yield return steps.Fail(DuplicateError);
    }

    private IEnumerable<PlanStep> SortRuns()
    {
        var run = new ByteWriter(0);
        for (unsorted.Restart(); !unsorted.IsAtEnd;)
        {
            yield return unsorted.Read(run);
            if (run.Length < steps.MemoryBytes / RunDivisor && !unsorted.IsAtEnd)
                continue;
            byte[] sorted = [];
            yield return steps.Yield(() => sorted = SortRun(run));
            run.Clear();
            yield return _store.Add(sorted);
        }
        run.Dispose();
        _merge = new Merge(this, steps, [.. _store.Runs.Select(each => (each, kind))], order);
    }

    private byte[] SortRun(ByteWriter run)
    {
        List<LocatedElement> elements = [];
        for (int at = 0; LocatedElement.TryAt(run, at, kind, order, out LocatedElement element); at = element.End)
            elements.Add(element);
        CollectionsMarshal.AsSpan(elements).Sort((left, right) => order.Compare(left, run, right, run));
        Count += elements.Count;
        CollectionsMarshal.SetCount(elements, Math.Min(elements.Count, NeededCount));
        byte[] sorted = new byte[elements.Sum(static element => element.End - element.Start)];
        for (int index = 0, at = 0; index < elements.Count; index++)
        {
            elements[index].PackedIn(run).CopyTo(sorted.AsSpan(at));
            at += elements[index].End - elements[index].Start;
            _hasDuplicates |= index > 0 && order.Compare(elements[index - 1], run, elements[index], run) == 0;
        }
        return sorted;
    }

    private sealed class Merge(SortedPieces sort, PlanSteps steps, (IPieceSource, RowKind)[] runs, ElementOrder order)
        : ElementMerge(steps, runs, order)
    {
        protected override void Combine(List<Input> equal, ByteWriter to)
        {
            sort._hasDuplicates |= equal.Count > 1;
            foreach (Input input in equal)
                to.Write(input.Packed);
        }
    }
}
