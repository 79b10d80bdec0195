using Torc.Core.Cells.Chunks;
using Torc.Core.Cells.Large;
using Torc.Storage;

namespace Torc.Node.Replication.Chunks;

/// <summary>
/// Loads a chunked row into memory, doing the expensive work outside of the shard's turns. Edits that arrive in the
/// meantime are picked up from the row's journal. An unreadable chunk is fetched from another replica
/// (<see cref="ChunkSearch"/>).
/// </summary>
internal sealed class RowLoad(ChunkOwner owner) : PendingIo(owner.Shard)
{
    protected override IEnumerable<PendingIoWait> Run()
    {
        while (Shard.Rows.Read(owner.Key, Finished, Shard.Outbox, out _, out ColdRead? cold) == FindOutcome.Cold)
            yield return new PendingIoWait(cold);
        if (owner.Row is not { IsLoaded: false, Parts: { } parts } row)
            yield break;
        Shard.Chunks.Maintain(owner.Key, row); // a long tail becomes parts first
        RowLoader loader = null!;
        yield return PendingIoWait.Aside(() => loader = new RowLoader(row));
        for (int next = 0; owner.Row == row; next++)
        {
            while (next == parts.Checkpoint.Count + parts.Journal.Count && owner.Runs<JournalSeal>() && Shard.Chunks.Shortage is null)
                yield return PendingIoWait.Later;
            if (next == parts.Checkpoint.Count + parts.Journal.Count)
            {
                End(row, loader.TryEnd());
                yield break;
            }
            var search = new ChunkSearch(this, owner, [next < parts.Checkpoint.Count ? parts.Checkpoint[next] : parts.Journal[next - parts.Checkpoint.Count]]);
            foreach (PendingIoWait wait in search.Run(keeps: true))
                yield return wait;
            if (search.Found[0] is not { } bytes)
            {
                End(row, isLoaded: false);
                yield break;
            }
            yield return PendingIoWait.Aside(() => loader.Take(bytes), buildsValue: true);
        }
    }

    private void End(LargeRow row, bool isLoaded)
    {
        if (owner.Row != row)
            return;
        bool isNews = !isLoaded && !owner.IsDamaged;
        (owner.IsDamaged, owner.DueMicros) = (!isLoaded, 0);
        if (isLoaded)
            owner.TryRewrite(); // the store counts its memory
        else if (isNews && Shard.IsMemberOf(owner.Key.Partition))
            Shard.OnDamagedRecord(owner.Key.Partition);
    }
}
