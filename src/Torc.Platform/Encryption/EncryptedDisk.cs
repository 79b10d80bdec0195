using Torc.Base;
using Torc.Platform.Disks;
using Torc.Storage.Disk;

namespace Torc.Platform.Encryption;

/// <summary>
/// An <see cref="IDisk"/> wrapper that encrypts the files containing records (<see cref="LogFiles"/>). The store sees
/// the same names, offsets and lengths as without encryption. A file gets a new salt (<see cref="StoredName"/>), and
/// therefore a new key stream, each time it is reused.
/// A file is <i>outdated</i> if it does not match the current key, for example because it is unencrypted or uses a
/// previous key. The store compacts such a segment, and its file becomes a <i>spare</i> (a file kept for reuse), which
/// is overwritten with zeros. Thread-safe, provided that no two threads modify the same file name.
/// </summary>
internal sealed class EncryptedDisk : IDisk
{
    private const int ZerosBytes = 1 << 20;

    private readonly IDisk _disk;
    private readonly KeyRing _keys;
    private readonly string _path;
    private readonly Lock _gate = new();
    private readonly Dictionary<string, Entry> _entries = new(StringComparer.Ordinal);

    /// <summary>
    /// Lists the existing files without changing them. Throws <see cref="DataDirectoryException"/> if two files have
    /// the same logical name.
    /// </summary>
    /// <param name="disk">The underlying disk. No other code may create or rename record files on it.</param>
    /// <param name="keys">The keys for reading and writing.</param>
    /// <param name="path">The directory's path, for error messages.</param>
    internal EncryptedDisk(IDisk disk, KeyRing keys, string path)
    {
        (_disk, _keys, _path) = (disk, keys, path);
        foreach (DiskFileInfo file in disk.List())
        {
            StoredName stored = StoredName.Parse(file.Name);
            if (LogFiles.HoldsRecords(stored.Name) && !_entries.TryAdd(stored.Name, new Entry(stored, file.Length, IsUnwritten: false)))
                throw new DataDirectoryException(
                    $"{path} contains both {_entries[stored.Name].Stored.OnDisk} and {file.Name}, so one data "
                        + "directory was copied over another. Nothing was changed. Copy the data into an empty "
                        + "directory instead.");
        }
    }

    public long FreeBytes => _disk.FreeBytes;

    /// <summary>The key ID of each outdated file, and its length at startup.</summary>
    internal List<(string KeyId, long Bytes)> Outdated
    {
        get
        {
            lock (_gate)
                return [.. _entries.Values.Where(entry => IsOutdated(entry.Stored)).Select(static entry => (entry.Stored.KeyId, entry.Bytes))];
        }
    }

    internal bool HasEncryptedFile => Stored().Any(static stored => stored.IsEncrypted);

    /// <summary>
    /// Throws <see cref="DataDirectoryException"/> if a file needs a key that is missing. Spares are skipped, because
    /// they are never read.
    /// </summary>
    internal void CheckKeys()
    {
        foreach (StoredName stored in Stored().Where(static stored => stored.IsEncrypted && !LogFiles.IsSpare(stored.Name)))
            KeyOf(stored);
    }

    /// <summary>
    /// Erases the outdated spares. Call it after the store has opened, and before its maintenance starts.
    /// </summary>
    internal void EraseOutdatedSpares()
    {
        foreach (StoredName stored in Stored().Where(static stored => LogFiles.IsSpare(stored.Name)))
            EraseIfOutdated(stored.Name);
    }

    public IReadOnlyList<DiskFileInfo> List() =>
        [.. _disk.List().Select(static file => file with { Name = StoredName.Parse(file.Name).Name })
            .OrderBy(static file => file.Name, StringComparer.Ordinal)];

    public IDiskFile Open(string name)
    {
        Entry entry;
        bool isOutdated;
        lock (_gate)
        {
            if (!_entries.TryGetValue(name, out entry))
                return _disk.Open(name);
            _entries[name] = entry with { IsUnwritten = false };
            // A segment also counts as outdated if its hint file (its index of keys) is.
            isOutdated = IsOutdated(entry.Stored)
                || (LogFiles.HintOf(name) is { } hint && _entries.TryGetValue(hint, out Entry index)
                && IsOutdated(index.Stored));
        }
        KeyStream? stream = StreamOf(entry.Stored);
        return new EncryptedFile(_disk.Open(entry.Stored.OnDisk), stream, entry.IsUnwritten) { IsOutdated = isOutdated };
    }

    public DiskOutcome Create(string name, long length, out IDiskFile? file) => CreateFile(name, length, writesZeros: true, out file);

    public DiskOutcome Allocate(string name, long length, out IDiskFile? file) => CreateFile(name, length, writesZeros: false, out file);

    public void Rename(string from, string to)
    {
        if (LogFiles.IsSpare(from))
        {
            EraseIfOutdated(from);
            Move(from, StoredName.Generate(to, _keys.Current), isUnwritten: true);
        }
        else if (LogFiles.IsSpare(to))
        {
            Move(from, Find(from) with { Name = to }, isUnwritten: false);
            EraseIfOutdated(to);
        }
        else
        {
            Check.That(!LogFiles.HoldsRecords(from) && !LogFiles.HoldsRecords(to));
            _disk.Rename(from, to);
        }
    }

