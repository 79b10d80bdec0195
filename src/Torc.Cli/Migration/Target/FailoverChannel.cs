using Torc.Cli.Client;
using Torc.Cli.Restore;
using Torc.Commands.Migration;
using Torc.Protocols.Resp;
using Torc.Services.Migration;

namespace Torc.Cli.Migration.Target;

/// <summary>A channel whose <see cref="ICommandChannel.Call"/> repeats a batch after a failure.</summary>
internal interface IRetryingChannel : ICommandChannel
{
    /// <summary>Runs a batch that is not safe to repeat.</summary>
    /// <exception cref="IOException">The outcome is unknown, and the next call uses another connection.</exception>
    RespValue[] CallOnce(CommandBatch batch);
}

/// <summary>A connection to the cluster that moves to another node when its own fails. Not thread-safe.</summary>
internal sealed class FailoverChannel(TargetCluster cluster) : IRetryingChannel
{
    private const int AttemptsMax = 60, PauseStepMs = 100, PauseMsMax = 1_000;

    private SocketChannel? _node;
    private int _failures;

    /// <summary>Repeats the whole batch until it succeeds, so its commands must be safe to repeat.</summary>
    public RespValue[] Call(CommandBatch batch) => Retry(() => CallOnce(batch));

    /// <summary>Repeats an operation that consists of calls of <see cref="CallOnce"/>.</summary>
    internal static T Retry<T>(Func<T> operation)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return operation();
            }
            catch (IOException error)
            {
                if (attempt == AttemptsMax)
                    throw new MigrationException($"the cluster failed {attempt} times in a row: {error.Message}");
                Thread.Sleep(Math.Min(attempt * PauseStepMs, PauseMsMax));
            }
        }
    }

    public RespValue[] CallOnce(CommandBatch batch)
    {
        try
        {
            RespValue[] replies = (_node ??= cluster.Connect(_failures)).Call(batch);
            return Array.Find(replies, static reply => reply.IsError && RestoreTarget.IsTransient(reply.Text)) is { } error
                ? throw new IOException(error.Text)
                : replies;
        }
        catch (Exception error) when (error is IOException or RefusedException)
        {
            _failures++;
            Dispose();
            throw new IOException(error.Message, error);
        }
    }

    public void Dispose()
    {
        _node?.Dispose();
        _node = null;
    }
}
