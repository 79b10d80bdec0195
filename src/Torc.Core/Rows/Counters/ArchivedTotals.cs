// Bounds the totals of a counter (Totals), which would otherwise gain a cell with every restart of a coordinator.
//
// Each node has one archive cell. It has the layout of a total, and the sum of all totals that the node's runs started
// before the archive's own start timestamp. Those totals no longer count, and a merge drops them.
//
//   sub-key: the node's ID with the highest incarnation | version: the start timestamp, and that sub-key
//
// The start timestamp is that of a later run's total, at or below a GC watermark that left out no node. The earlier
// runs had therefore stopped before the replicas exchanged their rows for that watermark, so the replica has their last
// increments, and every SET or DEL that discards only some of them. Any two archives of a node are thus complete sums,
// and the one with the later start replaces the other.

using Torc.Core.Clocks;

namespace Torc.Core.Rows.Counters;

internal static class ArchivedTotals
{
    public static ulong ActorOf(ushort node) => Actor.Of(node, Actor.IncarnationMax).Value;

    public static bool IsArchive(in RowCell cell) =>
        Totals.IsTotal(cell) && new Actor(Totals.ActorOf(cell)).Incarnation == Actor.IncarnationMax;

    /// <summary>Whether the row has an archive that includes the total.</summary>
    public static bool Includes(in RowView row, in RowCell total) => !VersionOfArchive(row, total).IsNone;

    /// <summary>
    /// Whether a merge with the row drops the cell. A cell that is newer than its archive stays, without counting,
    /// because it may have the row's greatest version.
    /// </summary>
    public static bool Supersedes(in RowView row, in RowCell cell) => cell.Version < VersionOfArchive(row, cell);

    /// <summary>Returns the start timestamp for a new archive of the writer's node, or 0 if none is due.</summary>
    public static ulong ChooseStart(in RowView row, Actor writer, ulong watermark)
    {
        ulong oldest = ulong.MaxValue, start = 0, ownStart = ulong.MaxValue;
        foreach (RowCell cell in row.Cells)
        {
            if (!IsRunOf(writer.NodeId, row, cell))
                continue;
            ulong started = Totals.StartStampOf(cell);
            oldest = Math.Min(oldest, started);
            if (started <= watermark)
                start = Math.Max(start, started);
            if (Totals.ActorOf(cell) == writer.Value)
                ownStart = started;
        }
        start = Math.Min(start, ownStart);
        return start > oldest ? start : 0;
    }

    /// <summary>Whether the cell is a total of one of the node's runs that still counts.</summary>
    public static bool IsRunOf(ushort node, in RowView row, in RowCell cell) =>
        Totals.IsCounted(cell, row.BaseVersion) && new Actor(Totals.ActorOf(cell)).NodeId == node
        && !IsArchive(cell) && !Includes(row, cell);

    /// <summary>The version of the archive that includes a total, or None.</summary>
    private static Version VersionOfArchive(in RowView row, in RowCell total)
    {
        if (!Totals.IsTotal(total))
            return Version.None;
        ulong archive = ActorOf(new Actor(Totals.ActorOf(total)).NodeId);
        if (Totals.ActorOf(total) == archive)
            return Version.None;
        foreach (RowCell cell in row.Cells)
        {
            if (cell.Version.ActorValue == archive && IsArchive(cell))
                return Totals.StartStampOf(total) < cell.Version.Stamp ? cell.Version : Version.None;
        }
        return Version.None;
    }
}
