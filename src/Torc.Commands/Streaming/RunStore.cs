using System.Text;
using Torc.Core.Rows.Chunks;
using Torc.Node.Clients.Streaming;
using Torc.Node.Replication.Chunks;

namespace Torc.Commands.Streaming;

/// <summary>
/// Keeps the intermediate results of a <see cref="LongCommand"/>, as runs of bytes. The first runs stay in memory. The
/// others are stored as tree nodes under a temporary key that has no row, so the replicas delete them soon after the
/// command has stopped using them. Nodes without files keep all runs in memory.
/// </summary>
internal sealed class RunStore(PlanSteps steps)
{
    /// <summary>A run is read in blocks, because a merge keeps one block of each run in memory.</summary>
    private const int BlockBytesMax = 32 << 10;

    private readonly List<IPieceSource> _runs = [];
    private PartUpload? _scratch;

    public IReadOnlyList<IPieceSource> Runs => _runs;

    /// <summary>The total size of the runs.</summary>
    public long Bytes { get; private set; }

    public bool CanSpill => steps.Context.Session.Node.Shards[0].IsPersistent;

    private int BlockBytes => Math.Min(
        Math.Min(BlockBytesMax, steps.Options.ReplyPieceBytes),
        steps.Context.Session.Node.SingleRecordCommandBytes / 2);

    public PlanStep Add(byte[] run)
    {
        Bytes += run.Length;
        if (Bytes > steps.MemoryBytes && CanSpill)
            return PlanStep.Run(Spill(run));
        _runs.Add(new MemoryPieces(run, BlockBytes));
        return default;
    }

    private IEnumerable<PlanStep> Spill(byte[] run)
    {
        _scratch ??= new PartUpload(
            steps, Encoding.ASCII.GetBytes($"torc.sort:{steps.Context.Session.NextUniqueId()}"), ChunkFlags.TreeNode);
        List<ChunkId> blocks = [];
        for (int at = 0; at < run.Length; at += BlockBytes)
        {
            ReadOnlyMemory<byte> block = run.AsMemory(at, Math.Min(BlockBytes, run.Length - at));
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
}
