using Torc.Core.Cells.Chunks;
using Torc.Core.Cells.Large;

namespace Torc.Node.Replication.Chunks;

/// <summary>Turns the tail of a chunked row's journal of edits into chunks, so that its manifest stays short.</summary>
internal sealed class JournalSeal(ChunkOwner owner, LargeRow row) : PendingIo(owner.Shard)
{
    /// <summary>
    /// The manifest is logged again whenever the journal has grown by 1/N of the maximum record size, because a restart
    /// loads all edits since the last logged manifest into the tail.
    /// </summary>
    private const int RewrittenOneIn = 8;

    private const int ChunksPerTurn = 4;

    protected override IEnumerable<PendingIoWait> Run()
    {
        Chunker cutter = Shard.Chunks.Splitter;
        int partsApart = Math.Max(Shard.RecordBytesMax / RewrittenOneIn / cutter.BytesMax, 1);
        bool isRewriteDue = false;
        while (owner.Row == row && row.Journal is { } parts)
        {
            if (parts.Tail.Length < cutter.BytesMax)
            {
                if (isRewriteDue && row.Parts is not null)
                    owner.TryRewrite(); // if this fails, a later rewrite catches up
                yield break;
            }
            bool isSealed = TrySeal(parts, cutter.First(parts.Tail), out PendingIoWait wait);
            isRewriteDue |= parts.Journal.Count % partsApart == 0;
            if (!isSealed && Shard.Chunks.Shortage is not null)
                yield break;
            if (!isSealed || parts.Journal.Count % ChunksPerTurn == 0)
                yield return isSealed ? PendingIoWait.ForOthers : wait;
        }
    }

    private bool TrySeal(ChunkManifest parts, ReadOnlySpan<byte> bytes, out PendingIoWait wait)
    {
        var part = ChunkId.Of(bytes);
        if (!owner.TryPut(this, part, bytes, out wait))
            return false;
        parts.Seal(part);
        owner.Chunks[part] = ChunkOwner.InUse;
        owner.OnProgress();
        return true;
    }
}
