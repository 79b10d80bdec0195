using Torc.Base;
using Torc.Cli.Client;
using Torc.Commands.Migration;
using Torc.Commands.Restore.Reading;
using Torc.Protocols.Resp;
using Torc.Services.Migration;

namespace Torc.Cli.Restore;

/// <summary>
/// Sends restored keys in batches, so that the cluster processes one batch while the next is read. Each write replaces
/// the entire value, so it is safe to resend if its outcome is unknown.
/// </summary>
internal sealed class KeyWriter(RestoreTarget target, CancellationToken cancelled) : IDisposable
{
    private const int BatchKeysMax = 512, BatchBytesMax = 4 << 20;

    private readonly ByteWriter _output = new();
    private List<(byte Keyspace, SavedValue Value)> _next = [], _sent = [];
    private long _nextBytes;

    internal void Add(byte keyspace, SavedValue value)
    {
        if (value.PagedContent is not null || target.Limits.NeedsPagedUpload(value))
        {
            Upload(keyspace, value);
            return;
        }
        _next.Add((keyspace, value));
        _nextBytes += value.Key.Length + value.Bytes.Length;
        if (_next.Count < BatchKeysMax && _nextBytes < BatchBytesMax)
            return;
        bool isLong = _nextBytes > 2 * BatchBytesMax;
        SendNext();
        if (isLong)
            AwaitSent(); // Keep only one large value in memory at a time.
    }

    /// <summary>Sends the remaining keys, and waits until all writes are acknowledged.</summary>
    internal void Drain()
    {
        SendNext();
        AwaitSent();
    }

    public void Dispose() => _output.Dispose();

    private void Upload(byte keyspace, SavedValue value)
    {
        if (target.Limits.WhyRefused(value) is { } why)
            throw new RestoreException($"the cluster would refuse {KeyText.Of(value.Key, keyspace)}: {why}");
        Drain();
        try
        {
            new PagedUpload(batch => target.Call(batch, cancelled), keyspace, value).Run();
        }
        catch (MigrationException error)
        {
            throw new RestoreException(error.Message);
        }
    }

    private void SendNext()
    {
        AwaitSent();
        (_sent, _next, _nextBytes) = (_next, [], 0);
        Send();
    }

    private void AwaitSent()
    {
        for (int attempt = 1; ReadReplies() is { } error; attempt++)
        {
            target.PrepareRetry(error, attempt, cancelled);
            Send();
        }
    }

    private bool NeedsSelect(int index) => index == 0 || _sent[index].Keyspace != _sent[index - 1].Keyspace;

    private void Send()
    {
        foreach ((int index, (byte keyspace, SavedValue value)) in _sent.Index())
        {
            if (NeedsSelect(index))
                _output.Command("SELECT", $"{keyspace}");
            LoadCommand.Write(_output, value, target.ArgumentBytesMax, FlushIfFull);
        }
        Flush();
    }

    private void FlushIfFull()
    {
        if (_output.Length >= BatchBytesMax)
            Flush();
    }

    private void Flush()
    {
        target.Node.Socket.Send(_output.Written);
        _output.Clear();
    }

    /// <summary>
    /// Reads the replies to the batch in flight, and keeps the keys that failed with a transient error for a retry.
    /// Returns the last such error, or null if all writes succeeded.
    /// </summary>
    private string? ReadReplies()
    {
        (List<(byte, SavedValue)> failed, string? error) = ([], null);
        foreach ((int index, (byte keyspace, SavedValue value)) in _sent.Index())
        {
            if (NeedsSelect(index) && target.Node.Socket.Read() is { IsError: true } refusal)
                throw new RefusedException(refusal.Text);
            if (target.Node.Socket.Read() is not { IsError: true } reply)
                continue;
            error = RestoreTarget.IsTransient(reply.Text)
                ? reply.Text
                : throw new RestoreException(
                    $"the cluster refuses {KeyText.Of(value.Key)} in database {keyspace}: {reply.Text}");
            failed.Add((keyspace, value));
        }
        _sent = failed;
        return error;
    }
}
