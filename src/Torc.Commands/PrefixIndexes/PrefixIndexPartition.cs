// One partition's keys in a prefix index, each with a fingerprint of its row.
//
// Invariant: the digest is the sum of the fingerprints of the live keys. It therefore identifies a state by its
// content, and replicas that hold the same writes have the same digest, however the writes reached them. With history
// enabled, the index can list the keys that have changed since one of its earlier states, even if the watcher got that
// state's digest from another replica.

using System.Runtime.InteropServices;
using Torc.Node.Clients.PubSub;

namespace Torc.Commands.PrefixIndexes;

/// <param name="Mark">The row's fingerprint, or 0 if the key was deleted.</param>
/// <param name="EndMs">The expiry time, or <see cref="long.MaxValue"/> for none.</param>
/// <param name="Counts">Whether the key exists and has not expired.</param>
/// <param name="Step">The sequence number of the key's last change.</param>
internal readonly record struct PrefixIndexEntry(ulong Mark, long EndMs, byte[] Note, bool Counts, long Step);

internal sealed class PrefixIndexPartition(ulong seed, bool hasHistory)
{
    /// <summary>
    /// The history keeps the most recent states and, separately, the states most recently reported to watchers, so that
    /// a frequently written key cannot evict the latter.
    /// </summary>
    private const int StatesMax = 512, ToldMax = 64;

    /// <summary>The minimum number of deleted keys that the history retains.</summary>
    private const int GoneMin = 1_024;

    private readonly Dictionary<byte[], PrefixIndexEntry> _entries = new(new NameComparer(seed));
    private readonly Queue<(ulong Digest, long Step)> _states = [], _told = [];
    private ulong _sum;
    private long _step, _oldestStep, _lastToldStep = -1;
    private long _wallMs, _sinceMs, _untilMs = long.MaxValue; // No key expires between _sinceMs and _untilMs.
    private int _gone;

    /// <summary>Whether the initial scan has visited all rows.</summary>
    public bool IsBuilt { get; set; }

    /// <summary>How many times the index has been reset.</summary>
    public int Resets { get; private set; }

    /// <summary>Keys whose rows have to be loaded before they can be indexed.</summary>
    public Queue<byte[]> Unread { get; } = [];

    /// <summary>The last failure to load the first key in <see cref="Unread"/>, with its time.</summary>
    public (string Error, long Micros)? Failure { get; set; }

    public bool IsReady => IsBuilt && Unread.Count == 0;

    /// <summary>
    /// The digest of the live keys, or 0 if there are none. It has only 48 bits, because a watcher carries one for each
    /// partition.
    /// </summary>
    public ulong Digest => _sum & Revision.DigestMask;

    /// <summary>The number of entries, including deleted keys.</summary>
    public int Count => _entries.Count;

    /// <summary>The live keys, in no particular order.</summary>
    public IEnumerable<KeyValuePair<byte[], PrefixIndexEntry>> Present => _entries.Where(static entry => entry.Value.Counts);

    /// <param name="mark">The row's fingerprint, or 0 if the key was deleted.</param>
    public void Set(ReadOnlySpan<byte> key, ulong mark, long endMs, ReadOnlySpan<byte> note)
    {
        Dictionary<byte[], PrefixIndexEntry>.AlternateLookup<ReadOnlySpan<byte>> byName = _entries.GetAlternateLookup<ReadOnlySpan<byte>>();
        bool isKnown = byName.TryGetValue(key, out PrefixIndexEntry old);
        if (old.Mark == mark && (mark == 0 || old.EndMs == endMs))
            return;
        _gone += (mark == 0 ? 1 : 0) - (isKnown && old.Mark == 0 ? 1 : 0);
        byName[key] = Changed(old, old with { Mark = mark, EndMs = endMs, Note = note.ToArray() });
        if (_gone > 2 * Math.Max(hasHistory ? GoneMin : 0, _entries.Count - _gone))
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
        Unread.Clear();
        Resets++;
    }

    /// <summary>
    /// Reevaluates which keys have expired as of the given time, which may be earlier than in the previous call.
    /// </summary>
    public void MoveTo(long wallMs)
    {
        _wallMs = wallMs;
        if (wallMs >= _sinceMs && wallMs < _untilMs)
            return;
        (_sinceMs, _untilMs) = (0, long.MaxValue);
        foreach (byte[] key in _entries.Keys)
        {
            ref PrefixIndexEntry entry = ref CollectionsMarshal.GetValueRefOrNullRef(_entries, key);
            entry = Changed(entry, entry);
        }
    }

    /// <summary>Returns the current digest, and remembers that this state was reported to a watcher.</summary>
    public ulong Tell()
    {
        if (_lastToldStep != _step)
            Remember(_told, ToldMax);
        _lastToldStep = _step;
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
        long since = digest == 0 ? 0 : _told.Concat(_states).Where(state => state.Digest == digest).Select(static state => state.Step).DefaultIfEmpty(-1).Max();
        if (digest != 0 && since < _oldestStep)
            return null;
        List<(byte[] Key, bool IsThere)> changed = [.. _entries
            .Where(entry => digest == 0 ? entry.Value.Counts : entry.Value.Step > since)
            .Select(static entry => (entry.Key, entry.Value.Counts))];
        changed.Sort(static (one, other) => one.Key.AsSpan().SequenceCompareTo(other.Key));
        return changed;
    }

    /// <summary>
    /// Updates the digest and the history for an entry that replaces an old one, and returns the entry to store.
    /// </summary>
    private PrefixIndexEntry Changed(PrefixIndexEntry old, PrefixIndexEntry entry)
    {
        bool counts = entry.Mark != 0 && entry.EndMs > _wallMs;
        if (counts)
            _untilMs = Math.Min(_untilMs, entry.EndMs);
        else if (entry.Mark != 0)
            _sinceMs = Math.Max(_sinceMs, entry.EndMs);
        (ulong before, ulong after) = (old.Counts ? old.Mark : 0, counts ? entry.Mark : 0);
        if (before == after)
            return entry with { Counts = counts };
        if (hasHistory && IsBuilt)
            Remember(_states, StatesMax);
        _sum += after - before;
        return entry with { Counts = counts, Step = ++_step };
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
            .Where(static entry => entry.Value.Mark == 0)
            .OrderBy(static entry => entry.Value.Step)
            .Take((_gone + 1) / 2).ToArray())
        {
            _entries.Remove(key);
            (_oldestStep, _gone) = (Math.Max(_oldestStep, entry.Step), _gone - 1);
        }
    }
}
