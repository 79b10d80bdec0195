// The keys of one partition in a roster.
//
// Invariant: the digest is the sum of the marks of the keys that count. So it names a state by its content, and copies that hold the same writes have the same one, whatever
// way the writes took. With a history it can tell which keys have changed since a state that it has had, also when another copy told of that state.

using System.Runtime.InteropServices;
using Torc.Node.Clients.PubSub;

namespace Torc.Commands.PrefixIndexes;

/// <param name="Mark">0: the key is gone.</param>
/// <param name="EndMs">When it expires; <see cref="long.MaxValue"/>: never.</param>
/// <param name="Counts">It is there, and has not expired.</param>
/// <param name="Step">Of its last change.</param>
internal readonly record struct PrefixIndexEntry(ulong Mark, long EndMs, byte[] Note, bool Counts, long Step);

internal sealed class PrefixIndexPartition(ulong seed, bool hasHistory)
{
    /// <summary>States that are remembered: the last ones that it has had, and the last ones that it has told of. Those outlast a key that changes all the time.</summary>
    private const int StatesMax = 512, ToldMax = 64;

    /// <summary>Deleted keys that are remembered at least.</summary>
    private const int GoneMin = 1_024;

    private readonly Dictionary<byte[], PrefixIndexEntry> _entries = new(new NameComparer(seed));
    private readonly Queue<(ulong Digest, long Step)> _states = [], _told = [];
    private ulong _sum;
    private long _step, _oldestStep, _lastToldStep = -1;
    private long _wallMs, _sinceMs, _untilMs = long.MaxValue; // from one time up to the other the same keys count
    private int _gone;

    /// <summary>All rows were looked at.</summary>
    public bool IsBuilt { get; set; }

    /// <summary>Times that it was begun anew.</summary>
    public int Resets { get; private set; }

    /// <summary>Keys whose rows have to be loaded before they can be entered.</summary>
    public Queue<byte[]> Unread { get; } = [];

    /// <summary>The last failure to read the first of those keys, with its time.</summary>
    public (string Error, long Micros)? Failure { get; set; }

    public bool IsReady => IsBuilt && Unread.Count == 0;

    /// <summary>0 without keys. It is short, since a watcher carries one for each partition.</summary>
    public ulong Digest => _sum & Revision.DigestMask;

    /// <summary>Those that are gone included.</summary>
    public int Count => _entries.Count;

    /// <summary>In no order.</summary>
    public IEnumerable<KeyValuePair<byte[], PrefixIndexEntry>> Present => _entries.Where(static entry => entry.Value.Counts);

    /// <param name="mark">0: the key is gone.</param>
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

    /// <summary>Any row may look different now: it has to be built again. Keys that are found again count as changed.</summary>
    public void Reset()
    {
        foreach (byte[] key in _entries.Keys.ToArray())
            Set(key, 0, 0, default);
        IsBuilt = false;
        Unread.Clear();
        Resets++;
    }

    /// <summary>The keys count that have not expired by this time. It may be earlier than the one before.</summary>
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

    /// <summary>Somebody is told of the state as it is now: its digest.</summary>
    public ulong Tell()
    {
        if (_lastToldStep != _step)
            Remember(_told, ToldMax);
        _lastToldStep = _step;
        return Digest;
    }

    /// <summary>The keys that may differ from an earlier state, in order, and whether each is there. Null: it does not know that state.</summary>
    public List<(byte[] Key, bool IsThere)>? ChangedSince(ulong digest)
    {
        if (digest == Digest)
            return [];
        long since = digest == 0 ? 0 : _told.Concat(_states).Where(state => state.Digest == digest).Select(static state => state.Step).DefaultIfEmpty(-1).Max();
        if (digest != 0 && since < _oldestStep)
            return null;
        List<(byte[] Key, bool IsThere)> changed = [.. _entries.Where(entry => digest == 0 ? entry.Value.Counts : entry.Value.Step > since).Select(static entry => (entry.Key, entry.Value.Counts))];
        changed.Sort(static (one, other) => one.Key.AsSpan().SequenceCompareTo(other.Key));
        return changed;
    }

    /// <summary>Counts an entry in the place of the one before.</summary>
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
        foreach ((byte[] key, PrefixIndexEntry entry) in _entries.Where(static entry => entry.Value.Mark == 0).OrderBy(static entry => entry.Value.Step).Take((_gone + 1) / 2).ToArray())
        {
            _entries.Remove(key);
            (_oldestStep, _gone) = (Math.Max(_oldestStep, entry.Step), _gone - 1);
        }
    }
}
