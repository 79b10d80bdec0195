using Torc.Base;
using Torc.Storage.Directory;
using Torc.Storage.Disk;
using Torc.Storage.Edits;
using Torc.Storage.Large;
using Torc.Storage.Log;
using Torc.Storage.Maintenance;
using Torc.Storage.Partitions;
using Torc.Storage.Segments;

namespace Torc.Storage.Recovery;

/// <summary>
/// Opens a store: lists the directory, indexes the segments, truncates a torn tail, rebuilds the key directories, and
/// starts a new segment for this run (one lifetime of the process). A recovered segment is sealed and never appended
/// to, so data that an earlier run may have acknowledged is never overwritten. No segment is modified before
/// <see cref="Repair"/>.
/// Besides segments, the directory has hint files (segment indexes), spares (preallocated segment files) and the
/// manifest (the list of segments). Edits are records that log only the changed part of a row.
/// </summary>
internal static class StoreOpener
{
    public static OpenOutcome Open(IDisk disk, StorageOptions options, Instant now, out ShardStore? store, out RecoveryReport report)
    {
        store = null;
        report = new RecoveryReport();
        if (options.Mode == StorageMode.Memory)
        {
            report.IsNewLog = true;
            store = Assemble(options, offsetFile: null, NewLogId(options, now), run: 1, now, static (_, _, _) => { });
            return OpenOutcome.Opened;
        }
        OpenOutcome outcome = DirectorySurvey.Run(disk, options, out DirectorySurvey survey, out string refusal);
        report.Refusal = refusal;
        if (outcome != OpenOutcome.Opened)
            return outcome;
        try
        {
            store = Recover(disk, options, now, survey, report);
        }
        finally
        {
            foreach (FoundSegment segment in survey.Segments)
                segment.Index?.Dispose();
        }
        return OpenOutcome.Opened;
    }

    private static ShardStore Recover(IDisk disk, StorageOptions options, Instant now, DirectorySurvey survey, RecoveryReport report)
    {
        report.IsNewLog = survey.AnyHeader == null;
        ulong logId = survey.AnyHeader?.LogId ?? NewLogId(options, now);
        options = options with { SegmentBytes = survey.AnyHeader?.SegmentBytes ?? options.SegmentBytes };
        long savedDurableOffset = DurableOffsetFile.Read(disk, logId);
        var reader = new SegmentReader(
            disk, logId, options.SegmentBytes, savedDurableOffset, options.RecoveryBytesMax / 2, report);
        reader.ReadAll(survey);
        if (survey.Segments.Find(static segment => segment.HasReadError) is { } unreadable)
            UnreadableLogException.ThrowIfOnlyReplica(options, unreadable.Name);
        var cut = new TailCut(options.SegmentBytes, reader.KnownDurableOffset, savedDurableOffset, report);
        cut.Classify(survey.Segments);
        List<long> missing = MissingSegments(disk, logId, survey, report);
        FillReport(survey, cut, options, report);
        var supply = new SegmentSupply(options.ReservedSegments);
        if (cut.Dropped.Count > 0)
            SegmentManifest.Write(disk, logId, [.. missing, .. cut.Kept.Select(static segment => segment.Sequence)]);
        Repair(disk, survey, cut, options, supply);
        ShardStore store = Assemble(
            options, DurableOffsetFile.Open(disk, logId), logId, survey.SequenceMax + 1, now,
            (segments, partitions, edited) =>
                RebuildDirectories(disk, options, segments, partitions, edited, cut.Kept, missing, logId, report),
            supply,
            (segments, log) => StartRun(disk, options, segments, supply, log));
        report.Records = store.Statistics.Records;
        try
        {
            if (cut.LastRunMarker != null)
                RemoveRunMarker(disk, cut.LastRunMarker, hasNewSegment: store.HasActiveSegment);
            return store;
        }
        catch
        {
            store.Dispose();
            throw;
        }
    }

