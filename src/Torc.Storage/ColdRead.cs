using Torc.Base;
using Torc.Storage.Disk;
using Torc.Storage.Log;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage;

/// <summary>How one record of a cold read turned out.</summary>
internal enum ColdState
{
    Pending,
    Intact,

    /// <summary>Its checksum is wrong; the bytes that are there are kept, since the key among them often is readable.</summary>
    Damaged,

    /// <summary>Its segment went away before the read: the record lies elsewhere now.</summary>
    Gone,
}

/// <summary>
/// A read of records that are not in memory. Made under the shard's lock, run outside it on any thread, then passed back to the call
/// that made it as <c>finished</c>. It may also simply be dropped. It holds the segment object itself, which is slot and
/// generation in one: what it read counts only while the directory still names that slot and the slot still holds that segment.
/// </summary>
public sealed class ColdRead
{
    /// <summary>Most records fit: one read instead of two.</summary>
    private const int FirstReadBytes = 4096;

    /// <summary>The same where nothing waits, and a second read costs less than to copy what nobody asked for.</summary>
    private const int FirstReadAtOnceBytes = 512;

    /// <summary>A read may fail, or bring wrong bytes, for a passing reason: an only copy has nobody to get the record from.</summary>
    internal const int AttemptsMax = 3;

    /// <summary>More records are not read by a thread that has others to serve: what a scan asks for, not a look-up.</summary>
    private const int AtOnceMax = 4;

    /// <summary>Copying a longer record would delay the calling thread more than handing it to another.</summary>
    private const int AtOnceBytesMax = 64 << 10;

    private readonly Dictionary<long, ColdRecord> _records = [];
    private readonly ulong _logId;
    private Action? _work;

    internal ColdRead(ulong logId, ColdRead? earlier)
    {
        _logId = logId;
        if (earlier == null)
            return;
        foreach ((long address, ColdRecord record) in earlier._records)
            _records.Add(address, record);
    }

    /// <summary>Reads nothing, and does other work that takes too long for a turn. That must touch nothing of the shard.</summary>
    public static ColdRead Aside(Action work, bool buildsValue = false) =>
        new(0, null) { _work = work, BuildsValue = buildsValue };

    /// <summary>The work builds a large value, so the memory that it allocates stays in use.</summary>
    public bool BuildsValue { get; private init; }

    /// <summary>From now on, long records go into pooled arrays, which <see cref="Release"/> returns.</summary>
    public bool UsesPool { get; set; }

    /// <summary>Returns the pooled arrays, and so invalidates views. A later lookup reads the records again.</summary>
    public void Release()
    {
        foreach (ColdRecord record in _records.Values)
        {
            if (!record.IsPooled)
                continue;
            BytePool.Return(record.Bytes);
            record.Bytes = [];
            record.IsPooled = false;
            record.State = ColdState.Gone;
        }
    }

    /// <summary>It was counted: the call that it is passed back to may look twice.</summary>
    internal bool IsCounted { get; set; }

    /// <summary>Lets the store's owner count the read only once too.</summary>
    public bool IsNoted { get; set; }

    /// <summary>The disk failed to read a record, whose bytes may therefore still be intact.</summary>
    public bool HasIoError => _records.Values.Any(static record => record.HasIoError);

    /// <summary>Reads. Never throws for a record that cannot be read: the call it is passed back to says <see cref="FindOutcome.Damaged"/>.</summary>
    public void Run(IDisk disk)
    {
        _work?.Invoke();
        foreach (ColdRecord record in _records.Values)
        {
            if (record.State == ColdState.Pending)
                Read(record, mayWait: true);
        }
    }

    /// <summary>
    /// The same for a few ordinary records that the system has in memory, which costs less than to wake a thread that may wait for the disk.
    /// False: <see cref="Run"/> has to follow.
    /// </summary>
    public bool TryRunAtOnce()
    {
        if (_records.Count > AtOnceMax || _work is not null)
            return false;
        foreach (ColdRecord record in _records.Values)
        {
            if (record.State != ColdState.Pending)
                continue;
            Read(record, mayWait: false);
            if (record.State == ColdState.Damaged)
            {
                record.State = ColdState.Pending;
                return false;
            }
        }
        return true;
    }

