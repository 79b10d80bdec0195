using StackExchange.Redis;

namespace Torc.Extensions;

/// <param name="Texts">The value, or its elements.</param>
internal sealed record KeyChange(string Key, string Type, string[] Texts);

internal sealed record WatchAnswer(string Revision, bool IsReset, bool HasMore, KeyChange[] Changes);

/// <summary>
/// Runs TORC.WATCH on one of the configured nodes. It uses a dedicated connection, because the command blocks. After
/// any failure, it connects to the next node that responds.
/// </summary>
internal sealed class WatchedNodes(ConfigurationOptions options) : IDisposable
{
    /// <summary>
    /// The long-poll timeout. A healthy node replies after this time even without changes, so a longer silence
    /// indicates a failure.
    /// </summary>
    private const int WaitMs = 1_000;

    /// <summary>How long to wait for a connection attempt before also dialing the next node.</summary>
    private const int HeadStartMs = 150;

    private ConnectionMultiplexer? _connection;
    private int _next = Random.Shared.Next(Math.Max(options.EndPoints.Count, 1));

    public async Task<WatchAnswer> Watch(string prefix, string revision, CancellationToken cancellation)
    {
        try
        {
            _connection ??= await Connect(cancellation).ConfigureAwait(false);
            RedisResult reply = await _connection.GetDatabase()
                .ExecuteAsync("TORC.WATCH", prefix, "FROM", revision, "WAIT", WaitMs)
                .WaitAsync(cancellation).ConfigureAwait(false);
            Dictionary<string, RedisResult> answer = reply.ToDictionary();
            return new WatchAnswer(
                (string)answer["revision"]!, (int)answer["reset"] == 1, (int)answer["more"] == 1,
                Array.ConvertAll((RedisResult[])answer["changes"]!, ChangeOf));
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        if (_connection is { } connection)
            _ = Close(Task.FromResult(connection));
        _connection = null;
    }

    private static KeyChange ChangeOf(RedisResult change) =>
        new((string)change[0]!, (string)change[1]!,
            change[2].IsNull ? []
            : change[2].Resp2Type == ResultType.Array
            ? Array.ConvertAll((RedisResult[])change[2]!, static item => item.ToString())
            : [(string)change[2]!]);

    /// <summary>Closes a connection in the background, because closing may block on a dead node.</summary>
    private static Task Close(Task<ConnectionMultiplexer> dialed) => dialed.ContinueWith(
        static done => (done.Exception is null ? done.Result : null)?.Dispose(), CancellationToken.None, TaskContinuationOptions.None, TaskScheduler.Default);

    private async Task<ConnectionMultiplexer> Connect(CancellationToken cancellation)
    {
        List<(Task<ConnectionMultiplexer> Task, int Node)> dialed = [];
        try
        {
            for (int count = options.EndPoints.Count, begun = 0; ;)
            {
                if (begun < count)
                    dialed.Add((Dial((_next + begun) % count), (_next + begun++) % count));
                await Task.WhenAny([.. dialed.Select(static attempt => attempt.Task), Task.Delay(HeadStartMs, cancellation)]).ConfigureAwait(false);
                cancellation.ThrowIfCancellationRequested();
                if (dialed.Find(static attempt => attempt.Task.IsCompleted) is not { Task: not null } done)
                    continue;
                dialed.Remove(done);
                if (!done.Task.IsCompletedSuccessfully && (begun < count || dialed.Count > 0) && done.Task.Exception is not null)
                    continue;
                _next = done.Node + 1;
                return await done.Task.ConfigureAwait(false);
            }
        }
        finally
        {
            dialed.ForEach(static other => _ = Close(other.Task));
        }
    }

    private Task<ConnectionMultiplexer> Dial(int node)
    {
        ConfigurationOptions nodeOptions = options.Clone();
        nodeOptions.EndPoints.Clear();
        nodeOptions.EndPoints.Add(options.EndPoints[node]);
        // The library's default timeout is too long to detect a hung node quickly, so use only an explicit one.
        int timeoutMs = options.AsyncTimeout == new ConfigurationOptions().AsyncTimeout ? 0 : options.AsyncTimeout;
        (nodeOptions.AbortOnConnectFail, nodeOptions.ConnectRetry, nodeOptions.BacklogPolicy, nodeOptions.AsyncTimeout) = (true, 1, BacklogPolicy.FailFast, Math.Max(timeoutMs, 2 * WaitMs));
        (nodeOptions.TieBreaker, nodeOptions.ConfigurationChannel, nodeOptions.ClientName) = ("", "", options.ClientName ?? "torc-configuration");
        // Disabling these commands avoids a second (pub/sub) connection and the need for extra ACL permissions.
        nodeOptions.CommandMap = CommandMap.Create(["SUBSCRIBE", "CONFIG", "CLUSTER"], available: false);
        return ConnectionMultiplexer.ConnectAsync(nodeOptions);
    }
}