    private static ulong NewLogId(StorageOptions options, Instant now) =>
        StableHash.Combine(StableHash.Combine((ulong)now.WallMs, (ulong)now.MonotonicMicros), (ulong)options.ShardIndex);

    /// <summary>
    /// Returns the segments that the manifest lists but that do not exist, and reports each as damage.
    /// </summary>
    private static List<long> MissingSegments(IDisk disk, ulong logId, DirectorySurvey survey, RecoveryReport report)
    {
        SegmentManifest? manifest = SegmentManifest.Read(disk, SegmentManifest.FileName, logId, out string problem);
        if (problem.Length > 0)
            report.Add(new Damage(SegmentManifest.FileName, 0, $"the list of segments {problem}"));
        List<long> missing = [.. manifest?.MissingOf(survey.Segments.Select(static segment => segment.Sequence)) ?? []];
        foreach (long sequence in missing)
            report.Add(new Damage(FileNames.Segment(sequence), 0, "the file is missing"));
        return missing;
    }

    private static void FillReport(DirectorySurvey survey, TailCut cut, StorageOptions options, RecoveryReport report)
    {
        SegmentHeader? newestRun = null;
        foreach (FoundSegment segment in survey.Segments)
        {
            if (segment.HasValidHeader && (newestRun == null || segment.Header.Run >= newestRun.Value.Run))
                newestRun = segment.Header;
        }
        if (newestRun != null)
            cut.FindRunMarker(newestRun.Value.Run);
        report.PreviousDurability = newestRun?.Durability;
        report.PreviousRunOffset = newestRun?.Run * options.SegmentBytes;
        report.Segments = cut.Kept.Count;
        foreach (FoundSegment segment in cut.Kept)
            report.LogBytes += segment.End;
        if (cut.Kept.Count == 0)
            return;
        FoundSegment last = cut.Kept[^1];
        report.EndOffset = last.Sequence * options.SegmentBytes + last.End;
        report.CleanStop = last.LastKind == Records.RecordKind.CleanStop && last.HasValidHeader && last.Header.Run == newestRun?.Run;
    }

    /// <summary>
    /// Applies the truncation to the files. Dropped segments are removed first, newest first, so that after a crash
    /// partway through, recovery truncates the log at the same point. <see cref="SegmentReader"/> has already synced
    /// the records that are kept.
    /// </summary>
    private static void Repair(
        IDisk disk, DirectorySurvey survey, TailCut cut, StorageOptions options, SegmentSupply supply)
    {
        foreach ((long number, DiskFileInfo spare) in survey.Spares)
        {
            if (spare.Length == options.SegmentBytes)
                supply.AddSpare(number);
            else
                disk.Delete(spare.Name);
        }
        foreach (FoundSegment segment in cut.Dropped)
        {
            if (segment == cut.LastRunMarker)
            {
                segment.File.SetLength(SegmentHeader.Bytes);
                segment.File.Sync();
                continue;
            }
            bool isFullSize = segment.File.Length == options.SegmentBytes;
            segment.File.Dispose();
            Discard(disk, segment, isFullSize && supply.CanRecycle ? supply : null);
        }
        var kept = new HashSet<long>();
        foreach (FoundSegment segment in cut.Kept)
            kept.Add(segment.Sequence);
        foreach ((long sequence, DiskFileInfo hint) in survey.Hints)
        {
            bool isTrusted = kept.Contains(sequence) && cut.Kept.Exists(segment => segment.Sequence == sequence && segment.IsFromHint);
            if (!isTrusted)
                disk.Delete(hint.Name);
        }
        disk.SyncDirectory();
        if (cut.CutSegment is not { } torn)
            return;
        if (torn.File.Length > torn.End)
            torn.File.SetLength(torn.End);
        torn.File.Sync();
    }

