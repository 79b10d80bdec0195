using Torc.Server.Platform.Settings;
using Torc.Server.Services.Backups.Destinations;

namespace Torc.Server.Services.Backups.Repository;

/// <summary>What the place has of one segment.</summary>
/// <param name="Pieces">One after the other, from the segment's start.</param>
internal sealed record LedgerEntry(int Shard, long Sequence, List<SegmentChunk> Pieces)
{
    /// <summary>So many of its bytes were read back, and found right.</summary>
    public int VerifiedBytes { get; set; }

    public long VerifiedMs { get; set; }

    /// <summary>In this run the pieces were compared with the file: a log may have been cut, or made anew.</summary>
    internal bool IsOfThisLog { get; set; }

    internal int SentBytes => Pieces.Count == 0 ? 0 : Pieces[^1].End;

    /// <summary>Forgets a piece and all behind it; none for -1.</summary>
    internal void CutAt(int index)
    {
        if (index < 0)
            return;
        Pieces.RemoveRange(index, Pieces.Count - index);
        VerifiedBytes = 0;
    }
}

/// <summary>What a node has sent, so that it sends nothing twice, also after a restart. It is only a saving: a file that is missing, damaged or behind does no harm.</summary>
internal sealed class UploadLedger
{
    private readonly string _path;
    private readonly Dictionary<(int Shard, long Sequence), LedgerEntry> _entries = [];

    internal UploadLedger(string path)
    {
        _path = path;
        try
        {
            if (File.Exists(path))
                _entries = ChecksummedJson.Decode<LedgerEntry[]>(File.ReadAllBytes(path), path).ToDictionary(static entry => (entry.Shard, entry.Sequence));
        }
        catch (Exception error) when (error is BackupException or IOException or UnauthorizedAccessException)
        {
            // Everything is sent again.
        }
    }

    internal IEnumerable<SegmentChunk> Pieces => _entries.Values.SelectMany(static entry => entry.Pieces);

    internal LedgerEntry Of(int shard, long sequence)
    {
        if (!_entries.TryGetValue((shard, sequence), out LedgerEntry? entry))
            _entries.Add((shard, sequence), entry = new LedgerEntry(shard, sequence, []));
        return entry;
    }

    /// <summary>Forgets pieces that the destination does not have, and the later ones of their segments.</summary>
    internal void Forget(HashSet<SegmentChunk> missing)
    {
        foreach (LedgerEntry entry in _entries.Values)
            entry.CutAt(entry.Pieces.FindIndex(missing.Contains));
    }

    /// <summary>Forgets the segments that a log has no more.</summary>
    internal void Compare(LogState log)
    {
        HashSet<long> there = [.. log.Segments.Select(static segment => segment.Sequence)];
        foreach ((int Shard, long Sequence) key in _entries.Keys.Where(key => key.Shard == log.Shard && !there.Contains(key.Sequence)).ToArray())
            _entries.Remove(key);
    }

    /// <summary>Forgets the shards that the node no longer has, so that their pieces can be deleted.</summary>
    internal void ForgetShardsFrom(int count)
    {
        foreach ((int, long) key in _entries.Keys.Where(key => key.Shard >= count).ToArray())
            _entries.Remove(key);
    }

    internal void Save()
    {
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(_path)!);
            AtomicFile.Replace(_path, ChecksummedJson.Encode(_entries.Values.ToArray()));
        }
        catch (Exception error) when (error is SettingException or IOException or UnauthorizedAccessException)
        {
            // The disk is full. The file stays as it was.
        }
    }
}
