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

    public static ExpiredParts Find(scoped in RowView row, long wallMs)
    {
        if (row.IsExpired(wallMs) || !row.HasFieldExpiries)
            return new ExpiredParts(Fields: 0, row.IsExpired(wallMs));
        var fields = new ElementReader(row.Kind, row.Value, wallMs);
        int live = fields.Count();
        return new ExpiredParts(fields.Remaining - live, IsWholeKey: live == 0);
    }

    /// <summary>The earliest expiry time of the key and its fields, or <see cref="long.MaxValue"/>.</summary>
    public static long EarliestMs(scoped in RowView row)
    {
        long earliest = row.HasExpiry ? row.ExpiryMs : long.MaxValue;
        if (!row.HasFieldExpiries)
            return earliest;
        for (var fields = new ElementReader(row.Kind, row.Value, wallMs: 0); fields.MoveNext();)
            earliest = fields.ExpiryMs == 0 ? earliest : Math.Min(earliest, fields.ExpiryMs);
        return earliest;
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
    /// Rewrites the row without its expired fields, or writes a tombstone if the entire key has expired.
    /// </summary>
    public static void WriteUnexpired(ByteWriter to, Version version, in RowView row, long wallMs)
    {
        if (row.IsFullyExpired(wallMs))
            RowWriter.Tombstone(to, version);
        else
            RowWriter.Value(to, version, row.Kind, UnexpiredValue(row, wallMs), row.ExpiryMs);
    }

    private static bool HasExpiredFields(scoped in RowView row, long wallMs) =>
        row.HasFieldExpiries && new ElementReader(row.Kind, row.Value, wallMs) is var fields && fields.Count() < fields.Remaining;
}
