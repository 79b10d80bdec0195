using Torc.Core.Cells.Chunks;
using Torc.Core.Cells.Large;

namespace Torc.Core.Cells;

/// <summary>
/// Writes the rows and deltas that commands make: each method appends the encoded bytes to a buffer and returns the
/// row's greatest version, which travels beside them.
/// </summary>
public static class RowWriter
{
    /// <summary>A delete at any version: a base at max, without kind.</summary>
    internal static ReadOnlySpan<byte> TombstoneBytes => [RowCodec.BaseAtMax << RowCodec.BaseTagShift];

    /// <summary>DEL: covers everything up to and including <paramref name="version"/>.</summary>
    public static Version Tombstone(ByteWriter to, Version version)
    {
        Check.That(version.IsValid);
        to.Write(TombstoneBytes);
        return version;
    }

    /// <summary>SET: a new base, its string cell, and an expiry when <paramref name="deadlineMs"/> is not 0.</summary>
    public static Version String(ByteWriter to, Version version, ReadOnlySpan<byte> value, long deadlineMs)
    {
        if (deadlineMs != 0)
            return Value(to, version, RowKind.String, value, deadlineMs);
        Check.That(version.IsValid);
        to.WriteByte(RowCodec.PlainString);
        to.Write(value);
        return version;
    }

    /// <summary>The same for a value of any kind.</summary>
    public static Version Value(ByteWriter to, Version version, RowKind kind, ReadOnlySpan<byte> value, long deadlineMs, ItemAttributes item = default)
    {
        BeginValue(to, version, kind, deadlineMs, item);
        to.Write(value);
        return version;
    }

    /// <summary>The same, up to the value: its bytes are to follow.</summary>
    public static Version BeginValue(ByteWriter to, Version version, RowKind kind, long deadlineMs, ItemAttributes item = default)
    {
        Check.That(version.IsValid && deadlineMs >= 0 && kind != RowKind.None);
        Version expiry = deadlineMs == 0 ? Version.None : version;
        RowCodec.WriteHead(to, new RowHead(version, version, kind, expiry, deadlineMs, item), isShort: true);
        return version;
    }

    /// <summary>INCR, APPEND, SETRANGE: another value on the base that was read; the expiry stays as it is.</summary>
    public static Version StringCell(ByteWriter to, Version version, Version baseVersion, ReadOnlySpan<byte> value)
    {
        Check.That(version.IsValid && baseVersion.IsValid && baseVersion < version);
        RowCodec.WriteHead(to, new RowHead(version, baseVersion, RowKind.String, Version.None, 0), isShort: true);
        to.Write(value);
        return version;
    }

    /// <summary>EXPIRE of a row that had no deadline: only the expiry, on the base that was read.</summary>
    public static Version Expiry(ByteWriter to, Version version, Version baseVersion, RowKind kind, long deadlineMs)
    {
        Check.That(version.IsValid && baseVersion.IsValid && baseVersion < version && deadlineMs >= 0 && kind != RowKind.None);
        RowCodec.WriteHead(to, new RowHead(version, baseVersion, kind, version, deadlineMs), isShort: false);
        Varint.Write(to, 0);
        return version;
    }

    /// <summary>
    /// EXPIRE of a key that has a deadline, or PERSIST with deadline 0. Another node may be deleting the key as expired (<see cref="Collapsed"/>). So the delta carries the value,
    /// stamped just above that delete: the key survives, in whichever order the two arrive. What was written over the value still covers it.
    /// </summary>
    public static Version Renewed(ByteWriter to, Version version, in RowView row, long deadlineMs)
    {
        Version content = row.ContentVersion.Next;
        Check.That(version.IsValid && content < version && deadlineMs >= 0 && row.HasValue);
        var head = new RowHead(version, content, row.Kind, version, deadlineMs, row.Attributes);
        bool namesChanges = row.NamesChanges;
        RowCodec.WriteHead(to, head, isShort: false);
        Varint.Write(to, namesChanges ? 2UL : 1UL);
        if (namesChanges)
            RowCodec.WriteCell(to, head, new RowCell(RowKind.None, default, content, false, row.Changes));
        RowCodec.WriteCell(to, head, new RowCell(row.Kind, default, content, false, row.Value));
        return version;
    }

