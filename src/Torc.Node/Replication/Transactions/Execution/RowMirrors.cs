using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Transactions.Execution;

/// <summary>
/// Cached copies (mirrors) of large rows that other shards or nodes store. Without them, transactions on large rows of
/// two shards, such as a job queue and its event stream, would always need holds, which reserve the keys
/// pessimistically. A mirror is copied once, and every later fetch transfers only the differences recorded in the row's
/// <see cref="DifferenceLog"/>. A mirror may be stale, so the commit validates it like any other copy.
/// <code>
/// position  log ID 16 | number u64
/// update    from position | to position | digest u64 | checksum u32 | difference blobs, or the row if from is zero
/// </code>
/// </summary>
internal sealed class RowMirrors(ShardCore shard)
{
    /// <summary>Copying a longer row would block the event loop noticeably.</summary>
    private const int RowBytesMax = 4 << 20;

    private const int TotalBytesMax = 16 << 20, LogBytesMax = 256 << 10, CountMax = 1024, IdleMs = 10_000;

    /// <summary>
    /// Running a transaction with holds costs about as much as copying this many bytes. A row is mirrored once such
    /// fallbacks have cost more than copying it would.
    /// </summary>
    private const int BytesPerFallback = 64 << 10;

    private readonly Dictionary<ulong, Mirror> _byKey = []; // by a hash of the database and the key

    /// <summary>
    /// Whether the shard that stores a row can keep a mirror of it up to date. The row must be in memory, and not be
    /// stored in chunks (only such rows have a Journal).
    /// </summary>
    public static bool CanMirror(in RowView row) =>
        row.Large is LargeRow { IsLoaded: true, Journal: null, Length: <= RowBytesMax };

    public static Position ReadPosition(ref ByteReader from) => new(from.ReadVersion(), from.ReadUInt64());

    public static void WritePosition(ByteWriter to, Position position)
    {
        to.WriteVersion(position.LogId);
        to.WriteUInt64(position.Number);
    }

    /// <summary>At the shard that stores the row: writes the update for a mirror at the given position.</summary>
    public void WriteUpdate(ByteWriter to, in RowView row, Position from)
    {
        var large = (LargeRow)row.Large!;
        DifferenceLog log =
            large.DifferenceLog ??= new DifferenceLog(shard.Clock.Stamp(shard.Now, Version.None), LogBytesMax);
        IEnumerable<byte[]>? differences = log.ReadFrom(from.LogId, from.Number);
        WritePosition(to, differences is null ? default : from);
        WritePosition(to, new Position(log.Id, log.End));
        to.WriteUInt64(row.Digest);
        to.WriteUInt32(large.Checksum);
        foreach (byte[] difference in differences ?? [])
            to.WriteBlob(difference);
        if (differences is not null)
            return;
        large.CopyTo(to.GetSpan((int)large.Length));
        to.Advance((int)large.Length);
    }

    /// <summary>Records that a transaction has fallen back to holds because of a row that could be mirrored.</summary>
    public void CountFallback(ulong dbKeyHash, int rowBytes)
    {
        if (FindOrAdd(dbKeyHash) is { } mirror && ++mirror.Fallbacks > 1 + (rowBytes / BytesPerFallback))
            TryReserve(dbKeyHash, rowBytes);
    }

    /// <summary>
    /// Reserves memory so that the key's next fetch creates a mirror. Returns false if there is no room.
    /// </summary>
    public bool TryReserve(ulong dbKeyHash, int rowBytes)
    {
        if (FindOrAdd(dbKeyHash) is not { } mirror || !HasRoom(mirror, rowBytes))
            return false;
        mirror.ReservedBytes = rowBytes;
        return true;
    }

    /// <summary>The position to fetch a key's row from, or null if the key is not mirrored.</summary>
    public Position? PositionOf(ulong dbKeyHash) =>
        _byKey.GetValueOrDefault(dbKeyHash) is { ReservedBytes: > 0 } mirror ? mirror.Position : null;

    /// <summary>
    /// Applies an update and returns the row. Returns null, and drops the mirror, if the result does not match the
    /// original row.
    /// </summary>
    public LargeRow? Update(ulong dbKeyHash, Version version, ref ByteReader update)
    {
        Position from = ReadPosition(ref update), to = ReadPosition(ref update);
        (ulong digest, uint checksum) = (update.ReadUInt64(), update.ReadUInt32());
        if (!_byKey.Remove(dbKeyHash, out Mirror? mirror) || update.Failed)
            return null;
        LargeRow? row = from == default ? Decode(version, update.TakeRest())
            : from == mirror.Position && TryApply(mirror.Row!, version, ref update) ? mirror.Row
            : null;
        if (row is null || (row.Length > mirror.ReservedBytes && !HasRoom(mirror, (int)row.Length)))
            return null;
        row.View(version, out RowView view);
        if (view.Digest != digest || row.Checksum != checksum)
            return null;
        (mirror.Row, mirror.Position, mirror.ReservedBytes) = (row, to, (int)row.Length);
        mirror.ExpiresMicros = shard.Deadline(IdleMs);
        _byKey.Add(dbKeyHash, mirror);
        return row;
    }

    public void OnTick()
    {
        foreach ((ulong dbKeyHash, Mirror mirror) in _byKey)
        {
            if (mirror.ExpiresMicros < shard.Now.MonotonicMicros)
                _byKey.Remove(dbKeyHash);
        }
    }

    private Mirror? FindOrAdd(ulong dbKeyHash)
    {
        if (!_byKey.TryGetValue(dbKeyHash, out Mirror? mirror) && _byKey.Count < CountMax)
            _byKey[dbKeyHash] = mirror = new Mirror();
        mirror?.ExpiresMicros = shard.Deadline(IdleMs);
        return mirror;
    }

    private static LargeRow? Decode(Version version, ReadOnlySpan<byte> bytes) =>
        RowView.TryDecode(version, bytes, out RowView row) && !row.IsChunked
            && LargeRow.TryMake(row, out LargeRow? large) ? large : null;

    private static bool TryApply(LargeRow row, Version version, ref ByteReader differences)
    {
        while (differences.Remaining > 0)
        {
            ReadOnlySpan<byte> difference = differences.ReadBlob();
            if (differences.Failed || !row.CanApply(version, difference))
                return false;
            row.Apply(difference);
        }
        return true;
    }

    private bool HasRoom(Mirror mirror, int rowBytes)
    {
        long total = rowBytes;
        foreach (Mirror other in _byKey.Values)
            total += other == mirror ? 0 : other.ReservedBytes;
        return total <= TotalBytesMax;
    }

    /// <summary>How far a mirror has followed a difference log. The default means that it has no row yet.</summary>
    internal readonly record struct Position(Version LogId, ulong Number);

    private sealed class Mirror
    {
        public int Fallbacks { get; set; }

        /// <summary>
        /// The row's length, or 0 if the row is not mirrored yet and this entry only counts fallbacks.
        /// </summary>
        public int ReservedBytes { get; set; }

        public long ExpiresMicros { get; set; }

        public LargeRow? Row { get; set; }

        public Position Position { get; set; }
    }
}
