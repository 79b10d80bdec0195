using Torc.Cli.Restore;
using Torc.Commands.Migration;
using Torc.Core.Maps;
using Torc.Services.Migration;

namespace Torc.Cli.Migration;

/// <summary>
/// Copies individual keys from the source Redis of an import, and overwrites them in the Torc cluster.
/// </summary>
internal sealed class KeyCopier(
    SourceKeys source, bool isCluster, ICommandChannel cluster, int argumentBytes, ImportOptions options,
    ImportReport report)
{
    /// <summary>
    /// Returns a key's hash slot if the source is a Redis Cluster, and 0 otherwise. Only keys in the same group can be
    /// read atomically or affect each other.
    /// </summary>
    internal int SlotGroupOf(KeyName name) => isCluster ? Slots.Of(name.Key) : 0;

    internal KeyCopy Read(IEnumerable<KeyName> keys) => source.Read([.. keys]);

    internal void Store(IEnumerable<KeyValuePair<KeyName, SourceRecord?>> values)
    {
        foreach (KeyValuePair<KeyName, SourceRecord?>[] chunk in values.Chunk(ClusterReader.BatchKeys))
        {
            using var batch = new CommandBatch();
            foreach ((KeyName name, SourceRecord? record) in chunk)
            {
                if (record is UnsupportedRecord unsupported)
                    Skip(name, unsupported.Reason);
                batch.Add("SELECT", name.Database);
                if (record is KeyRecord large && source.Limits.NeedsPagedUpload(large.Value))
                    new PagedUpload(cluster.Call, name.Database, large.Value).Run();
                else if (record is KeyRecord key)
                    LoadCommand.Write(batch.BeginCommand(), key.Value, argumentBytes);
                else
                    batch.Add("DEL", name.Key);
            }
            cluster.CallOrThrow(batch);
        }
    }

    private void Skip(KeyName name, string reason)
    {
        if (!options.SkipsUnsupported)
            throw new MigrationException($"{name}: {reason}. To leave such keys out, add --skip-unsupported");
        report.WarnOnce($"skipped {name}: {reason}");
        report.Add(ImportReport.Counter.Unsupported);
    }
}
