using System.Runtime.InteropServices;
using System.Text;
using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Torc.Node.Clients.Streaming;
using Torc.Node.Replication.Chunks;

namespace Torc.Commands.Streaming;

/// <summary>
/// An external merge sort of packed elements. It sorts runs of a few megabytes on another thread, and keeps the first
/// ones in memory. The others are stored as tree nodes under a temporary key that has no row, so the replicas delete
/// them soon after the command has stopped using them. Nodes without files keep all runs in memory.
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

    /// <summary>The merge keeps one block of each run in memory.</summary>
    private const int BlockBytesMax = 32 << 10;

    private readonly List<IPieceSource> _runs = [];
    private Merge? _merge;
    private PartUpload? _scratch;
    private long _keptBytes;
    private bool _hasDuplicates;

    public bool IsAtEnd => _merge is { IsAtEnd: true };

    /// <summary>The number of elements, which is known after <see cref="Sort"/>.</summary>
    public long Count { get; private set; }

    /// <summary>The error with which the command fails if two elements are equal, or null if they may be.</summary>
    public string? DuplicateError { get; init; }

    private int BlockBytes => Math.Min(
        Math.Min(BlockBytesMax, steps.Options.ReplyPieceBytes),
        steps.Context.Session.Node.SingleRecordCommandBytes / 2);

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
            _keptBytes += sorted.Length;
            if (_keptBytes <= steps.MemoryBytes || !steps.Context.Session.Node.Shards[0].IsPersistent)
                _runs.Add(new MemoryPieces(sorted, BlockBytes));
            else
                yield return PlanStep.Run(Spill(sorted));
        }
        run.Dispose();
        _merge = new Merge(this, steps, [.. _runs.Select(each => (each, kind))], order);
    }

    private byte[] SortRun(ByteWriter run)
    {
        List<LocatedElement> elements = [];
        for (int at = 0; LocatedElement.TryAt(run, at, kind, order, out LocatedElement element); at = element.End)
            elements.Add(element);
        CollectionsMarshal.AsSpan(elements).Sort((left, right) => order.Compare(left, run, right, run));
        byte[] sorted = new byte[run.Length];
        for (int index = 0, at = 0; index < elements.Count; index++)
        {
            elements[index].PackedIn(run).CopyTo(sorted.AsSpan(at));
            at += elements[index].End - elements[index].Start;
            _hasDuplicates |= index > 0 && order.Compare(elements[index - 1], run, elements[index], run) == 0;
        }
        Count += elements.Count;
        return sorted;
    }

    private IEnumerable<PlanStep> Spill(byte[] sorted)
    {
        _scratch ??= new PartUpload(
            steps, Encoding.ASCII.GetBytes($"torc.sort:{steps.Context.Session.NextUniqueId()}"), ChunkFlags.TreeNode);
        List<ChunkId> blocks = [];
        for (int at = 0; at < sorted.Length; at += BlockBytes)
        {
            ReadOnlyMemory<byte> block = sorted.AsMemory(at, Math.Min(BlockBytes, sorted.Length - at));
            blocks.Add(ChunkId.Of(block.Span));
            yield return _scratch.Send(blocks[^1], block.Span);
        }
        yield return _scratch.Flush();
        _runs.Add(new StoredRun(_scratch, blocks));
    }

    private sealed class StoredRun(PartUpload scratch, List<ChunkId> blocks) : IPieceSource
    {
        private int _read;

        public bool IsAtEnd => _read == blocks.Count;

        public PlanStep Read(ByteWriter to) => scratch.Fetch(blocks[_read++], to);

        public void Restart() => _read = 0;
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
