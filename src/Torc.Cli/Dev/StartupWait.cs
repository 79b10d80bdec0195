namespace Torc.Cli.Dev;

/// <summary>
/// Waits for development nodes to start. There is no time limit, because a node on an overloaded machine, or with much
/// data, may need minutes. The user is told once that it is taking long, and can stop the wait with Ctrl-C.
/// </summary>
internal static class StartupWait
{
    internal static readonly TimeSpan NoticeAfter = TimeSpan.FromSeconds(30);

    private const int PollMs = 100;

    internal static async Task Until(
        Func<Task<bool>> isReady, Action onSlow, TimeProvider time, CancellationToken cancelled)
    {
        long began = time.GetTimestamp();
        bool hasNotified = false;
        while (!await isReady().WaitAsync(cancelled))
        {
            if (!hasNotified && time.GetElapsedTime(began) > NoticeAfter)
            {
                hasNotified = true;
                onSlow();
            }
            await Task.Delay(PollMs, cancelled);
        }
    }
}
