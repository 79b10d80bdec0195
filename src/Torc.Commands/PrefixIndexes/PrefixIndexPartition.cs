// One partition's keys in a prefix index, each with a fingerprint of its row.
//
// Invariant: the digest is the sum of the fingerprints of the live keys. It therefore identifies a state by its
// content, and replicas that hold the same writes have the same digest, however the writes reached them. With history
// enabled, the index can list the keys that have changed since one of its earlier states, even if the watcher got that
// state's digest from another replica.

using System.Runtime.InteropServices;
using Torc.Node.Clients.PubSub;

namespace Torc.Commands.PrefixIndexes;

/// <param name="Fingerprint">The row's fingerprint, or 0 if the key was deleted.</param>
/// <param name="ExpiryMs">The expiry time, or <see cref="long.MaxValue"/> for none.</param>
/// <param name="IsLive">Whether the key exists and has not expired.</param>
/// <param name="Step">The sequence number of the key's last change.</param>
internal readonly record struct PrefixIndexEntry(ulong Fingerprint, long ExpiryMs, byte[] Payload, bool IsLive, long Step);

internal sealed class PrefixIndexPartition(ulong seed, bool hasHistory)
{
    /// <summary>
    /// The history keeps the most recent states and, separately, the states most recently reported to watchers, so that
    /// a frequently written key cannot evict the latter.
    /// </summary>
    private const int StatesMax = 512, ReportedMax = 64;

    /// <summary>The minimum number of deleted keys that the history retains.</summary>
    private const int DeletedMin = 1_024;

    private readonly Dictionary<byte[], PrefixIndexEntry> _entries = new(new NameComparer(seed));
    private readonly Queue<(ulong Digest, long Step)> _states = [], _reported = [];
    private ulong _sum;
    private long _step, _oldestStep, _lastReportedStep = -1;
    private long _wallMs, _sinceMs, _untilMs = long.MaxValue; // No key expires between _sinceMs and _untilMs.
    private int _deleted;

    /// <summary>Whether the initial scan has visited all rows.</summary>
    public bool IsBuilt { get; set; }

    /// <summary>How many times the index has been reset.</summary>
    public int ResetCount { get; private set; }

    /// <summary>Keys whose rows have to be loaded before they can be indexed.</summary>
    public Queue<byte[]> DeferredKeys { get; } = [];

    /// <summary>The last failure to load the first key in <see cref="DeferredKeys"/>, with its time.</summary>
    public (string Error, long Micros)? Failure { get; set; }

    public bool IsReady => IsBuilt && DeferredKeys.Count == 0;

    /// <summary>
    /// The digest of the live keys, or 0 if there are none. It has only 48 bits, because a watcher carries one for each
    /// partition.
    /// </summary>
    public ulong Digest => _sum & Revision.DigestMask;

    /// <summary>The number of entries, including deleted keys.</summary>
    public int Count => _entries.Count;

    /// <summary>The live keys, in no particular order.</summary>
    public IEnumerable<KeyValuePair<byte[], PrefixIndexEntry>> LiveEntries => _entries.Where(static entry => entry.Value.IsLive);

    /// <summary>Returns the fingerprint of a key's row, or 0 if the key is not indexed.</summary>
    public ulong FingerprintOf(byte[] key) => _entries.GetValueOrDefault(key).Fingerprint;

    /// <param name="fingerprint">The row's fingerprint, or 0 if the key was deleted.</param>
    public void Set(ReadOnlySpan<byte> key, ulong fingerprint, long expiryMs, ReadOnlySpan<byte> payload)
    {
        Dictionary<byte[], PrefixIndexEntry>.AlternateLookup<ReadOnlySpan<byte>> byName = _entries.GetAlternateLookup<ReadOnlySpan<byte>>();
        bool isKnown = byName.TryGetValue(key, out PrefixIndexEntry old);
        if (old.Fingerprint == fingerprint && (fingerprint == 0 || old.ExpiryMs == expiryMs))
            return;
        _deleted += (fingerprint == 0 ? 1 : 0) - (isKnown && old.Fingerprint == 0 ? 1 : 0);
        byName[key] = ApplyChange(old, old with { Fingerprint = fingerprint, ExpiryMs = expiryMs, Payload = payload.ToArray() });
        if (_deleted > 2 * Math.Max(hasHistory ? DeletedMin : 0, _entries.Count - _deleted))
            ForgetOlderHalf();
    }

