using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Node.Replication.Commits;

/// <summary>
/// The keys that prepared batches have locked on this replica. Nothing else may change or promise a locked key, and a
/// key that the batch writes may not be read either, because the batch may already be committed.
/// </summary>
/// <remarks>
/// Requests and peer messages wait for a lock before they start. <see cref="LocalRows"/> and <see cref="Promises"/>
/// check again, which stops everything else: operations that were already running, repair, expiry and eviction.
/// </remarks>
internal sealed class KeyLocks
{
    private readonly Dictionary<ulong, (PreparedPart Holder, bool IsWrite)> _locks = [];

    // Further locks on a key. They come from keys whose hashes collide, or from a log that has lost an unlock.
    private readonly List<(ulong Key, PreparedPart Holder)> _shared = [];
    private Version _newest;

    public bool IsEmpty => _locks.Count == 0;

    /// <summary>An upper bound on the versions that the locked keys are about to get.</summary>
    public Version Newest => IsEmpty ? Version.None : _newest;

    /// <summary>Set while a part writes its own keys.</summary>
    public bool IsBypassed { get; set; }

    /// <summary>A lock or a claim has ended, so waiting work should look again.</summary>
    public bool HasReleased { get; set; }

    /// <summary>Some work was parked because of a lock or a claim.</summary>
    public bool HasParked { get; set; }

    public PreparedPart? HolderOf(ulong gateKey, bool onlyWrites = false) =>
        !IsEmpty && _locks.TryGetValue(gateKey, out (PreparedPart Holder, bool IsWrite) held)
        && (held.IsWrite || !onlyWrites) ? held.Holder : null;

    /// <summary>Whether a write or promise has to wait. The caller parks, and is resumed when a lock ends.</summary>
    public bool Blocks(in RecordKey key)
    {
        if (IsEmpty || IsBypassed || HolderOf(Promises.GateOf(key)) is not { } holder)
            return false;
        holder.IsContended = HasParked = true;
        return true;
    }

    public void Add(in BatchKey key, PreparedPart holder)
    {
        _newest = Version.Max(_newest, key.Entry.Stamp);
        if (_locks.TryAdd(key.GateKey, (holder, key.IsWrite)))
            return;
        _shared.Add((key.GateKey, _locks[key.GateKey].Holder));
        _locks[key.GateKey] = (holder, true);
    }

    public void Remove(ulong gateKey, PreparedPart holder)
    {
        HasReleased = true;
        if (_shared.Count == 0)
            _locks.Remove(gateKey);
        else if (!_shared.Remove((gateKey, holder)))
            PassOn(gateKey);
    }

    private void PassOn(ulong gateKey)
    {
        _locks.Remove(gateKey);
        int next = _shared.FindIndex(other => other.Key == gateKey);
        if (next < 0)
            return;
        _locks.Add(gateKey, (_shared[next].Holder, true));
        _shared.RemoveAt(next);
    }
}
