// Numbers that several coordinators count at once, without asking each other: data centres that are written at their own levels.
//
// Each coordinator has a cell of its own in the key's row, with the total of its increments. Nobody else writes that cell, so merging takes the latest of each, and none is lost. The
// number is the row's value and all totals together. A run of a node that has ended leaves its cell as it is: the next run has another name.
//
//   cell of kind Counter  | sub-key: actor u64 | value: began u64, total as text |
//
// A new base (SET, DEL) takes away all that its writer knew of. A coordinator that had not heard of it may have added to its total meanwhile, with what the base replaced in it. So a total
// counts only while it began above the base. What is added elsewhere before a SET or DEL arrives goes with what was there before it.

using System.Buffers.Binary;
using System.Globalization;
using System.Text;

namespace Torc.Core.Cells.Counting;

/// <summary>Reads and writes the totals in a row of a string.</summary>
public static class Totals
{
    private const int ActorBytes = sizeof(ulong), BeganBytes = sizeof(ulong);
    private const int IntegerBytesMax = 30;

    /// <summary>Adds to what a coordinator has counted. Other coordinators' totals stay as they are, and so does the expiry.</summary>
    /// <param name="to">Gets the delta.</param>
    /// <param name="stamp">Of the change: its actor is the coordinator.</param>
    /// <param name="row">That was read.</param>
    /// <param name="isLive">Else the number begins at 0.</param>
    /// <param name="above">Stamp that a new number begins at or above: what is older and not held was deleted.</param>
    /// <param name="increment">A number as text.</param>
    public static Version Add(ByteWriter to, Version stamp, in RowView row, bool isLive, ulong above, ReadOnlySpan<byte> increment)
    {
        var head = new RowHead(stamp, isLive ? row.BaseVersion : BeginAbove(row, above, stamp), RowKind.String, Version.None, 0);
        Check.That(head.Base < stamp);
        RowCodec.WriteHead(to, head, isShort: false);
        bool hasLineage = Lineage.IsIn(row); // it must arrive with the base, which may win a conflict
        Varint.Write(to, hasLineage ? 3UL : 2UL);
        if (hasLineage)
            RowCodec.WriteCell(to, head, new RowCell(RowKind.None, default, head.Base, false, row.Changes));
        ulong began = stamp.Stamp;
        if (isLive)
        {
            foreach (RowCell cell in row.Cells)
            {
                if (cell.IsValueOf(RowKind.String))
                    RowCodec.WriteCell(to, head, cell);
                if (!IsCounted(cell, head.Base) || ActorOf(cell) != stamp.ActorValue)
                    continue;
                began = BeganAt(cell);
                increment = Sum(cell.Value[BeganBytes..], increment);
            }
        }
        else
        {
            RowCodec.WriteCell(to, head, new RowCell(RowKind.String, default, head.Base, isTombstone: false, "0"u8));
        }
        Span<byte> actor = stackalloc byte[ActorBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(actor, stamp.ActorValue);
        var total = new byte[BeganBytes + increment.Length];
        BinaryPrimitives.WriteUInt64LittleEndian(total, began);
        increment.CopyTo(total.AsSpan(BeganBytes));
        RowCodec.WriteCell(to, head, new RowCell(RowKind.Counter, actor, stamp, isTombstone: false, total));
        return stamp;
    }

    /// <summary>Whether an increment of that version is still part of a total.</summary>
    public static bool Has(in RowView row, Version increment)
    {
        foreach (RowCell cell in row.Cells)
        {
            if (cell.Version == increment && IsCounted(cell, row.BaseVersion))
                return true;
        }
        return false;
    }

    /// <summary>The value and all totals that count with it. What two data centres carried beyond the range of a number stays at its end.</summary>
    internal static ReadOnlySpan<byte> AddAll(scoped in RowView row, ReadOnlySpan<byte> value)
    {
        Version baseVersion = row.BaseVersion;
        foreach (RowCell cell in row.Cells)
        {
            if (IsCounted(cell, baseVersion))
                value = Sum(value, cell.Value[BeganBytes..]);
        }
        return TryInteger(value, out Int128 number) && (number > long.MaxValue || number < long.MinValue) ? Text(number > 0 ? long.MaxValue : long.MinValue) : value;
    }

    /// <summary>What an expired number had, and what others added to it before it expired, is not part of the next one.</summary>
    private static Version BeginAbove(in RowView row, ulong above, Version stamp)
    {
        Version known = Version.Max(row.MaxVersion, new Version(above, 0));
        var expired = new Version((ulong)row.DeadlineMs << Version.CounterBits, 0);
        return (expired < stamp ? Version.Max(known, expired) : known).Next;
    }

    /// <summary>A row that was copied without its values has cells without totals.</summary>
    public static bool IsCounted(in RowCell cell, Version baseVersion) =>
        cell.Kind == RowKind.Counter && cell.SubKey.Length == ActorBytes && cell.Value.Length > BeganBytes && new Version(BeganAt(cell), ActorOf(cell)) > baseVersion;

    private static ulong ActorOf(in RowCell cell) => BinaryPrimitives.ReadUInt64LittleEndian(cell.SubKey);

    private static ulong BeganAt(in RowCell cell) => BinaryPrimitives.ReadUInt64LittleEndian(cell.Value);

    /// <summary>The sum of two numbers. A text that is none stays: another data centre has put it in the number's place.</summary>
    private static ReadOnlySpan<byte> Sum(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right)
    {
        // Part of the totals may be out of range when the number is not.
        if (TryInteger(left, out Int128 number) && TryInteger(right, out Int128 other))
            return Text(number + other);
        if (!ExtendedFloat.TryParse(left, out ExtendedFloat first) || !ExtendedFloat.TryParse(right, out ExtendedFloat second) || (first + second) is not { IsFinite: true } sum)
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