    internal void Add(long address, Segment segment, int offset) => _records[address] = new ColdRecord(segment, offset);

    /// <summary>The record that was read from an address, if that address still means the same segment.</summary>
    internal ColdRecord? Get(long address, Segment segment) =>
        _records.TryGetValue(address, out ColdRecord? record) && record.Segment == segment
            && record.State is ColdState.Intact or ColdState.Damaged ? record : null;

    /// <summary>Where the first damaged record of this read lies; null when none is.</summary>
    internal Damage? FirstDamage()
    {
        foreach (ColdRecord record in _records.Values)
        {
            if (record.State == ColdState.Damaged)
                return new Damage(FileNames.Segment(record.Segment.Sequence), record.Offset,
                    "a record cannot be read or has a wrong checksum");
        }
        return null;
    }

    /// <summary>What was read intact is a suspect no more. True: some of it left the directory.</summary>
    internal bool Settle(Suspects suspects)
    {
        bool left = false;
        foreach (ColdRecord record in _records.Values)
        {
            if (record.State == ColdState.Intact)
                left |= suspects.Settle(record.Segment, record.Offset, record.Record, record.Header);
        }
        return left;
    }

    private void Read(ColdRecord record, bool mayWait)
    {
        if (!record.Segment.TryEnterRead())
        {
            record.State = ColdState.Gone;
            return;
        }
        int attempts = mayWait ? AttemptsMax : 1;
        try
        {
            for (int attempt = 0; attempt < attempts && record.State != ColdState.Intact; attempt++)
                ReadOnce(record, mayWait);
        }
        finally
        {
            record.Segment.ExitRead();
        }
    }

    private void ReadOnce(ColdRecord record, bool mayWait)
    {
        Segment segment = record.Segment;
        int room = segment.End - record.Offset;
        byte[] bytes = new byte[Math.Min(mayWait ? FirstReadBytes : FirstReadAtOnceBytes, room)];
        record.State = ColdState.Damaged;
        if (!TryFill(bytes, record, mayWait))
            return;
        record.Bytes = bytes;
        record.IsPooled = false;
        if (!RecordCodec.TryReadHeader(bytes, room, out RecordHeader header))
            return;
        record.Header = header;
        if (header.Size > bytes.Length)
        {
            if (!mayWait && header.Size > AtOnceBytesMax)
                return;
            bool isPooled = UsesPool && header.Size > FirstReadBytes;
            bytes = isPooled ? BytePool.Rent(header.Size) : GC.AllocateUninitializedArray<byte>(header.Size);
            if (!TryFill(bytes.AsSpan(0, header.Size), record, mayWait))
                return;
            record.IsPooled = isPooled;
        }
        record.Bytes = bytes;
        if (RecordCodec.IsIntact(record.Record, RecordCodec.Seed(_logId, segment.Sequence, record.Offset)))
            record.State = ColdState.Intact;
    }

    private static bool TryFill(Span<byte> bytes, ColdRecord record, bool mayWait)
    {
        IDiskFile file = record.Segment.File!;
        if (!mayWait)
            return file.TryReadAtOnce(record.Offset, bytes);
        record.HasIoError = file.Read(record.Offset, bytes) != DiskOutcome.Done;
        return !record.HasIoError;
    }
}

/// <summary>One record of a <see cref="ColdRead"/>.</summary>
internal sealed class ColdRecord(Segment segment, int offset)
{
    public Segment Segment { get; } = segment;

    public int Offset { get; } = offset;

    public ColdState State { get; set; }

    public byte[] Bytes { get; set; } = [];

    public bool IsPooled { get; set; }

    public bool HasIoError { get; set; }

    public RecordHeader Header { get; set; }

    public ReadOnlySpan<byte> Record => Bytes.AsSpan(0, Math.Min(Header.Size, Bytes.Length));

    /// <summary>Whether the record's bytes, damaged or not, hold exactly this key at the key's place.</summary>
    public bool HoldsKey(ReadOnlySpan<byte> key) =>
        Bytes.Length >= RecordCodec.HeaderBytes + key.Length && RecordCodec.KeyLength(Bytes) == key.Length
            && Bytes.AsSpan(RecordCodec.HeaderBytes, key.Length).SequenceEqual(key);
}
