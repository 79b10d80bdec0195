using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Chunks;

namespace Torc.Node.Replication.Paging;

/// <summary>
/// Confirms that this replica has every tree node of a paged collection that RENAME, COPY or MOVE has sent for a key,
/// and protects the trees with a lease. The commit would otherwise have to read all nodes while it has the keys locked,
/// and would time out. A lease keeps trees from being garbage collected for a limited time.
/// </summary>
/// <remarks>
/// The node that runs the client's command polls this replica until the check (the staging) has ended. Commands on the
/// key keep running in the meantime. If the staging fails, the commit finds the same problem and reports it.
/// </remarks>
internal sealed class TreeStaging(ChunkOwner owner, TreeRoots roots) : PendingIo(owner.Shard)
{
    private long _askedMicros;
    private long _stalledMicros = owner.Shard.Deadline(ChunkSweep.ReleasedGraceMs(owner.Shard));

    /// <summary>
    /// Whether the staging is unfinished and making progress. If the disk has stalled, the command should not wait for
    /// this replica, because the others may form a quorum.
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
        // stay alive, so that the next poll finds this result instead of starting over
        while (WasAskedWithin(ChunkSweep.ReleasedGraceMs(Shard)))
            yield return PendingIoWait.NextTickOrLogWrite;
    }

    private bool WasAskedWithin(int ms) => _askedMicros > Shard.Deadline(-ms);
}
