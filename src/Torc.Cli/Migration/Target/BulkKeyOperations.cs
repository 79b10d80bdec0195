using System.Collections;
using Torc.Cli.Restore;
using Torc.Core.Maps;
using Torc.Protocols.Resp;
using Torc.Services.Migration;

namespace Torc.Cli.Migration.Target;

/// <summary>The steps of an import that visit every key of the cluster.</summary>
internal sealed class BulkKeyOperations(ICommandChannel cluster)
{
    private readonly ClusterReader _reader = new(cluster);

    internal bool IsEmpty => ClusterReader.Databases.All(HasNoKeys) && _reader.Functions().Count == 0;

    internal long CountKeys(IEnumerable<int> databases) =>
        databases.Sum(database => cluster.CallOrThrow(database, "DBSIZE").Integer);

    /// <summary>
    /// Counts the imported keys in one source primary's slots, or all imported keys if <paramref name="slots"/> is
    /// null. The import's own keys, which hold its checkpoint and the names to copy again, are not counted.
    /// </summary>
    internal long CountImportedKeys(BitArray? slots) => slots is null
        ? CountKeys(ClusterReader.Databases)
            - cluster.CallOrThrow(0, "EXISTS", Checkpoint.KeyOf(0), Checkpoint.InexactKeyOf(0)).Integer
        : ClusterReader.Databases.Sum(database => _reader.Scan(database)
            .Sum(keys => keys.LongCount(key => slots[Slots.Of(key)] && !Checkpoint.IsCheckpointKey(database, key))));

    internal bool HasNoKeys(int database) => !_reader.Scan(database).Any();

    internal void Flush()
    {
        cluster.CallOrThrow(0, "FLUSHALL");
        cluster.CallOrThrow(0, "FUNCTION", "FLUSH");
    }

    /// <summary>Deletes the keys that came from one primary of a Redis Cluster.</summary>
    internal void DeleteSlots(BitArray slots, IEnumerable<int> databases)
    {
        foreach (int database in databases)
        {
            foreach (byte[][] keys in _reader.Scan(database))
                RunOnEach("DEL", database, keys.Where(key => slots[Slots.Of(key)] && !Checkpoint.IsCheckpointKey(database, key)));
        }
    }

    /// <summary>
    /// Records the start of a command replay, during which imported keys do not expire, and returns its first
    /// checkpoint.
    /// </summary>
    internal Checkpoint BeginReplay(string source, bool flushes)
    {
        if (flushes)
        {
            UnfinishedImport.Record(cluster, ImportPhase.Flushing, source);
            Flush();
        }
        var start = new Checkpoint(source);
        cluster.CallOrThrow(0, "SET", Checkpoint.KeyOf(0), start);
        UnfinishedImport.Record(cluster, ImportPhase.Replaying, source);
        return start;
    }

    /// <summary>
    /// Restores the expiry times that were suspended for the replay (TORC.UNHOLD), and deletes the checkpoints.
    /// </summary>
    internal void FinishReplay(string source)
    {
        // Keys expire by themselves from now on, so the import must never resume, even if this step is interrupted.
        UnfinishedImport.Record(cluster, ImportPhase.Ended, source);
        List<byte[]> checkpoints = [];
        using var progress = new ProgressLine("restoring expiry times", CountKeys(ClusterReader.Databases));
        foreach (int database in ClusterReader.Databases)
        {
            foreach (byte[][] keys in _reader.Scan(database))
            {
                checkpoints.AddRange(keys.Where(key => Checkpoint.IsCheckpointKey(database, key)));
                // The reply is a number while a very large hash needs further calls.
                for (byte[][] left = keys; left.Length > 0;)
                {
                    RespValue[] replies = RunOnEach("TORC.UNHOLD", database, left);
                    left = [.. left.Where((_, index) => replies[index].Kind == RespKind.Integer)];
                }
                progress.Add(keys.Length);
            }
        }
        cluster.CallOrThrow(0, ["DEL", Checkpoint.KeyOf(0), .. checkpoints]);
        UnfinishedImport.Clear(cluster);
    }

    private RespValue[] RunOnEach(string command, int database, IEnumerable<byte[]> keys)
    {
        using var batch = CommandBatch.InDatabase(database);
        foreach (byte[] key in keys)
            batch.Add(command, key);
        return cluster.CallOrThrow(batch)[1..]; // without the reply to SELECT
    }
}
