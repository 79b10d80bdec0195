using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Simulator.Runs;
using Torc.Storage.Disk;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects defects in which a replica loses the locks of prepared write batches, or ignores them for some kinds of
/// message.
/// </summary>
internal sealed class IgnoredLocks(Defect defect) : FrameTampering
{
    public override void OnStarted(Shard shard, IDisk disk)
    {
        if (defect != Defect.LocksNotLogged)
            return;
        foreach ((_, PrepareMessage? part) in PreparedLog.Read(shard.Store, disk))
            shard.Commits.Parts.OnDecided(part!.Batch, isCommitted: false);
    }

    public override void Deliver(Shard shard, ushort from, in PeerMessage message)
    {
        PeerMessageKind kind = message.Kind;
        (BatchKey Key, PreparedPart Holder)[] ignored =
        [
            .. shard.Commits.Parts.Holders(partition: null)
                .SelectMany(holder => holder.LockedKeys.Where(key => Ignores(kind, key)).Select(key => (key, holder))),
        ];
        foreach ((BatchKey key, PreparedPart holder) in ignored)
            shard.Locks.Remove(key.DbKeyHash, holder);
        shard.OnPeerMessage(from, message);
        foreach ((BatchKey key, PreparedPart holder) in ignored)
            shard.Locks.Add(key, holder);
    }

    private bool Ignores(PeerMessageKind kind, BatchKey key) => defect switch
    {
        Defect.ReadKeyNotLocked => kind == PeerMessageKind.Prepare && !key.IsWrite,
        Defect.GetIgnoresLock => kind == PeerMessageKind.Read,
        Defect.WriteIgnoresLock => kind is PeerMessageKind.Write or PeerMessageKind.Follow,
        Defect.PromiseIgnoresLock => kind == PeerMessageKind.Promise,
        Defect.CatchUpIgnoresLock => kind == PeerMessageKind.TreeRoots,
        _ => false,
    };
}
