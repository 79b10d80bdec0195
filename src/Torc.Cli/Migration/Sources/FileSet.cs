using Torc.Commands.Migration;

namespace Torc.Cli.Migration.Sources;

/// <summary>
/// The files that the operator has named: one, or one for each primary of a Redis Cluster. Reading fails if they hold
/// only a part of their server's or cluster's data, or if a server is still writing to them.
/// </summary>
internal sealed class FileSet(IReadOnlyList<FileSource> files, bool allowsPartial) : IImportSource
{
    private const string PartialAdvice = "or add --allow-partial to import only this part";

    private string[]? _fingerprints;

    /// <summary>Whether a file that changes is a warning instead of an error.</summary>
    internal bool AllowsWrites { get; init; }

    public string Name => string.Join(", ", files.Select(static file => file.Name));

    public bool IsFile => true;

    public void Read(string step, Action<SourceRecord> onRecord, SpoolOptions? spool, CancellationToken cancelled)
    {
        var coverage = new SlotCoverage();
        _fingerprints ??= [.. files.Select(static file => file.ReadFingerprint())];
        foreach (FileSource file in files)
        {
            if (!allowsPartial && AofManifest.FindManifestOfPart(file.Name) is { } manifest)
            {
                throw new MigrationException($"{file.Name} holds only a part of the data that {manifest} lists. Name "
                    + $"the directory or that manifest instead, {PartialAdvice}");
            }
            file.Read(step, OnRecord, spool, cancelled);
            if (coverage.EndFileAndFindOverlap() is { } slot)
            {
                throw new MigrationException($"{file.Name} and an earlier file both have keys in hash slot {slot}. "
                    + "Name one file for each primary of a Redis Cluster, and import other files one at a time");
            }
        }
        RequireUnchanged(_fingerprints, onRecord);
        if (!files.All(static file => file.IsText))
            CheckCoverage(coverage, onRecord);

        void OnRecord(SourceRecord record)
        {
            if (record is CommandRecord && files.Count > 1)
                throw new InvalidDataException("an append-only file cannot be imported together with other files");
            coverage.Add(record);
            onRecord(record);
        }
    }

    private void RequireUnchanged(string[] fingerprints, Action<SourceRecord> onRecord)
    {
        if (files.Where((file, index) => file.ReadFingerprint() != fingerprints[index]).FirstOrDefault() is not { } changed)
            return;
        string problem = $"{changed.Name} changed during the import, so Torc may lack the latest writes";
        if (!AllowsWrites)
            throw new MigrationException($"{problem}. Stop the server first. For a rehearsal, add --allow-writes");
        onRecord(new WarningRecord(problem));
    }

    private void CheckCoverage(SlotCoverage coverage, Action<SourceRecord> onRecord)
    {
        SlotCoverage.Verdict verdict = coverage.Evaluate();
        if (verdict == SlotCoverage.Verdict.Complete)
            return;
        (int first, int last) = coverage.LongestGap;
        string slots = first <= last ? $"{first} to {last}" : $"below {last + 1} or above {first - 1}";
        string finding = $"there are no keys in the hash slots {slots} in {Name}";
        if (verdict == SlotCoverage.Verdict.Partial && !allowsPartial)
        {
            throw new MigrationException($"{finding}, so this looks like only a part of a Redis Cluster. Name one RDB "
                + $"file for each primary, as in 'torc import a.rdb b.rdb c.rdb', {PartialAdvice}");
        }
        onRecord(new WarningRecord($"{finding}. If the source is a Redis Cluster, import a file of every primary"));
    }
}