    /// <summary>
    /// Forces a rebuild, because any row may have changed. Keys that the rebuild finds count as changed.
    /// </summary>
    public void Reset()
    {
        foreach (byte[] key in _entries.Keys.ToArray())
            Set(key, 0, 0, default);
        IsBuilt = false;
        DeferredKeys.Clear();
        ResetCount++;
    }

    /// <summary>
    /// Reevaluates which keys have expired as of the given time, which may be earlier than in the previous call.
    /// </summary>
    public void EvaluateExpiryAt(long wallMs)
    {
        _wallMs = wallMs;
        if (wallMs >= _sinceMs && wallMs < _untilMs)
            return;
        (_sinceMs, _untilMs) = (0, long.MaxValue);
        foreach (byte[] key in _entries.Keys)
        {
            ref PrefixIndexEntry entry = ref CollectionsMarshal.GetValueRefOrNullRef(_entries, key);
            entry = ApplyChange(entry, entry);
        }
    }

    /// <summary>Returns the current digest, and remembers that this state was reported to a watcher.</summary>
    public ulong ReportDigest()
    {
        if (_lastReportedStep != _step)
            Remember(_reported, ReportedMax);
        _lastReportedStep = _step;
        return Digest;
    }

    /// <summary>
    /// Returns the sorted keys that may have changed since an earlier state, and whether each exists now. Returns null
    /// if the state is not in the history.
    /// </summary>
    public List<(byte[] Key, bool IsThere)>? ChangedSince(ulong digest)
    {
        if (digest == Digest)
            return [];
        long since = digest == 0 ? 0 : _reported.Concat(_states).Where(state => state.Digest == digest).Select(static state => state.Step).DefaultIfEmpty(-1).Max();
        if (digest != 0 && since < _oldestStep)
            return null;
        List<(byte[] Key, bool IsThere)> changed = [.. _entries
            .Where(entry => digest == 0 ? entry.Value.IsLive : entry.Value.Step > since)
            .Select(static entry => (entry.Key, entry.Value.IsLive))];
        changed.Sort(static (one, other) => one.Key.AsSpan().SequenceCompareTo(other.Key));
        return changed;
    }

    /// <summary>
    /// Updates the digest and the history for an entry that replaces an old one, and returns the entry to store.
    /// </summary>
    private PrefixIndexEntry ApplyChange(PrefixIndexEntry old, PrefixIndexEntry entry)
    {
        bool isLive = entry.Fingerprint != 0 && entry.ExpiryMs > _wallMs;
        if (isLive)
            _untilMs = Math.Min(_untilMs, entry.ExpiryMs);
        else if (entry.Fingerprint != 0)
            _sinceMs = Math.Max(_sinceMs, entry.ExpiryMs);
        (ulong before, ulong after) = (old.IsLive ? old.Fingerprint : 0, isLive ? entry.Fingerprint : 0);
        if (before == after)
            return entry with { IsLive = isLive };
        if (hasHistory && IsBuilt)
            Remember(_states, StatesMax);
        _sum += after - before;
        return entry with { IsLive = isLive, Step = ++_step };
    }

    private void Remember(Queue<(ulong, long)> states, int countMax)
    {
        if (states.Count == countMax)
            states.Dequeue();
        states.Enqueue((Digest, _step));
    }

    private void ForgetOlderHalf()
    {
        foreach ((byte[] key, PrefixIndexEntry entry) in _entries
            .Where(static entry => entry.Value.Fingerprint == 0)
            .OrderBy(static entry => entry.Value.Step)
            .Take((_deleted + 1) / 2).ToArray())
        {
            _entries.Remove(key);
            (_oldestStep, _deleted) = (Math.Max(_oldestStep, entry.Step), _deleted - 1);
        }
    }
}
