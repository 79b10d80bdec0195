using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>
/// The keys that prepared write batches have locked on this replica, indexed by a hash of the database and
/// the key. Nothing else may write a locked key or give a Paxos promise for it. A key that the batch writes may not be
/// read either, because the batch may already be committed.
/// </summary>
/// <remarks>
/// Batches that only read a key share its lock. Once a write waits for the key here, no further batch may join them,
/// because overlapping readers could otherwise keep the key locked forever.
/// <para>
/// Requests and peer messages wait for a lock before they start. <see cref="LocalRows"/> and <see cref="Promises"/>
/// check again, which stops everything else: operations that were already running, repair, expiry and eviction.
/// </para>
/// </remarks>
internal sealed class KeyLocks
{
    private readonly Dictionary<ulong, KeyLock> _locks = [];
    private Version _newest;

    public bool IsEmpty => _locks.Count == 0;

    /// <summary>An upper bound on the versions that the locked keys are about to get.</summary>
    public Version Newest => IsEmpty ? Version.None : _newest;

    /// <summary>Set while a lock holder writes its own keys.</summary>
    public bool IsBypassed { get; set; }

    /// <summary>
    /// A lock or a claim (a place in a key's queue; see <see cref="KeyClaims"/>) has ended, so waiting work should
    /// retry.
    /// </summary>
    public bool ShouldWakeWaiters { get; set; }

    /// <summary>Some work was parked because of a lock or a claim.</summary>
    public bool HasParkedWaiters { get; set; }

    /// <summary>Resumes all parked work at the end of this turn, instead of on the next tick.</summary>
    public void WakeParkedWork() => ShouldWakeWaiters = HasParkedWaiters = true;

    /// <summary>
    /// Returns the oldest holder of the key's lock, as that batch's part (its keys on this shard). Check again after
    /// waiting for it, because there may be other holders.
    /// </summary>
    public PreparedPart? HolderOf(ulong dbKeyHash, bool onlyWrites = false) =>
        !IsEmpty && _locks.TryGetValue(dbKeyHash, out KeyLock held) && (held.IsWrite || !onlyWrites) ? held.Holder : null;

    /// <summary>Like <see cref="HolderOf"/>, but null if a batch that reads the key could share the lock.</summary>
    public PreparedPart? ExclusiveHolderOf(ulong dbKeyHash) =>
        !IsEmpty && _locks.TryGetValue(dbKeyHash, out KeyLock held) && (held.IsWrite || held.HasWaitingWriter)
            ? held.Holder
            : null;

    /// <summary>Like <see cref="HolderOf"/>, for a write that will wait. No more readers may share the lock.</summary>
    public PreparedPart? RegisterWaitingWriter(ulong dbKeyHash)
    {
        ref KeyLock held = ref CollectionsMarshal.GetValueRefOrNullRef(_locks, dbKeyHash);
        if (Unsafe.IsNullRef(ref held))
            return null;
        held.HasWaitingWriter = true;
        return held.Holder;
    }

    /// <summary>Returns another batch's part whose lock keeps this batch from using the key.</summary>
    public PreparedPart? FindConflict(PrepareMessage prepare, in BatchKey key)
    {
        if (IsEmpty || !_locks.TryGetValue(key.DbKeyHash, out KeyLock held))
            return null;
        if (!(held.IsWrite || key.IsWrite || (held.HasWaitingWriter && prepare.Mode != PrepareMode.Validate)))
            return null;
        if (held.Holder.Batch != prepare.Batch)
            return held.Holder;
        foreach (PreparedPart other in CollectionsMarshal.AsSpan(held.Others))
        {
            if (other.Batch != prepare.Batch)
                return other;
        }
        return null;
    }

    /// <summary>Whether a write or promise has to wait. The caller parks, and is resumed when a lock ends.</summary>
    public bool Blocks(in RecordKey key)
    {
        if (IsEmpty || IsBypassed || RegisterWaitingWriter(Promises.DbKeyHashOf(key)) is not { } holder)
            return false;
        holder.IsContended = HasParkedWaiters = true;
        return true;
    }

    public void Add(in BatchKey key, PreparedPart holder)
    {
        _newest = Version.Max(_newest, key.Entry.Stamp);
        ref KeyLock held = ref CollectionsMarshal.GetValueRefOrAddDefault(_locks, key.DbKeyHash, out bool isLocked);
        held.IsWrite |= key.IsWrite;
        if (isLocked)
            (held.Others ??= []).Add(holder);
        else
            held.Holder = holder;
    }

    public void Remove(ulong dbKeyHash, PreparedPart holder)
    {
        ShouldWakeWaiters = true;
        if (!_locks.Remove(dbKeyHash, out KeyLock held) || held.Others is not { Count: > 0 } others)
            return;
        if (!others.Remove(holder))
        {
            held.Holder = others[0];
            others.RemoveAt(0);
        }
        _locks.Add(dbKeyHash, held);
    }

    private struct KeyLock
    {
        public PreparedPart Holder;

        /// <summary>
        /// Further holders, oldest first. Normally only readers share a lock. A writer can be among them if two keys
        /// have the same hash, or if a restart has restored a lock whose release was lost from the log.
        /// </summary>
        public List<PreparedPart>? Others;

        /// <summary>One of the holders, past or present, writes the key.</summary>
        public bool IsWrite;

        /// <summary>A write is waiting for the key.</summary>
        public bool HasWaitingWriter;
    }
}
