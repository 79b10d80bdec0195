using Torc.Core.Rows.Large;

namespace Torc.Core.Rows;

/// <summary>The parts of a row that have expired.</summary>
/// <param name="Fields">The number of expired hash fields; 0 if the key's own TTL has passed.</param>
/// <param name="IsWholeKey">
/// Whether the entire key has expired, either by its own TTL or because all its fields have.
/// </param>
public readonly record struct ExpiredParts(int Fields, bool IsWholeKey)
{
    public bool IsNone => Fields == 0 && !IsWholeKey;
}

/// <summary>Finds and removes data that has expired but is still stored: an entire key, or fields of a hash.</summary>
public static class Expirations
{
    public static bool CanExpire(in RowView row) => row.HasExpiry || row.HasFieldExpiries;

    public static bool HasExpiredData(in RowView row, long wallMs) => row.IsExpired(wallMs) || HasExpiredFields(row, wallMs);

    /// <summary>
    /// Reads only the header of a large hash, so it reports one field if some but not all of them have expired.
    /// </summary>
    public static ExpiredParts Find(scoped in RowView row, long wallMs)
    {
        if (row.IsExpired(wallMs) || !row.HasFieldExpiries)
            return new ExpiredParts(Fields: 0, row.IsExpired(wallMs));
        if (row.Large is not null && HashHeader.Of(row) is var header)
        {
            return header.IsFullyExpired(wallMs)
                ? new ExpiredParts(header.Fields, IsWholeKey: true)
                : new ExpiredParts(header.HasExpiredFields(wallMs) ? 1 : 0, IsWholeKey: false);
        }
        var fields = new ElementReader(row.Kind, row.Value, wallMs);
        int live = fields.Count();
        return new ExpiredParts(fields.Remaining - live, IsWholeKey: live == 0);
    }

    /// <summary>The earliest expiry time of the key and its fields, or <see cref="long.MaxValue"/>.</summary>
    public static long EarliestMs(scoped in RowView row)
    {
        long earliest = row.HasExpiry ? row.ExpiryMs : long.MaxValue;
        return row.HasFieldExpiries ? Math.Min(earliest, EarliestFieldMs(row.WithoutElements.Value)) : earliest;
    }

    /// <summary>
    /// The earliest expiry time of any field, or <see cref="long.MaxValue"/>. The header of an indexed hash is enough.
    /// </summary>
    public static long EarliestFieldMs(ReadOnlySpan<byte> hash) => HashHeader.Read(hash) is { IsIndexed: true } header
        ? header.EarliestMs
        : EarliestOf(new ElementReader(RowKind.Hash, hash, wallMs: 0));

    /// <summary>
    /// The time by which all fields have expired, or <see cref="long.MaxValue"/>. The header of an indexed hash is
    /// enough.
    /// </summary>
    public static long LatestFieldMs(ReadOnlySpan<byte> hash)
    {
        if (HashHeader.Read(hash) is { IsIndexed: true } header)
            return header.Deadlines == header.Fields ? header.LatestMs : long.MaxValue;
        long latest = 0;
        var fields = new ElementReader(RowKind.Hash, hash, wallMs: 0);
        while (latest < long.MaxValue && fields.MoveNext())
            latest = Math.Max(latest, fields.ExpiryMs == 0 ? long.MaxValue : fields.ExpiryMs);
        return latest;
    }

    /// <summary>
    /// The next time at which a field of a loaded row expires, or <see cref="long.MaxValue"/>. It may throw a page
    /// fault.
    /// </summary>
    public static long NextFieldMs(scoped in RowView row, long wallMs)
    {
        if (!row.HasFieldExpiries)
            return long.MaxValue;
        if (row.Large is not LargeRow large)
            return EarliestOf(new ElementReader(row, wallMs));
        var header = HashHeader.Of(row);
        if (!header.HasExpiredFields(wallMs))
            return header.EarliestMs;
        int rank = large.Elements.RankAfterDeadline(header.ClockAt(wallMs));
        return rank == header.Elements ? long.MaxValue : large.Elements.DeadlineAt(rank).ExpiryMs;
    }

    /// <summary>Returns the value without its expired fields.</summary>
    public static ReadOnlySpan<byte> UnexpiredValue(scoped in RowView row, long wallMs)
    {
        if (!HasExpiredFields(row, wallMs))
            return row.Value;
        using var packed = new ByteWriter(row.ValueLength);
        var fields = new ElementTable(row.Kind, row.Value, wallMs);
        fields.Pack(packed);
        fields.Dispose();
        return packed.Written.ToArray();
    }

    /// <summary>
    /// Makes the expiry of a row's data final, by writing the row without its expired fields, or a tombstone if the
    /// entire key has expired. A large hash may have too many for one write, so an edit of its header is returned
    /// instead, and <see cref="HashHeader.ExpiredUpToMs"/> hides them until they are removed.
    /// </summary>
    public static LargeEdit? WriteUnexpired(ByteWriter to, Version version, in RowView row, long wallMs)
    {
        if (row.IsFullyExpired(wallMs))
            RowWriter.Tombstone(to, version);
        else if (row.Large is LargeRow large)
            return large.WithHeader(version, row.ExpiryMs, HashHeader.WithFinalExpiry(large.Header, wallMs));
        else
            RowWriter.Value(to, version, row.Kind, UnexpiredValue(row, wallMs), row.ExpiryMs);
        return null;
    }

    private static long EarliestOf(ElementReader fields)
    {
        long earliest = long.MaxValue;
        while (fields.MoveNext())
            earliest = fields.ExpiryMs == 0 ? earliest : Math.Min(earliest, fields.ExpiryMs);
        return earliest;
    }

    private static bool HasExpiredFields(scoped in RowView row, long wallMs)
    {
        if (!row.HasFieldExpiries)
            return false;
        return HashHeader.Of(row) is { IsIndexed: true } header
            ? header.HasExpiredFields(wallMs)
            : EarliestFieldMs(row.Value) <= wallMs;
    }
}
