using Torc.Base;
using Torc.Storage.Disk;
using Torc.Storage.Log;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage;

/// <summary>The state of one record in a <see cref="ColdRead"/>.</summary>
internal enum ColdState
{
    Pending,
    Intact,

    /// <summary>
    /// The record is unreadable or corrupt. Any bytes read are kept, because the key is often intact.
    /// </summary>
    Damaged,

    /// <summary>The segment was removed before the read, so the record must be looked up again.</summary>
    Stale,

    /// <summary>Only the start of the record was wanted and read, so its checksum has not been verified.</summary>
    StartOnly,
}

/// <summary>
/// A read of records that are only on disk. It is created under the shard's lock, run outside the lock on any thread,
/// and then passed as the <c>finished</c> argument when the original call is retried. It may also be abandoned.
/// Segment slots are reused, so each record references its segment object, which acts as a generation number. A result
/// is valid only while the key directory still has the address and the address still refers to the same segment.
/// </summary>
public sealed class ColdRead
{
    /// <summary>The size of the first read. Most records fit, so they need no second read.</summary>
    private const int FirstReadBytes = 4096;

    /// <summary>
    /// The size of the first non-blocking read. It is smaller because a second read from the page cache costs less than
    /// copying unneeded bytes.
    /// </summary>
    private const int FirstInlineReadBytes = 512;

    /// <summary>The size of the first read if only the start of a record is wanted.</summary>
    private const int FirstStartReadBytes = 512;

    /// <summary>The start of a record includes its key and at least this much of its row.</summary>
    private const int RowStartBytesMin = 256;

    /// <summary>
    /// Failed or corrupt reads are retried, because the fault may be transient and there may be no other replica to
    /// fetch the record from.
    /// </summary>
    internal const int AttemptsMax = 3;

    /// <summary>
    /// The maximum number of records to read inline on the calling thread, which has other requests to serve. Key
    /// lookups stay within this limit, and scans usually exceed it.
    /// </summary>
    private const int InlineRecordsMax = 4;

    /// <summary>Copying a longer record inline would take more time than handing the read to another thread.</summary>
    private const int InlineBytesMax = 64 << 10;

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

    /// <summary>
    /// Creates an instance that reads no records, and instead runs work that is too slow to do under the shard's lock.
    /// The work must not access the shard's state.
    /// </summary>
    public static ColdRead Offload(Action work, bool buildsLargeValue = false) =>
        new(0, null) { _work = work, BuildsLargeValue = buildsLargeValue };

    /// <summary>Whether the offloaded work builds a large value, whose memory stays in use afterward.</summary>
    public bool BuildsLargeValue { get; private init; }

    /// <summary>A search that runs along with the reads, so that later scans need fewer of them.</summary>
    internal HintSearch? Search { get; set; }

    /// <summary>Whether this read includes a long, optional search for keys.</summary>
    public bool HasSearch => Search is not null;

    /// <summary>Leaves the search to a later read.</summary>
    public void PostponeSearch()
    {
        Search?.WasPostponed = true;
        Search = null;
    }

