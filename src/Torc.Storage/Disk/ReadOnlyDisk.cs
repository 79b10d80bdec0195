namespace Torc.Storage.Disk;

/// <summary>
/// Lets a store recover a log without changing it. The disk appears to be full, so the store starts no segment, and
/// the files that recovery would truncate, rename or delete stay as they are.
/// </summary>
public sealed class ReadOnlyDisk(IDisk disk, Action beforeRead) : IDisk
{
    private readonly Dictionary<string, string> _realNames = []; // maps pretended renames back to the names on disk

    public long FreeBytes => 0;

    /// <summary>Lists all files except spares, which are preallocated for future segments.</summary>
    public IReadOnlyList<DiskFileInfo> List() => [.. disk.List().Where(static file => !LogFiles.IsSpare(file.Name))];

    public IDiskFile Open(string name)
    {
        IDiskFile file = disk.Open(_realNames.GetValueOrDefault(name, name));
        return new FilePrefix(file, file.Length, beforeRead);
    }

    public DiskOutcome Create(string name, long length, out IDiskFile? file)
    {
        file = null;
        return DiskOutcome.Full;
    }

    public void Rename(string from, string to) => _realNames[to] = _realNames.GetValueOrDefault(from, from);

    public void Delete(string name)
    {
    }

    public void SyncDirectory()
    {
    }
}
