// The holder's side of local reads (docs/internals/local-reads.md). A grant is a peer's digest of a row, with the
// promise that the peer reveals no change of that row until this shard has dropped the grant or its lease has ended. It
// stands in for that peer's answer to a quorum read.
//
// Nothing here watches the local rows. A read compares the grant with the row that it has just found, so any local
// change, flush or eviction turns into an ordinary quorum read by itself.

using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Replication.LocalReads;

internal sealed class HeldGrants(ShardForLocalReads shard)
{
    private const int RenewalIntervalMs = 40;

    /// <summary>A lease is not renewed once it has been unused for this long. The next grant revives it.</summary>
    private const int UnusedMsMax = 10_000;

    private readonly SortedDictionary<(ushort Node, ulong Id), Lease> _leases = [];
    private Dictionary<ulong, Grant> _grants = []; // by the hash of the database and the key

    public int Count => _grants.Count;

    private long NowMicros => shard.Now.MonotonicMicros;

    /// <summary>Gets the digest of a peer's current row, if that peer and this replica meet the read's level.</summary>
    public bool TryGetDigest(Request read, out ulong digest)
    {
        digest = 0;
        if (_grants.Count == 0 || !_grants.TryGetValue(read.DbKeyHash, out Grant grant)
            || grant.Generation != grant.Lease.Generation || NowMicros >= grant.Lease.EndMicros || !NeedsOnePeer(read))
            return false;
        grant.Lease.UsedMicros = NowMicros;
        digest = GrantMessage.Scramble(grant.Digest, read.Key);
        return true;
    }

    /// <summary>Asks for a grant along with a quorum read, if the database has local reads.</summary>
    public void Ask(ushort peer, Request read)
    {
        if (!shard.View.Map!.HasLocalReadsAt(read.Keyspace) || !NeedsOnePeer(read)
            || !shard.SupportsGrants || !shard.Options.LocalReads.IsClockReliable)
            return;
        var request = new GrantMessage(GrantStep.Ask, shard.RunId)
        {
            AskedMicros = NowMicros,
            IgnoredCount = shard.PeerContacts.IgnoredCount,
            Keyspace = read.Keyspace,
        };
        request.Write(shard.Outbox.Immediate(peer), read.Partition, read.Key);
    }

    public void Handle(ushort from, in PeerMessage envelope, in GrantMessage message)
    {
        // An earlier process had another clock. If it still runs, only it can confirm a revocation.
        if (message.Holder != shard.RunId)
            return;
        if (!_leases.TryGetValue((from, message.Lease), out Lease? lease))
            _leases.Add((from, message.Lease), lease = new Lease(envelope.Partition) { UsedMicros = NowMicros });
        lease.HeardMicros = NowMicros;
        if (message.Step is GrantStep.Revoke or GrantStep.RevokeAll)
        {
            OnRevocation(lease, message);
            new GrantMessage(GrantStep.Confirm, message.Holder, message.Lease, lease.Sequence)
                .Write(shard.Outbox.Immediate(from), envelope.Partition);
            return;
        }
        if (message.Sequence < lease.Sequence)
            return; // a revocation has overtaken it
        if (message.Sequence > lease.Sequence)
            lease.DropGrants(message.Sequence);
        long endMicros = message.AskedMicros + (LocalReadOptions.LeaseMs * Instant.MicrosPerMs);
        lease.EndMicros = Math.Max(lease.EndMicros, endMicros);
        if (message.Step == GrantStep.Granted && IsCurrent(from, envelope, message))
            Add(lease, message);
    }

    /// <summary>The replicas or the settings of any partition may have changed.</summary>
    public void OnMapChanged() => _grants = [];

    public void OnTick()
    {
        if (_leases.Count == 0)
            return;
        foreach (((ushort node, ulong id), Lease lease) in _leases.ToArray())
        {
            if (lease.HeardMicros < shard.Deadline(-LocalReadOptions.IdleMsMax))
            {
                lease.DropGrants(lease.Sequence);
                _leases.Remove((node, id));
            }
            else if (lease.UsedMicros > shard.Deadline(-UnusedMsMax) && NowMicros >= lease.RenewalMicros)
            {
                lease.RenewalMicros = shard.Deadline(RenewalIntervalMs - (shard.Options.TickIntervalMs / 2));
                new GrantMessage(GrantStep.Renew, shard.RunId, id, lease.Sequence) { AskedMicros = NowMicros }
                    .Write(shard.Outbox.Immediate(node), lease.Partition);
            }
        }
        if (_leases.Count == 0)
            _grants = [];
    }

    private bool NeedsOnePeer(Request read) =>
        Levels.Required(read.ReadLevel, shard.View.Map!.ReplicasOf(read.Partition).Length) == 2;

    /// <summary>A gap in the sequence means that a revocation was lost, which could have been for any key.</summary>
    private void OnRevocation(Lease lease, in GrantMessage message)
    {
        if (message.Sequence <= lease.Sequence)
            return;
        if (message.Step == GrantStep.RevokeAll || message.Sequence != lease.Sequence + 1)
            lease.DropGrants(message.Sequence);
        else if (_grants.TryGetValue(message.KeyHash, out Grant grant) && grant.Lease == lease)
            _grants.Remove(message.KeyHash);
        lease.Sequence = message.Sequence;
    }

    /// <summary>Makes the checks that a quorum read makes before it counts an answer.</summary>
    private bool IsCurrent(ushort from, in PeerMessage envelope, in GrantMessage message)
    {
        ClusterMap map = shard.View.Map!;
        return envelope.Epoch == map.EpochOf(envelope.Partition) && map.HasLocalReadsAt(message.Keyspace)
            && !shard.PeerContacts.WasIgnoredSince(from, message.KeyHash, message.IgnoredCount);
    }

    private void Add(Lease lease, in GrantMessage message)
    {
        if (_grants.Count >= shard.Options.LocalReads.GrantsMax)
            _grants.Clear(); // the keys that are still being read get new grants
        _grants[message.KeyHash] = new Grant(lease, lease.Generation, message.Digest);
        lease.UsedMicros = NowMicros;
    }

    private readonly record struct Grant(Lease Lease, long Generation, ulong Digest);

    /// <param name="partition">Any partition of both shards, by which their messages are addressed.</param>
    private sealed class Lease(ushort partition)
    {
        public ushort Partition => partition;

        /// <summary>Only the grants that were added in this generation are valid.</summary>
        public long Generation { get; private set; }

        /// <summary>The number of revocations that have been applied.</summary>
        public ulong Sequence { get; set; }

        public long EndMicros { get; set; } = long.MinValue;

        public long RenewalMicros { get; set; } = long.MinValue;

        public long UsedMicros { get; set; }

        public long HeardMicros { get; set; }

        public void DropGrants(ulong sequence)
        {
            Generation++;
            Sequence = sequence;
        }
    }
}
