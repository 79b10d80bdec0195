using Torc.Core.Rows.Chunks;

namespace Torc.Node.Replication.Chunks;

/// <summary>
/// Tracks which of a key's unreferenced chunks a reader may still need. A reader asks for one chunk at a time, without
/// saying which version of the value it is reading.
/// <para>
/// A chunk of a recently replaced string identifies its version, so only that version is retained. Otherwise, reads of
/// a key that is overwritten all the time would retain every version. Any other chunk retains all of the key's chunks,
/// because checkpoints release the chunks of one version at different times.
/// </para>
/// </summary>
internal sealed class ChunkReaders(ShardForChunks shard)
{
    private readonly List<ReplacedString> _strings = [];
    private long _allReadUntilMicros;

    /// <summary>The end of a grace period that starts now.</summary>
    private long GraceEndMicros => shard.Deadline(ChunkSweep.ReleasedGraceMs(shard));

    public void OnStringReplaced(ChunkManifest manifest) => _strings.Add(new([.. manifest.AllChunks], GraceEndMicros));

    /// <summary>Called when a chunk is read that the key's row does not refer to.</summary>
    public void OnRead(ChunkId chunk)
    {
        List<ReplacedString> versions = _strings.FindAll(version => version.Chunks.Contains(chunk));
        foreach (ReplacedString version in versions)
            version.ReadUntilMicros = GraceEndMicros;
        if (versions.Count == 0)
            _allReadUntilMicros = GraceEndMicros;
    }

    public bool MayNeed(ChunkId chunk)
    {
        long nowMicros = shard.Now.MonotonicMicros;
        foreach (ReplacedString version in _strings)
        {
            if (nowMicros < version.ReadUntilMicros && version.Chunks.Contains(chunk))
                return true;
        }
        return nowMicros < _allReadUntilMicros;
    }

    /// <summary>
    /// Forgets the strings whose chunks have had time to be deleted, and those that are read for longer than allowed.
    /// </summary>
    public void Prune()
    {
        long unreadMicros = shard.Deadline(-ChunkSweep.ReleasedGraceMs(shard));
        long oldestMicros = shard.Deadline(-ChunkSweep.UnusedGraceMs(shard));
        _strings.RemoveAll(version => version.GraceEndMicros < oldestMicros
            || Math.Max(version.GraceEndMicros, version.ReadUntilMicros) < unreadMicros);
    }

    private sealed record ReplacedString(HashSet<ChunkId> Chunks, long GraceEndMicros)
    {
        public long ReadUntilMicros { get; set; }
    }
}
