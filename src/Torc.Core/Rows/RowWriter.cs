using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;

namespace Torc.Core.Rows;

/// <summary>
/// Encodes the rows and deltas (partial rows) that commands produce. Each method appends the bytes to a buffer and
/// returns the row's greatest version, which is stored separately. A row's base is its last full overwrite, which
/// covers (supersedes) all older data, and its cells hold the value. See <see cref="RowCodec"/>.
/// </summary>
public static class RowWriter
{
    /// <summary>The encoding of a delete, which is the same for every version.</summary>
    internal static ReadOnlySpan<byte> TombstoneBytes => [RowCodec.BaseAtMax << RowCodec.BaseTagShift];

    /// <summary>DEL: covers everything up to and including <paramref name="version"/>.</summary>
    public static Version Tombstone(ByteWriter to, Version version)
    {
        Check.That(version.IsValid);
        to.Write(TombstoneBytes);
        return version;
    }

    /// <summary>SET: a new base, its string cell, and an expiry when <paramref name="expiryMs"/> is not 0.</summary>
    public static Version String(ByteWriter to, Version version, ReadOnlySpan<byte> value, long expiryMs)
    {
        if (expiryMs != 0)
            return Value(to, version, RowKind.String, value, expiryMs);
        Check.That(version.IsValid);
        to.WriteByte(RowCodec.PlainString);
        to.Write(value);
        return version;
    }

    /// <summary>Writes a complete row with a value of any kind.</summary>
    public static Version Value(ByteWriter to, Version version, RowKind kind, ReadOnlySpan<byte> value, long expiryMs, ItemAttributes item = default)
    {
        BeginValue(to, version, kind, expiryMs, item);
        to.Write(value);
        return version;
    }

    /// <summary>Writes the head of a complete row. The caller must append the value.</summary>
    public static Version BeginValue(ByteWriter to, Version version, RowKind kind, long expiryMs, ItemAttributes item = default)
    {
        Check.That(version.IsValid && expiryMs >= 0 && kind != RowKind.None);
        Version expiry = expiryMs == 0 ? Version.None : version;
        RowCodec.WriteHead(to, new RowHead(version, version, kind, expiry, expiryMs, item), isShort: true);
        return version;
    }

    /// <summary>
    /// INCR, APPEND, SETRANGE: writes a new value on the existing base, leaving the expiry unchanged.
    /// </summary>
    public static Version StringCell(ByteWriter to, Version version, Version baseVersion, ReadOnlySpan<byte> value)
    {
        Check.That(version.IsValid && baseVersion.IsValid && baseVersion < version);
        RowCodec.WriteHead(to, new RowHead(version, baseVersion, RowKind.String, Version.None, 0), isShort: true);
        to.Write(value);
        return version;
    }

    /// <summary>EXPIRE on a key without a TTL: writes only the expiry, on the existing base.</summary>
    public static Version Expiry(ByteWriter to, Version version, Version baseVersion, RowKind kind, long expiryMs)
    {
        Check.That(version.IsValid && baseVersion.IsValid && baseVersion < version && expiryMs >= 0 && kind != RowKind.None);
        RowCodec.WriteHead(to, new RowHead(version, baseVersion, kind, version, expiryMs), isShort: false);
        Varint.Write(to, 0); // the cell count
        return version;
    }

    /// <summary>
    /// EXPIRE on a key with a TTL, or PERSIST if the expiry time is 0. Another node may concurrently delete the key as
    /// expired (<see cref="ExpiredTombstone"/>). The delta therefore includes the value with a version just above that delete,
    /// so the key survives in either order of arrival. Any later write of the value still supersedes it.
    /// </summary>
    public static Version ChangeExpiry(ByteWriter to, Version version, in RowView row, long expiryMs)
    {
        Version content = row.ContentVersion.Next;
        Check.That(version.IsValid && content < version && expiryMs >= 0 && row.HasValue);
        var head = new RowHead(version, content, row.Kind, version, expiryMs, row.Attributes);
        bool hasRequestIds = row.HasRequestIds;
        RowCodec.WriteHead(to, head, isShort: false);
        Varint.Write(to, hasRequestIds ? 2UL : 1UL);
        if (hasRequestIds)
            RowCodec.WriteCell(to, head, new RowCell(RowKind.None, default, content, false, row.RequestIds));
        RowCodec.WriteCell(to, head, new RowCell(row.Kind, default, content, false, row.Value));
        return version;
    }

    /// <summary>
    /// Writes the tombstone of an expired row, keeping the expiry if it is newer than the content. The tombstone covers
    /// only the content's versions, so a concurrent <see cref="ChangeExpiry"/> delta survives in either order of arrival.
    /// </summary>
    public static Version ExpiredTombstone(ByteWriter to, in RowView row)
    {
        RowHead head = row.Head;
        Version content = row.ContentVersion;
        if (head.Expiry <= content)
            return Tombstone(to, content);
        RowCodec.WriteHead(to, new RowHead(head.Expiry, content, RowKind.None, head.Expiry, head.ExpiryMs), isShort: true);
        return head.Expiry;
    }

