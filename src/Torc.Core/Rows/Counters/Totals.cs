// Counters that several coordinators increment independently, which happens when data centers write at local
// consistency levels.
//
// Each coordinator (actor) keeps the total of its increments in its own cell, a separately versioned part of the key's
// row. No other node writes that cell, so a merge takes the latest version of each cell and loses no increment. The
// counter is the row's value plus all totals. A restarted node has a new actor ID, so its old cell never changes again,
// and is eventually added to an archive (ArchivedTotals).
//
//   cell of kind Counter  | sub-key: actor u64 | value: start timestamp u64, total as text |
//
// SET and DEL give the row a new base version, which discards everything older. A coordinator that has not yet seen the
// new base may keep adding to a total that still includes discarded increments. A total therefore counts only if it was
// started after the base. As a result, increments that a coordinator adds to an older total before the SET or DEL
// reaches it are discarded with that total.

using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Torc.Core.Clocks;

namespace Torc.Core.Rows.Counters;

/// <summary>Reads and writes the per-coordinator totals in a string's row.</summary>
public static class Totals
{
    private const int ActorBytes = sizeof(ulong), StartStampBytes = sizeof(ulong);
    private const int IntegerBytesMax = 30;

    /// <summary>Adds to a coordinator's total, leaving the other totals and the expiry unchanged.</summary>
    /// <param name="to">Receives the delta (a partial row).</param>
    /// <param name="stamp">The version of the write. Its actor is the coordinator.</param>
    /// <param name="row">The current row.</param>
    /// <param name="isLive">Whether the key exists. If not, the counter starts at 0.</param>
    /// <param name="baseStampMin">
    /// The minimum base timestamp of a new counter. Older data that is missing from the row was deleted.
    /// </param>
    /// <param name="increment">The increment as decimal text.</param>
    /// <param name="watermark">
    /// The GC watermark that the local replica had when the row was read, or 0 to archive no totals.
    /// </param>
    public static Version Add(
        ByteWriter to, Version stamp, in RowView row, bool isLive, ulong baseStampMin, ReadOnlySpan<byte> increment,
        ulong watermark)
    {
        var head = new RowHead(stamp, isLive ? row.BaseVersion : NewBaseVersion(row, baseStampMin, stamp), RowKind.String, Version.None, 0);
        Check.That(head.Base < stamp);
        RowCodec.WriteHead(to, head, isShort: false);
        // The row's lineage is a version vector of the writes that its base descends from, and is stored in the cell of
        // its request IDs. It must travel with the base, because the base may win a conflict at another replica.
        bool hasLineage = Lineage.IsIn(row);
        ulong archiveStart = isLive && watermark != 0 ? ArchivedTotals.ChooseStart(row, stamp.Actor, watermark) : 0;
        // The number of cells: the value and the total, and the lineage and a new archive if there are any.
        Varint.Write(to, 2UL + (hasLineage ? 1UL : 0) + (archiveStart != 0 ? 1UL : 0));
        if (hasLineage)
            RowCodec.WriteCell(to, head, new RowCell(RowKind.None, default, head.Base, false, row.RequestIds));
        ulong startStamp = stamp.Stamp;
        if (isLive)
        {
            foreach (RowCell cell in row.Cells)
            {
                if (cell.IsValueOf(RowKind.String))
                    RowCodec.WriteCell(to, head, cell);
                if (!IsCounted(cell, head.Base) || ActorOf(cell) != stamp.ActorValue
                    || ArchivedTotals.Includes(row, cell))
                    continue;
                startStamp = StartStampOf(cell);
                increment = Sum(cell.Value[StartStampBytes..], increment);
            }
        }
        else
        {
            RowCodec.WriteCell(to, head, new RowCell(RowKind.String, default, head.Base, isTombstone: false, "0"u8));
        }
        WriteTotal(to, head, stamp, startStamp, increment);
        // The archive's sub-key sorts after those of the node's runs.
        if (archiveStart != 0)
            WriteArchive(to, head, row, new Version(archiveStart, ArchivedTotals.ActorOf(stamp.Actor.NodeId)));
        return stamp;
    }

    /// <summary>Whether the row has a total of an earlier run of the writer that is not archived yet.</summary>
    public static bool HasEarlierRuns(in RowView row, Actor writer)
    {
        foreach (RowCell cell in row.Cells)
        {
            if (cell.Version.Actor != writer && ArchivedTotals.IsRunOf(writer.NodeId, row, cell))
                return true;
        }
        return false;
    }