    /// <summary>Whether long records are read into pooled arrays, which <see cref="Release"/> returns.</summary>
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
            record.State = ColdState.Stale;
        }
    }

    /// <summary>Whether the store's statistics include this read, which may be passed back more than once.</summary>
    internal bool IsCountedInStatistics { get; set; }

    /// <summary>Like <see cref="IsCountedInStatistics"/>, but for the code that uses the store.</summary>
    public bool IsCountedByOwner { get; set; }

    /// <summary>
    /// Whether a read failed with an I/O error, in which case the record on disk may still be intact.
    /// </summary>
    public bool HasIoError => _records.Values.Any(static record => record.HasIoError);

    /// <summary>
    /// Performs the reads. An unreadable record does not cause an exception; the retried call returns
    /// <see cref="FindOutcome.Damaged"/> instead.
    /// </summary>
    public void Run(IDisk disk)
    {
        _work?.Invoke();
        Search?.Run(disk);
        foreach (ColdRecord record in _records.Values)
        {
            if (record.State == ColdState.Pending)
                Read(record, mayWait: true);
        }
    }

    /// <summary>
    /// Tries to read a few small records from the page cache without blocking, which is cheaper than waking an I/O
    /// thread. Returns false if the caller must still call <see cref="Run"/>.
    /// </summary>
    public bool TryRunInline()
    {
        if (_records.Count > InlineRecordsMax || _work is not null || HasSearch)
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

    internal void Add(long address, Segment segment, int offset, bool wantsOnlyStart = false) =>
        _records[address] = new ColdRecord(segment, offset) { WantsOnlyStart = wantsOnlyStart };

    /// <summary>Like <see cref="Get"/>, for a record of which only the start was read.</summary>
    internal ColdRecord? GetStart(long address, Segment segment) =>
        _records.TryGetValue(address, out ColdRecord? record) && record.Segment == segment
            && record.State == ColdState.StartOnly ? record : null;

    /// <summary>
    /// Returns the record that was read from an address, if the address still refers to the same segment.
    /// </summary>
    internal ColdRecord? Get(long address, Segment segment) =>
        _records.TryGetValue(address, out ColdRecord? record) && record.Segment == segment
            && record.State is ColdState.Intact or ColdState.Damaged ? record : null;

    /// <summary>Returns the location of the first damaged record, or null if there is none.</summary>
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

    /// <summary>
    /// Passes the intact records to <see cref="Suspects"/>, which checks whether they were overwritten while they were
    /// unreadable. Returns true if any was removed from the key directory.
    /// </summary>
    internal bool ResolveSuspects(Suspects suspects)
    {
        bool removedAny = false;
        foreach (ColdRecord record in _records.Values)
        {
            if (record.State == ColdState.Intact)
                removedAny |= suspects.Resolve(record.Segment, record.Offset, record.Record, record.Header);
        }
        return removedAny;
    }

    private void Read(ColdRecord record, bool mayWait)
    {
        if (!record.Segment.TryEnterRead())
        {
            record.State = ColdState.Stale;
            return;
        }
        int attempts = mayWait ? AttemptsMax : 1;
        try
        {
            do
                ReadOnce(record, mayWait);
            while (--attempts > 0 && record.State == ColdState.Damaged);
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
        int firstBytes = record.WantsOnlyStart ? FirstStartReadBytes : mayWait ? FirstReadBytes : FirstInlineReadBytes;
        byte[] bytes = new byte[Math.Min(firstBytes, room)];
        record.State = ColdState.Damaged;
        if (!TryFill(bytes, record, mayWait))
            return;
        record.Bytes = bytes;
        record.IsPooled = false;
        if (!RecordCodec.TryReadHeader(bytes, room, out RecordHeader header))
            return;
        record.Header = header;
        int startBytes = Math.Max(RecordCodec.HeaderBytes + header.KeyLength + RowStartBytesMin, bytes.Length);
        if (record.WantsOnlyStart && header.Size > startBytes)
        {
            ReadStart(record, startBytes, mayWait);
            return;
        }
        if (header.Size > bytes.Length)
        {
            if (!mayWait && header.Size > InlineBytesMax)
                return;
            bool isPooled = UsesPool && header.Size > FirstReadBytes;
            bytes = isPooled ? BytePool.Rent(header.Size) : GC.AllocateUninitializedArray<byte>(header.Size);
            if (!TryFill(bytes.AsSpan(0, header.Size), record, mayWait))
                return;
            record.IsPooled = isPooled;
        }
        record.Bytes = bytes;
        if (RecordCodec.IsIntact(record.Record, RecordCodec.ChecksumSeed(_logId, segment.Sequence, record.Offset)))
            record.State = ColdState.Intact;
    }

    /// <summary>Reads again if the key is so long that the first read does not have all of the start.</summary>
    private static void ReadStart(ColdRecord record, int startBytes, bool mayWait)
    {
        if (startBytes > record.Bytes.Length)
        {
            byte[] bytes = new byte[startBytes];
            if (!TryFill(bytes, record, mayWait))
                return;
            // The header comes from the first read, and the key's length must agree with it.
            record.Bytes.CopyTo(bytes, 0);
            record.Bytes = bytes;
        }
        record.State = ColdState.StartOnly;
    }

    private static bool TryFill(Span<byte> bytes, ColdRecord record, bool mayWait)
    {
        IDiskFile file = record.Segment.File!;
        if (!mayWait)
            return file.TryReadCached(record.Offset, bytes);
        record.HasIoError = file.Read(record.Offset, bytes) != DiskOutcome.Done;
        return !record.HasIoError;
    }
}

/// <summary>One record of a <see cref="ColdRead"/>.</summary>
internal sealed class ColdRecord(Segment segment, int offset)
{
    public Segment Segment { get; } = segment;

    public int Offset { get; } = offset;

    public bool WantsOnlyStart { get; init; }

    public ColdState State { get; set; }

    public byte[] Bytes { get; set; } = [];

    public bool IsPooled { get; set; }

    public bool HasIoError { get; set; }

    public RecordHeader Header { get; set; }

    public ReadOnlySpan<byte> Record => Bytes.AsSpan(0, Math.Min(Header.Size, Bytes.Length));

    /// <summary>Whether the record's key field equals this key, even if the record is damaged.</summary>
    public bool HoldsKey(ReadOnlySpan<byte> key) =>
        Bytes.Length >= RecordCodec.HeaderBytes + key.Length && RecordCodec.KeyLength(Bytes) == key.Length
            && Bytes.AsSpan(RecordCodec.HeaderBytes, key.Length).SequenceEqual(key);
}