    public void Delete(string name)
    {
        _disk.Delete(Find(name).OnDisk);
        if (!LogFiles.HoldsRecords(name))
            return;

        // The next file with this name gets another salt, and so another name on disk. Without this sync, both could
        // exist after a power loss.
        _disk.SyncDirectory();
        lock (_gate)
            _entries.Remove(name);
    }

    /// <summary>Called before a segment is removed. Returns whether its file may be reused.</summary>
    public bool ReleaseForReuse(string name, int usedBytes) => _disk.ReleaseForReuse(Find(name).OnDisk, usedBytes);

    public void SyncDirectory() => _disk.SyncDirectory();

    private DiskOutcome CreateFile(string name, long length, bool writesZeros, out IDiskFile? file)
    {
        bool holdsRecords = LogFiles.HoldsRecords(name);
        StoredName stored = StoredName.Generate(name, holdsRecords ? _keys.Current : null);
        lock (_gate)
        {
            if (_entries.ContainsKey(name))
                throw new DiskFailedException($"create of {Path.Combine(_path, name)} failed: the file already exists");
        }
        DiskOutcome outcome = writesZeros ? _disk.Create(stored.OnDisk, length, out file) : _disk.Allocate(stored.OnDisk, length, out file);
        if (!holdsRecords)
            return outcome;
        if (outcome != DiskOutcome.Done)
        {
            _disk.SyncDirectory(); // The file may have been created and deleted again. See Delete.
            return outcome;
        }
        lock (_gate)
            _entries.Add(name, new Entry(stored, length, IsUnwritten: false));
        file = new EncryptedFile(file!, StreamOf(stored), isWritable: true);
        return outcome;
    }

    /// <summary>
    /// Erases an outdated spare, which still contains its old records. The file keeps its old key ID until the zeros
    /// are durable, so that the next start erases it again after a crash.
    /// </summary>
    private void EraseIfOutdated(string spare)
    {
        StoredName stored = Find(spare);
        if (!IsOutdated(stored))
            return;
        _disk.SyncDirectory(); // Persist the rename first, so that a crash cannot bring the file back as a segment.
        using (IDiskFile file = _disk.Open(stored.OnDisk))
        {
            Erase(file);
            file.Sync();
        }
        Move(spare, StoredName.Generate(spare, _keys.Current), isUnwritten: false);
        _disk.SyncDirectory();
    }

    private static void Erase(IDiskFile file)
    {
        long length = file.Length;
        byte[] zeros = new byte[Math.Min(length, ZerosBytes)];
        for (long offset = 0; offset < length; offset += ZerosBytes)
        {
            if (file.Write(offset, zeros.AsSpan(0, (int)Math.Min(ZerosBytes, length - offset))) == DiskOutcome.Done)
                continue;

            // On a full copy-on-write file system, even an overwrite fails. Truncate and extend the file instead, which
            // frees its blocks until they are written again.
            if (file.SetLength(offset) != DiskOutcome.Done || file.SetLength(length) != DiskOutcome.Done)
                throw new DiskFailedException(
                    "a spare log file cannot be overwritten or truncated because the disk is full");
            return;
        }
    }

    private void Move(string from, StoredName to, bool isUnwritten)
    {
        Check.That(from == to.Name || !Stored().Any(stored => stored.Name == to.Name));
        _disk.Rename(Find(from).OnDisk, to.OnDisk);
        lock (_gate)
        {
            _entries.Remove(from, out Entry entry);
            _entries[to.Name] = new Entry(to, entry.Bytes, isUnwritten);
        }
    }

    private StoredName Find(string name)
    {
        lock (_gate)
            return _entries.TryGetValue(name, out Entry entry) ? entry.Stored : new StoredName(name, "", "");
    }

    private List<StoredName> Stored()
    {
        lock (_gate)
            return [.. _entries.Values.Select(static entry => entry.Stored)];
    }

    private bool IsOutdated(StoredName stored) => stored.KeyId != (_keys.Current?.Id ?? "");

    private KeyStream? StreamOf(StoredName stored) => stored.IsEncrypted ? KeyOf(stored).StreamOf(Convert.FromHexString(stored.Salt)) : null;

    private EncryptionKey KeyOf(StoredName stored) =>
        _keys.Find(stored.KeyId) ?? throw new DataDirectoryException(
            $"{Path.Combine(_path, stored.OnDisk)} is encrypted with key {stored.KeyId}, {_keys.WhyMissing()}");

    /// <param name="Stored">The file's name, key ID and salt.</param>
    /// <param name="Bytes">The file's length when it was first listed or created.</param>
    /// <param name="IsUnwritten">Whether the file has a new salt, and has not been opened since.</param>
    private readonly record struct Entry(StoredName Stored, long Bytes, bool IsUnwritten);
}