    /// <summary>
    /// Deletes the empty segment that was kept as evidence of the previous run, once the current run has its own
    /// segment on disk.
    /// </summary>
    private static void RemoveRunMarker(IDisk disk, FoundSegment marker, bool hasNewSegment)
    {
        marker.File.Dispose();
        if (!hasNewSegment)
            return; // There is no space for this run's segment yet, so keep the marker for the next recovery.
        disk.Delete(marker.Name);
        disk.SyncDirectory();
    }

    private static void Discard(IDisk disk, FoundSegment segment, SegmentSupply? supply)
    {
        if (supply == null)
        {
            disk.Delete(segment.Name);
            return;
        }
        long number = supply.NewSpareNumber();
        disk.Rename(segment.Name, FileNames.Spare(number));
        supply.AddSpare(number);
    }

    private static void RebuildDirectories(
        IDisk disk, StorageOptions options, SegmentTable segments, PartitionTable partitions, EditedRows edited,
        List<FoundSegment> kept, List<long> missing, ulong logId, RecoveryReport report)
    {
        segments.MissingSequences.AddRange(missing);
        var reload = new IndexReload(disk, logId, options.SegmentBytes, report);
        using var replay = new DirectoryReplay(segments, partitions, options.RecoveryBytesMax);
        foreach (FoundSegment found in kept)
        {
            Segment segment = segments.Add(found.Sequence);
            segment.File = found.File;
            segment.FileBytes = found.File.Length;
            segment.End = segment.WrittenEnd = found.End;
            segment.IsSealed = true;
            segment.HasHintFile = segment.WasHintFileAttempted = found.IsFromHint;
            segment.IsDamaged = found.IsDamaged;
            if (found.Index != null)
                replay.Add(segment, found.Index);
            else if (found.IsRead)
                replay.Add(segment, () => reload.Read(found));
        }
        replay.Run();
        using var edits = new EditReplay(segments, partitions, edited, options, logId, report);
        edits.Run(replay.Edited);
    }

    /// <summary>
    /// Creates this run's first segment, so that the run is recorded on disk before it appends anything. If there is no
    /// space, maintenance creates the segment later.
    /// </summary>
    private static void StartRun(IDisk disk, StorageOptions options, SegmentTable segments, SegmentSupply supply, LogTail log)
    {
        if (!segments.TryRentMemory(out int memorySlot))
            return;
        var prepare = new PrepareTask(options, segments, supply, log, log.RunFirstSequence, memorySlot);
        prepare.Run(disk);
        prepare.End(default);
        log.Start();
    }

    private static ShardStore Assemble(
        StorageOptions options, DurableOffsetFile? offsetFile, ulong logId, long run, Instant now,
        Action<SegmentTable, PartitionTable, EditedRows> fill, SegmentSupply? supply = null,
        Action<SegmentTable, LogTail>? start = null)
    {
        supply ??= new SegmentSupply(reservedSegments: 0);
        supply.SupportsEdits = options.SupportsEditRecords;
        var segments = new SegmentTable(options.SegmentBytes, Maintainer.MemorySlotsMax);
        var partitions = new PartitionTable(new BucketArena(options.DirectoryBytesMax), segments);
        var limit = new MemoryLimit(options, segments, partitions.Buckets);
        var edited = new EditedRows(options, segments, new LargeRows(options, segments, partitions, limit));
        try
        {
            fill(segments, partitions, edited);
            MemoryBudget? budget = options.Mode == StorageMode.Memory ? new MemoryBudget(limit) : null;
            long startOffset = run * options.SegmentBytes;
            var log = new LogTail(segments, supply, options, limit, budget, offsetFile, logId, run, startOffset, now);
            start ??= (table, tail) => StartRun(disk: null!, options, table, supply, tail);
            start(segments, log);
            return new ShardStore(options, segments, supply, limit, budget, partitions, log, edited);
        }
        catch
        {
            // No store owns the native memory yet, and the garbage collector does not free it.
            edited.Dispose();
            partitions.Dispose();
            segments.Dispose();
            offsetFile?.Dispose();
            throw;
        }
    }
}