    /// <summary>
    /// What becomes of an expired row: a delete of what it holds, with the expiry that says so. It covers no version above what it holds, so that a row
    /// that was <see cref="Renewed"/> stays, in whatever order they meet.
    /// </summary>
    public static Version Collapsed(ByteWriter to, in RowView row)
    {
        RowHead head = row.Head;
        Version content = row.ContentVersion;
        if (head.Expiry <= content)
            return Tombstone(to, content);
        RowCodec.WriteHead(to, new RowHead(head.Expiry, content, RowKind.None, head.Expiry, head.DeadlineMs), isShort: true);
        return head.Expiry;
    }

    /// <summary>
    /// SET KEEPTTL: a new base and cell. A new base drops every older expiry, so the old deadline is stamped again
    /// with it; without a deadline this is a plain SET.
    /// </summary>
    public static Version StringKeepingExpiry(ByteWriter to, Version version, ReadOnlySpan<byte> value, in RowView replaced) =>
        String(to, version, value, replaced.HasDeadline ? replaced.DeadlineMs : 0);

    /// <summary>The same row, which one write made, naming changes (<see cref="RowChanges"/>), or none.</summary>
    public static void WithChanges(ByteWriter to, in RowView row, ReadOnlySpan<byte> changes)
    {
        if (row.IsChunked)
        {
            ManifestWithChanges(to, row, changes);
            return;
        }
        ReadOnlySpan<byte> encoded = row.Encoded;
        Check.That(row.IsWhole && !RowCodec.HasChanges(encoded[0]) && !RowCodec.IsGeneral(encoded[0]));
        int headLength = SimpleRow.TrySplit(encoded, out _, out ReadOnlySpan<byte> value)
            ? encoded.Length - value.Length
            : HeadLengthOf(row);
        to.WriteByte((byte)(encoded[0] | RowCodec.BaseAtMaxWithChanges << RowCodec.BaseTagShift));
        to.Write(encoded[1..headLength]);
        Varint.Write(to, (ulong)changes.Length);
        to.Write(changes);
        to.Write(encoded[headLength..]);
    }

    private static void ManifestWithChanges(ByteWriter to, in RowView row, ReadOnlySpan<byte> changes)
    {
        using var summary = new ByteWriter();
        WithChanges(summary, row.WithoutElements, changes);
        ChunkManifest.Rewrite(to, row.Encoded, summary.Written);
    }

    private static int HeadLengthOf(in RowView row)
    {
        var rest = new ByteReader(row.Encoded);
        RowCodec.TryReadHead(ref rest, row.MaxVersion, out _, out _, out _);
        return row.Encoded.Length - rest.Remaining;
    }

    /// <summary>What the row holds, written anew. Of a large one that is a change of its head alone: then nothing is written here.</summary>
    public static LargeEdit? Again(ByteWriter to, Version version, in RowView row)
    {
        if (row.Large is LargeRow large)
            return large.Renew(version, row.DeadlineMs);
        if (row.HasValue)
            WithDeadline(to, version, row, row.DeadlineMs);
        else
            Tombstone(to, version);
        return null;
    }

    /// <summary>All of a row that has a value, with its attributes and this deadline.</summary>
    public static Version WithDeadline(ByteWriter to, Version version, in RowView row, long deadlineMs) => Value(to, version, row.Kind, row.Value, deadlineMs, row.Attributes);

    /// <summary>The row as it is; nothing for the absent row.</summary>
    public static Version Copy(ByteWriter to, in RowView row)
    {
        to.Write(row.Encoded);
        return row.MaxVersion;
    }

    /// <summary>The row with every value emptied: all that is needed to say whether a key exists, at the cost of a few bytes.</summary>
    public static Version CopyWithoutValues(ByteWriter to, in RowView row)
    {
        if (row.IsAbsent)
            return Version.None;
        RowHead head = row.Head;
        int count = 0;
        foreach (RowCell cell in row.WithoutElements.Cells)
            count += IsListed(cell, head) ? 1 : 0;
        bool isShort = RowCodec.IsShort(head, count, row.ValueVersion == head.Max);
        RowCodec.WriteHead(to, head, isShort);
        if (isShort)
            return row.MaxVersion;
        Varint.Write(to, (ulong)count);
        foreach (RowCell cell in row.WithoutElements.Cells)
        {
            if (IsListed(cell, head))
                RowCodec.WriteCell(to, head, new RowCell(cell.Kind, cell.SubKey, cell.Version, cell.IsTombstone, default));
        }
        return row.MaxVersion;
    }

    /// <summary>Changes that an older version than the greatest names may be lacking in another copy of the row, which got that version alone.</summary>
    private static bool IsListed(in RowCell cell, in RowHead head) => cell.Kind != RowKind.None || cell.Version != head.Max;
}
