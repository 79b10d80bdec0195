using Torc.Cli.Restore;
using Torc.Cli.Terminal;
using Torc.Commands.Migration;
using Torc.Commands.Restore.Reading;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Services.Migration;

namespace Torc.Cli.Migration;

/// <summary>Selects the keys of a source that belong in the cluster, and groups them by database.</summary>
/// <param name="options">The import options, which determine the selected keys.</param>
/// <param name="limits">The cluster's size limits.</param>
/// <param name="onBatch">Receives the keys of one database of the cluster, and may keep the list.</param>
/// <param name="onSkipped">Receives a description of each unsupported key that is skipped.</param>
internal sealed class KeyBatcher(
    ImportOptions options, ValueLimits limits, Action<int, List<SavedValue>> onBatch, Action<string> onSkipped)
{
    private const int BatchBytes = 4 << 20;

    private List<SavedValue> _values = [];
    private long _bytes;
    private int _database;

    /// <summary>Whether the key, or the last of its fields, has expired.</summary>
    internal static bool HasExpired(SavedValue value, long nowMs) =>
        (value.Head.ExpiryMs != 0 && value.Head.ExpiryMs <= nowMs)
        || (value.Head.HasFieldExpiries(value.Bytes) && !ElementReader.HasLiveField(value.Bytes, nowMs));

    /// <summary>Ignores records other than keys.</summary>
    /// <exception cref="InvalidDataException">The cluster cannot store the key.</exception>
    internal void Add(SourceRecord record)
    {
        if (record is UnsupportedRecord unsupported && IsSelected(unsupported.Database))
            Skip(unsupported.Database, unsupported.Key, unsupported.Reason);
        if (record is not KeyRecord(long from, SavedValue value) || !IsSelected(from))
            return;
        value = limits.ForImport(value);
        long database = options.OnlyDatabase?.Into ?? from;
        if (database >= KeyspaceSettings.UserKeyspacesMax)
        {
            Skip(from, value.Key, $"it is in database {from}, but Torc has {KeyspaceSettings.UserKeyspacesMax} "
                + "databases. Import that database separately with --db and --into");
        }
        else if (limits.ExceededSetting(value) is { } setting)
        {
            Skip(from, value.Key, $"its {Screen.FormatCount(value.Bytes.Length)} bytes exceed the cluster's "
                + $"setting {setting}");
        }
        else
        {
            Add((int)database, value);
        }
    }

    internal void Flush()
    {
        if (_values.Count == 0)
            return;
        onBatch(_database, _values);
        _values = [];
        _bytes = 0;
    }

    private bool IsSelected(long database) => options.OnlyDatabase is not { } only || only.From == database;

    private void Add(int database, SavedValue value)
    {
        if (database != _database)
            Flush();
        _database = database;
        _values.Add(value);
        _bytes += value.Key.Length + value.Bytes.Length;
        if (_values.Count == ClusterReader.BatchKeys || _bytes >= BatchBytes)
            Flush();
    }

    private void Skip(long database, byte[] key, string reason)
    {
        if (!options.SkipsUnsupported)
            throw new InvalidDataException($"{reason}. To leave such keys out, add --skip-unsupported");
        onSkipped($"{KeyText.Of(key, database)}: {reason}");
    }
}