    /// <summary>Whether an increment of that version is still part of a total.</summary>
    public static bool IncludesIncrement(in RowView row, Version increment)
    {
        foreach (RowCell cell in row.Cells)
        {
            if (cell.Version == increment && IsCounted(cell, row.BaseVersion))
                return true;
        }
        return false;
    }

    /// <summary>
    /// Returns the value plus all valid totals. If concurrent increments have overflowed a 64-bit integer, the result
    /// is clamped.
    /// </summary>
    internal static ReadOnlySpan<byte> AddAll(scoped in RowView row, ReadOnlySpan<byte> value)
    {
        Version baseVersion = row.BaseVersion;
        foreach (RowCell cell in row.Cells)
        {
            // A merge drops an archived total, unless it was changed after the archive's start.
            if (IsCounted(cell, baseVersion) && !ArchivedTotals.Includes(row, cell))
                value = Sum(value, cell.Value[StartStampBytes..]);
        }
        return TryInteger(value, out Int128 number) && (number > long.MaxValue || number < long.MinValue)
            ? Text(number > 0 ? long.MaxValue : long.MinValue)
            : value;
    }

    /// <summary>
    /// Chooses the base version of a new counter. It is above the old counter's expiry time, so that increments made
    /// elsewhere before that time do not carry over.
    /// </summary>
    private static Version NewBaseVersion(in RowView row, ulong baseStampMin, Version stamp)
    {
        Version known = Version.Max(row.MaxVersion, new Version(baseStampMin, 0));
        var expired = new Version((ulong)row.ExpiryMs << Version.CounterBits, 0);
        return (expired < stamp ? Version.Max(known, expired) : known).Next;
    }

    /// <summary>Whether a cell holds a total that was started after the base.</summary>
    public static bool IsCounted(in RowCell cell, Version baseVersion) =>
        IsTotal(cell) && new Version(StartStampOf(cell), ActorOf(cell)) > baseVersion;

    /// <summary>The length check is needed because a row that was copied without its values has empty cells.</summary>
    internal static bool IsTotal(in RowCell cell) =>
        cell.Kind == RowKind.Counter && cell.SubKey.Length == ActorBytes && cell.Value.Length > StartStampBytes;

    internal static ulong ActorOf(in RowCell cell) => BinaryPrimitives.ReadUInt64LittleEndian(cell.SubKey);

    internal static ulong StartStampOf(in RowCell cell) => BinaryPrimitives.ReadUInt64LittleEndian(cell.Value);

    private static void WriteTotal(
        ByteWriter to, in RowHead head, Version version, ulong startStamp, ReadOnlySpan<byte> text)
    {
        Span<byte> actor = stackalloc byte[ActorBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(actor, version.ActorValue);
        var total = new byte[StartStampBytes + text.Length];
        BinaryPrimitives.WriteUInt64LittleEndian(total, startStamp);
        text.CopyTo(total.AsSpan(StartStampBytes));
        RowCodec.WriteCell(to, head, new RowCell(RowKind.Counter, actor, version, isTombstone: false, total));
    }

    /// <summary>Writes the sum of a node's previous archive and the totals that it started earlier.</summary>
    private static void WriteArchive(ByteWriter to, in RowHead head, in RowView row, Version version)
    {
        ReadOnlySpan<byte> sum = "0"u8;
        foreach (RowCell cell in row.Cells)
        {
            if (IsCounted(cell, head.Base) && new Actor(ActorOf(cell)).NodeId == version.Actor.NodeId
                && StartStampOf(cell) < version.Stamp && !ArchivedTotals.Includes(row, cell))
                sum = Sum(sum, cell.Value[StartStampBytes..]);
        }
        WriteTotal(to, head, version, version.Stamp, sum);
    }

    /// <summary>
    /// Adds two numbers. Returns the left operand unchanged if it is not numeric, which happens when another data
    /// center has replaced the counter with other text.
    /// </summary>
    private static ReadOnlySpan<byte> Sum(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right)
    {
        // Use 128 bits, because a partial sum may overflow even if the final sum does not.
        if (TryInteger(left, out Int128 number) && TryInteger(right, out Int128 other))
            return Text(number + other);
        if (!ExtendedFloat.TryParse(left, out ExtendedFloat first)
            || !ExtendedFloat.TryParse(right, out ExtendedFloat second)
            || (first + second) is not { IsFinite: true } sum)
            return left;
        using var written = new ByteWriter();
        sum.Format(written);
        return written.Written.ToArray();
    }

    private static bool TryInteger(ReadOnlySpan<byte> text, out Int128 number)
    {
        number = 0;
        return text.Length <= IntegerBytesMax && Int128.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out number);
    }

    private static ReadOnlySpan<byte> Text(Int128 number) => Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture));
}
