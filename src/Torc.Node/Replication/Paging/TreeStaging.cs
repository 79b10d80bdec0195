using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Chunks;

namespace Torc.Node.Replication.Paging;

/// <summary>
/// Confirms that this replica has every tree node of a paged collection that RENAME, COPY or MOVE has sent for a key,
/// and protects the trees with a lease. The commit would otherwise have to read all nodes while it has the keys locked,
/// and would time out. A lease keeps trees from being garbage collected for a limited time.
/// </summary>
/// <remarks>
/// The client's node repeats its request until the staging has ended. Unlike a <see cref="ChunkFetch"/>, a staging does
/// not delay commands on the key. If it fails, the commit finds the same problem and reports it.
/// </remarks>
internal sealed class TreeStaging(ChunkOwner owner, TreeRoots roots) : PendingIo(owner.Shard)
{
    private long _askedMicros;
    private long _stalledMicros = owner.Shard.Deadline(ChunkSweep.ReleasedGraceMs(owner.Shard));

    /// <summary>
    /// Whether the staging is unfinished and making progress. It is false if the disk has stalled, because the other
    /// replicas may form a quorum without this one.
    /// </summary>
    public bool IsWorthWaitingFor => Shard.Now.MonotonicMicros < _stalledMicros;

    private TreeRoots Roots => roots;

    /// <summary>
    /// Finds or starts the staging of some trees. If they are already complete, it renews their lease, because other
    /// replicas may take longer.
    /// </summary>
    public static TreeStaging Join(ChunkOwner owner, TreeRoots roots)
    {
        TreeStaging? staging = owner.Tasks.OfType<TreeStaging>().FirstOrDefault(other => other.Roots == roots);
        if (staging is null)
            owner.Start(staging = new TreeStaging(owner, roots));
        staging._askedMicros = owner.Shard.Now.MonotonicMicros;
        if (owner.Trees.HasComplete(roots))
            owner.Trees.Stage(roots);
        return staging;
    }

    protected override IEnumerable<PendingIoWait> Run()
    {
        var fetch = new TreeFetch(this, owner);
        foreach (PendingIoWait wait in fetch.Run(roots, owner.Trees.Staged))
        {
            if (!WasAskedWithin(ChunkSweep.UnusedGraceMs(Shard)))
                yield break;
            _stalledMicros = Shard.Deadline(ChunkSweep.ReleasedGraceMs(Shard));
            yield return wait;
        }
        _stalledMicros = 0;
        if (fetch.Missing is null)
            owner.Trees.Stage(roots);
        while (WasAskedWithin(ChunkSweep.ReleasedGraceMs(Shard))) // so that the next request does not start over
            yield return PendingIoWait.NextTickOrLogWrite;
    }

    private bool WasAskedWithin(int ms) => _askedMicros > Shard.Deadline(-ms);
}
