using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;

namespace Torc.Node.Replication.LocalReads;

/// <summary>What a shard provides for local reads, besides <see cref="ShardCore"/>.</summary>
internal sealed class ShardForLocalReads(Shard shard) : ShardCore(shard)
{
    // Other components of the shard.
    public KeyLocks Locks => Shard.Locks; // the keys of prepared transactions
    public PeerContacts PeerContacts => Shard.PeerContacts; // knows whose silence an outcome check has relied on

    // The shard's state and functions.
    // Output waits at the gate only with a log. A replica that evicts must see the reads, or it would evict hot keys.
    public bool SupportsGrants => IsPersistent && Options.Eviction == EvictionPolicy.None;
    public bool HasLegacyBatches => !Shard.LegacyBatches.IsEmpty; // the older commit protocol takes no locks
    public ulong RunId => StableHash.Combine(Shard.Node.Identity.Incarnation, (ulong)Index); // new at every start
    public bool MayReveal(long offset) => Shard.MayReveal(offset); // the log is durable and revoked up to there
}
