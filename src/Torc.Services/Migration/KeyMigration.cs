using Torc.Base;
using Torc.Commands.Migration;
using Torc.Commands.Restore.Reading;
using Torc.Protocols.Resp;

namespace Torc.Services.Migration;

/// <summary>
/// One call of MIGRATE. Redis blocks all clients while it waits for the target. Torc watches the keys instead, and
/// deletes them only if they are unchanged, so a concurrent write is never lost: the keys are sent again.
/// </summary>
internal sealed class KeyMigration(
    MigrateOptions options, int database, ICommandChannel cluster, Func<ICommandChannel> connect,
    Func<long> clusterMs) : IDisposable
{
    private const int AttemptsMax = 10, BatchBytes = 4 << 20;

    /// <summary>The keys that this call has created at the target, and may therefore replace.</summary>
    private readonly HashSet<byte[]> _sent = new(BytesComparer.Instance);

    private readonly List<byte[]> _accepted = [];
    private ICommandChannel? _target;
    private string? _refusal;

    /// <summary>Returns the status for the client.</summary>
    internal string Run()
    {
        for (int attempt = 0; attempt < AttemptsMax; attempt++)
        {
            if (!options.KeepsKeys && options.Keys.Length > 0)
                cluster.CallOrThrow(database, ["WATCH", .. options.Keys]);
            SendAll();
            if (!options.KeepsKeys && !TryDeleteAccepted())
                continue;
            return _refusal is not null ? throw TargetError(_refusal) : _accepted.Count > 0 ? "OK" : "NOKEY";
        }
        throw new MigrationException($"the keys changed during each of {AttemptsMax} attempts, so they are still here, "
            + "and the target has an older copy. Stop writing to them, and try again with REPLACE");
    }

    public void Dispose() => _target?.Dispose();

    private static MigrationException TargetError(string text) => new($"Target instance replied with error: {text}");

    private void SendAll()
    {
        _accepted.Clear();
        _refusal = null;
        List<(byte[] Key, SavedValue? Value)> waiting = [];
        long bytes = 0;
        IEnumerable<SavedValue?> values = new ClusterReader(cluster, ReadLimits.ForNode).Read(database, options.Keys);
        foreach ((byte[] key, SavedValue? value) in options.Keys.Zip(values))
        {
            if (value is not null || _sent.Contains(key))
                waiting.Add((key, value));
            bytes += value?.Bytes.Length ?? 0;
            if (bytes < BatchBytes)
                continue;
            Send(waiting);
            waiting.Clear();
            bytes = 0;
        }
        if (waiting.Count > 0)
            Send(waiting);
    }

    private void Send(List<(byte[] Key, SavedValue? Value)> keys)
    {
        using var batch = new CommandBatch();
        foreach ((byte[] key, SavedValue? value) in keys)
            batch.Add(value is null ? ["DEL", key] : RestoreCommandOf(value));
        foreach (((byte[] key, SavedValue? value), RespValue reply) in keys.Zip(Target().Call(batch)))
        {
            if (reply.IsError)
            {
                _refusal ??= reply.Text;
            }
            else if (value is not null)
            {
                _sent.Add(key);
                _accepted.Add(key);
            }
        }
    }

    private object[] RestoreCommandOf(SavedValue value)
    {
        long ttlMs = value.Head.ExpiryMs == 0 ? 0 : Math.Max(1, value.Head.ExpiryMs - clusterMs());
        object[] command = ["RESTORE", value.Key, ttlMs, RdbValues.Dump(Exporter.RequireSingleValue(value, database))];
        return options.Replaces || _sent.Contains(value.Key) ? [.. command, "REPLACE"] : command;
    }

    private ICommandChannel Target()
    {
        if (_target is not null)
            return _target;
        _target = connect();
        using var batch = new CommandBatch();
        if (options.Credentials.Length > 0)
            batch.Add(["AUTH", .. options.Credentials]);
        batch.Add("SELECT", options.Database);
        return Array.Find(_target.Call(batch), static reply => reply.IsError) is { } error
            ? throw TargetError(error.Text)
            : _target;
    }

    private bool TryDeleteAccepted()
    {
        if (_accepted.Count == 0)
            return true;
        using CommandBatch batch = new CommandBatch().Add("MULTI").Add(["DEL", .. _accepted]).Add("EXEC");
        return !cluster.CallOrThrow(batch)[^1].IsNull;
    }
}
