using Torc.Cli.Restore;
using Torc.Commands.Migration;
using Torc.Commands.Restore.Reading;
using Torc.Protocols.Resp;
using Torc.Services.Migration;

namespace Torc.Cli.Migration.Target;

/// <summary>
/// Writes batches of whole keys on several connections, while the caller reads the next batch. The order between
/// batches is not kept, because a snapshot has each key only once.
/// </summary>
internal sealed class KeyLoader(TargetCluster cluster) : IDisposable
{
    private const int Connections = 3;

    /// <summary>A larger batch is awaited immediately, so that only one large value is in memory at a time.</summary>
    private const int OverlappedBytesMax = 16 << 20;

    private readonly FailoverChannel[] _channels =
        [.. Enumerable.Range(0, Connections).Select(_ => new FailoverChannel(cluster))];

    private readonly Task[] _running = [.. Enumerable.Repeat(Task.CompletedTask, Connections)];
    private int _next;

    internal void Add(int database, IReadOnlyList<SavedValue> values)
    {
        _next = (_next + 1) % Connections;
        _running[_next].GetAwaiter().GetResult();
        FailoverChannel channel = _channels[_next];
        _running[_next] = Task.Run(() => Load(cluster, channel, database, values));
        if (values.Sum(static value => value.Bytes.LongLength) > OverlappedBytesMax)
            Drain();
    }

    /// <summary>Returns once the cluster has acknowledged every key.</summary>
    internal void Drain() => Task.WhenAll(_running).GetAwaiter().GetResult();

    /// <summary>Waits for the writes in progress, which must not overlap with a later flush.</summary>
    public void Dispose()
    {
        Task.WhenAll(_running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing).GetAwaiter().GetResult();
        Array.ForEach(_channels, static channel => channel.Dispose());
    }

    private static void Load(
        TargetCluster cluster, FailoverChannel channel, int database, IReadOnlyList<SavedValue> all)
    {
        foreach (SavedValue value in all.Where(cluster.Limits.NeedsPagedUpload))
            new PagedUpload(channel.Call, database, value).Run();
        SavedValue[] values = [.. all.Where(value => !cluster.Limits.NeedsPagedUpload(value))];
        using var batch = CommandBatch.InDatabase(database);
        foreach (SavedValue value in values)
            LoadCommand.Write(batch.BeginCommand(), value, cluster.ArgumentBytesMax);
        RespValue[] replies = channel.Call(batch);
        if (Array.FindIndex(replies, static reply => reply.IsError) is >= 0 and int failed)
        {
            string subject = failed == 0 ? $"database {database}" : KeyText.Of(values[failed - 1].Key, database);
            throw new MigrationException($"the cluster refuses {subject}: {replies[failed].Text}");
        }
    }
}
