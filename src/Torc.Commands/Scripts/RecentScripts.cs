using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Torc.Scripts;

namespace Torc.Commands.Scripts;

/// <summary>
/// Compiled scripts by hash, of which the least recently used is evicted. All event loops use it concurrently.
/// An eviction visits all entries, which costs less than compiling the script that caused it.
/// </summary>
internal sealed class RecentScripts(int countMax)
{
    /// <summary>The total size of the sources. The newest script stays even if it is larger.</summary>
    public const int SourceBytesMax = 64 << 20;

    private readonly ConcurrentDictionary<string, Entry> _byHash = new(StringComparer.Ordinal);
    private long _uses, _sourceBytes;

    public int Count => _byHash.Count;

    public bool TryFind(ReadOnlySpan<char> hash, [NotNullWhen(true)] out CompiledScript? script)
    {
        script = null;
        if (!_byHash.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(hash, out Entry? entry))
            return false;
        if (entry.LastUse != Volatile.Read(ref _uses))
            entry.LastUse = Interlocked.Increment(ref _uses);
        script = entry.Script;
        return true;
    }

    public void Add(CompiledScript script)
    {
        if (!_byHash.TryAdd(script.Hash, new Entry(script) { LastUse = Interlocked.Increment(ref _uses) }))
            return;
        Interlocked.Add(ref _sourceBytes, script.Source.Length);
        while ((Count > countMax || Volatile.Read(ref _sourceBytes) > SourceBytesMax)
            && _byHash.Values.Where(other => other.Script != script).MinBy(static other => other.LastUse) is { } oldest)
            Remove(oldest.Script.Hash);
    }

    public void Remove(string hash)
    {
        if (_byHash.TryRemove(hash, out Entry? removed))
            Interlocked.Add(ref _sourceBytes, -removed.Script.Source.Length);
    }

    public void Clear()
    {
        foreach (string hash in _byHash.Keys)
            Remove(hash);
    }

    private sealed class Entry(CompiledScript script)
    {
        public CompiledScript Script => script;

        public long LastUse { get; set; }
    }
}