    /// <summary>
    /// SET KEEPTTL. A new base drops every older expiry, so the old expiry time is written again with the new version.
    /// Without a TTL, this is a plain SET.
    /// </summary>
    public static Version StringKeepingExpiry(ByteWriter to, Version version, ReadOnlySpan<byte> value, in RowView replaced) =>
        String(to, version, value, replaced.HasExpiry ? replaced.ExpiryMs : 0);

    /// <summary>
    /// Copies a single-version row, adding a possibly empty list of request IDs (<see cref="RowRequestIds"/>). They let
    /// a retry detect that its request was already applied.
    /// </summary>
    public static void WithRequestIds(ByteWriter to, in RowView row, ReadOnlySpan<byte> requestIds)
    {
        if (row.IsChunked)
        {
            ManifestWithRequestIds(to, row, requestIds);
            return;
        }
        ReadOnlySpan<byte> encoded = row.Encoded;
        Check.That(row.IsSingleVersion && !RowCodec.HasRequestIds(encoded[0]) && !RowCodec.IsGeneral(encoded[0]));
        int headLength = SimpleRow.TrySplit(encoded, out _, out ReadOnlySpan<byte> value)
            ? encoded.Length - value.Length
            : HeadLengthOf(row);
        to.WriteByte((byte)(encoded[0] | RowCodec.BaseAtMaxWithRequestIds << RowCodec.BaseTagShift));
        to.Write(encoded[1..headLength]);
        Varint.Write(to, (ulong)requestIds.Length);
        to.Write(requestIds);
        to.Write(encoded[headLength..]);
    }

    private static void ManifestWithRequestIds(ByteWriter to, in RowView row, ReadOnlySpan<byte> requestIds)
    {
        using var summary = new ByteWriter();
        WithRequestIds(summary, row.WithoutElements, requestIds);
        ChunkManifest.Rewrite(to, row.Encoded, summary.Written);
    }

    private static int HeadLengthOf(in RowView row)
    {
        var rest = new ByteReader(row.Encoded);
        RowCodec.TryReadHead(ref rest, row.MaxVersion, out _, out _, out _);
        return row.Encoded.Length - rest.Remaining;
    }

    /// <summary>
    /// Rewrites the row's content with a new version. For a large row, it writes nothing and returns an edit of the
    /// head instead.
    /// </summary>
    public static LargeEdit? Rewrite(ByteWriter to, Version version, in RowView row)
    {
        if (row.Large is LargeRow large)
            return large.WithVersionAndExpiry(version, row.ExpiryMs);
        if (row.HasValue)
            WithExpiry(to, version, row, row.ExpiryMs);
        else
            Tombstone(to, version);
        return null;
    }

    /// <summary>Rewrites a row's value and attributes with a new expiry time.</summary>
    public static Version WithExpiry(ByteWriter to, Version version, in RowView row, long expiryMs) =>
        Value(to, version, row.Kind, row.Value, expiryMs, row.Attributes);

    /// <summary>Copies the row unchanged. Writes nothing for an absent row.</summary>
    public static Version Copy(ByteWriter to, in RowView row)
    {
        to.Write(row.Encoded);
        return row.MaxVersion;
    }

    /// <summary>
    /// Copies the row with empty values, which takes a few bytes and is enough to decide whether the key exists.
    /// </summary>
    public static Version CopyWithoutValues(ByteWriter to, in RowView row)
    {
        if (row.IsAbsent)
            return Version.None;
        RowHead head = row.Head;
        int count = 0;
        foreach (RowCell cell in row.WithoutElements.Cells)
            count += IsCopied(cell, head) ? 1 : 0;
        bool isShort = RowCodec.IsShort(head, count, row.ValueVersion == head.Max);
        RowCodec.WriteHead(to, head, isShort);
        if (isShort)
            return row.MaxVersion;
        Varint.Write(to, (ulong)count);
        foreach (RowCell cell in row.WithoutElements.Cells)
        {
            if (IsCopied(cell, head))
                RowCodec.WriteCell(to, head, new RowCell(cell.Kind, cell.SubKey, cell.Version, cell.IsTombstone, default));
        }
        return row.MaxVersion;
    }

    /// <summary>
    /// Whether a copy without values keeps this cell. Only the request ID cell (of kind None) of the newest version is
    /// dropped. An older one is kept because a replica that received only the newest delta may lack it.
    /// </summary>
    private static bool IsCopied(in RowCell cell, in RowHead head) => cell.Kind != RowKind.None || cell.Version != head.Max;
}
