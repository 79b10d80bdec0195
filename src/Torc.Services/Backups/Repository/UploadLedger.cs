using Torc.Platform.Settings;
using Torc.Services.Backups.Destinations;

namespace Torc.Services.Backups.Repository;

/// <summary>The pieces (uploaded byte ranges) of one log segment that the destination has.</summary>
/// <param name="Pieces">Contiguous pieces, beginning at the start of the segment.</param>
internal sealed record LedgerEntry(int Shard, long Sequence, List<SegmentPiece> Pieces)
{
    /// <summary>The number of bytes that were read back and verified.</summary>
    public int VerifiedBytes { get; set; }

    public long VerifiedMs { get; set; }

    /// <summary>
    /// Whether the pieces have been compared with the segment file since the node started. That is necessary because
    /// the log may have been truncated or recreated.
    /// </summary>
    internal bool MatchesFile { get; set; }

    internal int SentBytes => Pieces.Count == 0 ? 0 : Pieces[^1].End;

    /// <summary>Forgets the piece at an index and all later pieces. It does nothing for -1.</summary>
    internal void TruncateAt(int index)
    {
        if (index < 0)
            return;
        Pieces.RemoveRange(index, Pieces.Count - index);
        VerifiedBytes = 0;
    }
}

/// <summary>
/// Records which data a node has uploaded, so that nothing is uploaded twice, even after a restart. It is only an
/// optimization, so a missing, damaged or stale ledger file is harmless.
/// </summary>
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
            // Start with an empty ledger, and upload everything again.
        }
    }

    internal IEnumerable<SegmentPiece> Pieces => _entries.Values.SelectMany(static entry => entry.Pieces);

    internal LedgerEntry Of(int shard, long sequence)
    {
        if (!_entries.TryGetValue((shard, sequence), out LedgerEntry? entry))
            _entries.Add((shard, sequence), entry = new LedgerEntry(shard, sequence, []));
        return entry;
    }

    /// <summary>Forgets pieces that the destination does not have, and the later ones of their segments.</summary>
    internal void Forget(HashSet<SegmentPiece> missing)
    {
        foreach (LedgerEntry entry in _entries.Values)
            entry.TruncateAt(entry.Pieces.FindIndex(missing.Contains));
    }

    /// <summary>Forgets the segments that are no longer in a log.</summary>
    internal void Prune(LogState log)
    {
        HashSet<long> existing = [.. log.Segments.Select(static segment => segment.Sequence)];
        foreach ((int Shard, long Sequence) key in _entries.Keys.Where(key => key.Shard == log.Shard && !existing.Contains(key.Sequence)).ToArray())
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
            // The disk is probably full. The previous ledger file remains valid.
        }
    }
}
