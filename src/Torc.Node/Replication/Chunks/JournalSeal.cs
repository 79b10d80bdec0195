using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Torc.Storage;

namespace Torc.Node.Replication.Chunks;

/// <summary>
/// Keeps a chunked row's manifest (the record that lists its chunks) short. The newest edits in the row's journal, the
/// tail, are stored inside the manifest, and sealing moves them into chunks. The owner tracks the key's stored data and
/// running tasks.
/// </summary>
internal sealed class JournalSeal(ChunkOwner owner, LargeRow row) : PendingIo(owner.Shard)
{
    /// <summary>
    /// The manifest is written to the log again whenever the journal has grown by 1/N of the maximum record size.
    /// Recovery puts all edits since the last logged manifest back into the tail, so this bounds the tail's size after
    /// a restart.
    /// </summary>
    private const int RewriteDivisor = 8;

    private const int ChunksPerStep = 4;

    public override WritePurpose Purpose => WritePurpose.Checkpoint;

    protected override IEnumerable<PendingIoWait> Run()
    {
        Chunker splitter = Shard.Chunks.Splitter;
        int chunksPerRewrite = Math.Max(Shard.RecordBytesMax / RewriteDivisor / splitter.BytesMax, 1);
        bool isRewriteDue = false;
        while (owner.Row == row && row.Journal is { } manifest)
        {
            if (manifest.Tail.Length < splitter.BytesMax)
            {
                if (isRewriteDue && row.Manifest is not null)
                    owner.TryRewrite(); // logs the manifest again; if this fails, a later rewrite catches up
                yield break;
            }
            bool isSealed = TrySeal(manifest, splitter.FirstChunk(manifest.Tail), out PendingIoWait wait);
            isRewriteDue |= manifest.Journal.Count % chunksPerRewrite == 0;
            if (!isSealed && owner.IsOutOfSpace)
                yield break;
            if (!isSealed || manifest.Journal.Count % ChunksPerStep == 0)
                yield return isSealed ? PendingIoWait.Yield : wait;
        }
    }

    private bool TrySeal(ChunkManifest manifest, ReadOnlySpan<byte> bytes, out PendingIoWait wait)
    {
        var chunk = ChunkId.Of(bytes);
        if (!owner.TryPut(this, chunk, bytes, out wait))
            return false;
        manifest.Seal(chunk);
        owner.Chunks[chunk] = ChunkOwner.InUse;
        owner.OnProgress(); // keeps the requests that wait for this row from timing out
        return true;
    }
}
