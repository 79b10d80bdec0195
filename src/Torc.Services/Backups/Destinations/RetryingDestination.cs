namespace Torc.Services.Backups.Destinations;

/// <summary>How often a request is repeated after a transient failure, and how long to wait in between.</summary>
internal sealed record RetryPolicy(int RetriesMax)
{
    private const int FirstPauseMs = 100, PauseMsMax = 20_000, DoublingsMax = 16;

    /// <summary>
    /// Retries for about two seconds. A node repeats the whole step anyway, and should report an outage early.
    /// </summary>
    internal static RetryPolicy ForNode { get; } = new(5);

    /// <summary>Retries for about a minute.</summary>
    internal static RetryPolicy ForRestore { get; } = new(11);

    /// <summary>Called with each failure that is retried, from any thread.</summary>
    internal Action<BackupException>? OnRetry { get; init; }

    internal Func<int, CancellationToken, Task> Delay { get; init; } = Task.Delay;

    /// <summary>Exponential backoff. Half of the delay is jitter, so that parallel requests drift apart.</summary>
    internal static int PauseMs(int retry)
    {
        int limitMs = Math.Min(PauseMsMax, FirstPauseMs << Math.Min(retry, DoublingsMax));
        return Random.Shared.Next(limitMs / 2, limitMs + 1);
    }
}

/// <summary>
/// Repeats the requests to a destination that fail transiently, which is safe because each of them is idempotent. The
/// S3 library's own retries are off: they do not cover a reply that breaks off, and they stop altogether when many
/// requests have failed.
/// </summary>
internal sealed class RetryingDestination(IBackupDestination inner, RetryPolicy policy) : IBackupDestination
{
    public string Address => inner.Address;

    public Task<DestinationPage> ListPage(string folder, string after, CancellationToken cancelled) =>
        Retry(() => inner.ListPage(folder, after, cancelled), cancelled);

    public Task<IReadOnlyList<string>> Folders(string folder, CancellationToken cancelled) =>
        Retry(() => inner.Folders(folder, cancelled), cancelled);

    public Task<bool> Read(string name, Stream into, CancellationToken cancelled)
    {
        long start = into.Position;
        return Retry(() =>
        {
            into.SetLength(start);
            into.Position = start;
            return inner.Read(name, into, cancelled);
        }, cancelled);
    }

    public Task Write(string name, ArraySegment<byte> content, CancellationToken cancelled) =>
        Retry(() => Done(inner.Write(name, content, cancelled)), cancelled);

    public Task Delete(string name, CancellationToken cancelled) =>
        Retry(() => Done(inner.Delete(name, cancelled)), cancelled);

    public void Dispose() => inner.Dispose();

    private static async Task<bool> Done(Task request)
    {
        await request;
        return true;
    }

    private async Task<T> Retry<T>(Func<Task<T>> request, CancellationToken cancelled)
    {
        for (int retry = 0; ; retry++)
        {
            try
            {
                return await request();
            }
            catch (BackupException error) when (error.IsTransient && retry < policy.RetriesMax)
            {
                policy.OnRetry?.Invoke(error);
            }
            await policy.Delay(RetryPolicy.PauseMs(retry), cancelled);
        }
    }
}
