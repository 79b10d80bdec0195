using Torc.Base;
using Torc.Storage.Directory;

namespace Torc.Storage.Partitions;

/// <summary>The key directory (the hash index of records) of one (keyspace, partition), and its totals.</summary>
internal sealed class PartitionState(KeyDirectory directory)
{
    private long _records, _live, _withExpiry, _bytes, _withFieldExpiry;
    private Unsigned128 _versionMax;

    public KeyDirectory Directory { get; } = directory;

    public PartitionCounts Counts =>
        new(_records, _live, _withExpiry, _bytes, _versionMax) { WithFieldExpiry = _withFieldExpiry };

    public long Records => _records;

    public void Add(RecordFlags flags, long size, Unsigned128 version)
    {
        Change(flags, size, 1);
        NoteVersion(version);
    }

    public void NoteVersion(Unsigned128 version)
    {
        if (version > _versionMax)
            _versionMax = version;
    }

    public void Remove(RecordFlags flags, long size) => Change(flags, -size, -1);

    private void Change(RecordFlags flags, long bytes, int sign)
    {
        _records += sign;
        _bytes += bytes;
        if ((flags & RecordFlags.Tombstone) == 0)
            _live += sign;
        if ((flags & RecordFlags.HasDeadline) == 0) // a deadline is an expiry time
            return;
        _withExpiry += sign;
        if ((flags & RecordFlags.HasFieldDeadlines) != 0)
            _withFieldExpiry += sign;
    }
}
