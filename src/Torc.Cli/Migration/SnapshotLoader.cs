using System.Text;
using System.Text.RegularExpressions;
using Torc.Cli.Migration.Sources;
using Torc.Cli.Migration.Target;
using Torc.Commands.Migration;
using Torc.Commands.Restore.Reading;
using Torc.Core.Maps;
using Torc.Protocols.Resp;
using Torc.Services.Migration;

namespace Torc.Cli.Migration;

internal enum LoadMode
{
    /// <summary>A dry run that only reports the errors that loading would cause.</summary>
    DryRun,
    Load,

    /// <summary>
    /// Commands will be replayed after the snapshot, so the cluster starts empty and key expiry is suspended until the
    /// import finishes.
    /// </summary>
    BeforeReplay,
}

/// <summary>Writes the keys and functions of a snapshot to the cluster.</summary>
internal sealed class SnapshotLoader : IDisposable
{
    private const string ConflictAdvice = "Add --replace to overwrite what exists, or --skip-existing to keep it";

    private readonly LoadMode _mode;
    private readonly ExistingKeys _existing;
    private readonly ImportReport _report;
    private readonly TargetCluster _target;
    private readonly FailoverChannel _cluster;
    private readonly KeyLoader _loader;
    private readonly KeyBatcher _batcher;
    private readonly bool?[] _wasEmpty = new bool?[KeyspaceSettings.UserKeyspacesMax];

    internal SnapshotLoader(TargetCluster cluster, ImportOptions options, LoadMode mode, ImportReport report)
    {
        _mode = mode;
        _existing = mode == LoadMode.BeforeReplay || options.Existing == ExistingKeys.Flush
            ? ExistingKeys.Replace
            : options.Existing;
        _report = report;
        _target = cluster;
        _cluster = new FailoverChannel(cluster);
        _loader = new KeyLoader(cluster);
        _batcher = new KeyBatcher(options, cluster.Limits, OnBatch, OnSkipped);
        Spool = cluster.Limits.SupportsPaging ? new SpoolOptions(() => TryCreateScratchFile(options.WorkDirectory)) : null;
    }

    /// <summary>
    /// Lets the source spool large collections to temporary files. Null if the cluster does not support paged
    /// collections, and so accepts each value only in one piece.
    /// </summary>
    internal SpoolOptions? Spool { get; }

    internal void Add(SourceRecord record)
    {
        switch (record)
        {
            case KeyRecord key when _mode == LoadMode.BeforeReplay:
                _batcher.Add(key with { Value = PostponedExpiry.Postpone(key.Value) });
                break;
            case FunctionRecord function:
                AddFunction(function.Code);
                break;
            case ScriptRecord script when _mode != LoadMode.DryRun:
                _cluster.CallOrThrow(0, "SCRIPT", "LOAD", script.Code);
                break;
            case WarningRecord warning:
                _report.WarnOnce(warning.Text);
                break;
            default:
                _batcher.Add(record);
                break;
        }
        if (record is KeyRecord { Value.PagedContent: not null })
            Drain(); // The source deletes the value's scratch file when it continues.
    }

    /// <summary>Returns once the cluster has acknowledged everything that was added.</summary>
    internal void Drain()
    {
        _batcher.Flush();
        _loader.Drain();
    }

    public void Dispose()
    {
        _loader.Dispose();
        _cluster.Dispose();
    }

    private FileStream? TryCreateScratchFile(string directory)
    {
        try
        {
            return ScratchFile.Create(directory);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            _report.WarnOnce($"{directory} is not writable, so large collections are held in memory. Use --work-dir "
                + "with a writable directory");
            return null;
        }
    }

    private void OnSkipped(string description)
    {
        if (_mode == LoadMode.DryRun)
            return;
        Console.Error.WriteLine($"torc: skipped {description}.");
        _report.Add(ImportReport.Counter.Unsupported);
    }

    private void OnBatch(int database, List<SavedValue> values)
    {
        long nowMs = _target.NowMs;
        int expired = values.RemoveAll(value => KeyBatcher.HasExpired(value, nowMs));
        List<SavedValue> written = MayConflict(database) ? WithoutExisting(database, values) : values;
        if (_mode == LoadMode.DryRun)
            return;
        _loader.Add(database, written);
        _report.Add(ImportReport.Counter.Keys, written.Count);
        _report.Add(ImportReport.Counter.Expired, expired);
        _report.Add(ImportReport.Counter.Existing, values.Count - written.Count);
    }

    private bool MayConflict(int database) =>
        (_existing == ExistingKeys.Refuse || (_existing == ExistingKeys.Skip && _mode != LoadMode.DryRun))
        && !(_wasEmpty[database] ??= new BulkKeyOperations(_cluster).HasNoKeys(database));

    private List<SavedValue> WithoutExisting(int database, List<SavedValue> values)
    {
        using var batch = CommandBatch.InDatabase(database);
        values.ForEach(value => batch.Add("EXISTS", value.Key));
        RespValue[] exists = _cluster.CallOrThrow(batch)[1..];
        int first = Array.FindIndex(exists, static reply => reply.Integer > 0);
        return first >= 0 && _existing == ExistingKeys.Refuse
            ? throw new MigrationException($"{KeyText.Of(values[first].Key, database)} exists. {ConflictAdvice}")
            : [.. values.Where((_, index) => exists[index].Integer == 0)];
    }

    private void AddFunction(byte[] code)
    {
        string name = Regex.Match(Encoding.UTF8.GetString(code), @"\A#!.*?\s(?i:name)=\W?(\w+)").Groups[1].Value;
        byte[]? present = new ClusterReader(_cluster).Functions().GetValueOrDefault(name);
        if (code.SequenceEqual(present))
            return;
        if (present is not null && _existing == ExistingKeys.Refuse)
            throw new MigrationException($"another function library named {name} exists. {ConflictAdvice}");
        if (present is not null && _existing == ExistingKeys.Skip)
        {
            _report.WarnOnce($"the function library {name} exists, and is not replaced");
        }
        else if (_mode != LoadMode.DryRun)
        {
            _cluster.CallOrThrow(0, "FUNCTION", "LOAD", "REPLACE", code);
            _report.Add(ImportReport.Counter.Functions);
        }
    }
}
