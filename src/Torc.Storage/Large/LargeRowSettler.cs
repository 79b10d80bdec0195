using Torc.Base;
using Torc.Storage.Disk;
using Torc.Storage.Log;
using Torc.Storage.Segments;

namespace Torc.Storage.Large;

/// <summary>Writes large rows whole to the log, one at a time: when the log has gone on too far, when nobody writes and they have many edits, or when they take too much memory. Then those that are used least go back into the log.</summary>
internal sealed class LargeRowSettler(StorageOptions options, LargeRows rows, SegmentSupply supply, LogTail log)
{
    /// <summary>While nobody writes, a row is written whole if its edits have so large a part of its bytes: else a change now and then would cost as much as the row.</summary>
    private const int EditedOneIn = 8;

    /// <summary>The part of their limit by which the rows may exceed it while their owner is paging them.</summary>
    private const int LeewayOneIn = 3;

    private int _next; // where the search for one that is not used goes on
    private long _editsSeen = -1; // when all rows were whole
    private long _fullSince; // the active segment when the disk became full

    /// <summary>Asked when no directory of a dropped partition is left.</summary>
    /// <param name="isIdle">Nobody writes: all rows may as well be whole.</param>
    /// <param name="outdated">Segments up to this sequence are to go, so no row may go on needing one.</param>
    public MaintenanceTask? Next(bool isIdle, long outdated)
    {
        rows.ReleaseDropped();
        if (isIdle)
            rows.RestNext();
        if (options.Mode == StorageMode.Memory || supply.IsDiskFull || log.Active is not { } active)
            return null;
        long keptFrom = Math.Max(active.Sequence - rows.SegmentsMax, outdated + 1);
        bool isBehind = rows.OldestFrom < keptFrom;
        if ((isBehind || (isIdle && rows.EditsTotal != _editsSeen)) && FirstDue(keptFrom, isIdle) is { } due)
            return HasRoom(due) ? new SettleTask(this, due, letsGo: false) : null;
        if (isIdle)
            _editsSeen = rows.EditsTotal;
        long bytesMax = rows.BytesMax + (rows.IsReleasing ? rows.BytesMax / LeewayOneIn : 0);
        return rows.Bytes > bytesMax && LeastUsed() is { } unused && HasRoom(unused)
            ? new SettleTask(this, unused, letsGo: true)
            : null;
    }

    private LargeRecord? FirstDue(long keptFrom, bool isIdle) =>
        rows.All.Find(record => record.From < keptFrom || (isIdle && record.EditedBytes > record.Row.Length / EditedOneIn));

    /// <summary>
    /// The disk is full, and compaction finds nothing to do: the rows that keep the oldest segment are written, then it can go. Each is written once, since all of them
    /// may take more than the space that is left.
    /// </summary>
    public MaintenanceTask? NextWhenFull()
    {
        if (!supply.IsDiskFull || log.Active is not { } active)
        {
            _fullSince = 0;
            return null;
        }
        if (_fullSince == 0)
            _fullSince = active.Sequence;
        if (rows.OldestFrom >= _fullSince)
            return null;
        LargeRecord oldest = rows.All.Find(record => record.From == rows.OldestFrom)!;
        return HasRoom(oldest) ? new SettleTask(this, oldest, letsGo: false) : null;
    }

    /// <summary>One that was not asked for since the search was there last: the clock algorithm.</summary>
    private LargeRecord? LeastUsed()
    {
        for (int step = 0; step <= rows.All.Count; step++)
        {
            _next = _next + 1 < rows.All.Count ? _next + 1 : 0;
            if (rows.All[_next] is { IsUsed: false, Row.Stays: false })
                return rows.All[_next];
            rows.All[_next].IsUsed = false;
        }
        return null;
    }

    private bool HasRoom(LargeRecord record) => rows.Reserve(log, record, AppendUse.Compaction) == PutOutcome.Done;

    private void Settle(LargeRecord record, bool letsGo)
    {
        if (!rows.Has(record) || !HasRoom(record))
            return;
        if (letsGo)
            rows.Unload(log, record);
        else
            rows.Rewrite(log, record, AppendUse.Compaction);
    }

    private sealed class SettleTask(LargeRowSettler settler, LargeRecord record, bool letsGo) : MaintenanceTask
    {
        public override void Run(IDisk disk)
        {
            // The row may change: it is read under the lock only.
        }

        internal override void End(Instant now) => settler.Settle(record, letsGo);
    }
}
