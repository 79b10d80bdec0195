using System.Diagnostics;
using Microsoft.Extensions.Configuration;

namespace Torc.Extensions;

/// <summary>
/// A configuration provider that follows a key prefix with TORC.WATCH, and fails over from node to node. Changes are
/// published only after the last page of a reply, so readers never see a partly loaded configuration.
/// </summary>
public sealed class TorcConfigurationProvider(TorcConfigurationSource source) : ConfigurationProvider, IDisposable
{
    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(20), PauseMax = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// The values count as stale if no node has replied for this long. Failing over to another node takes less time.
    /// </summary>
    private static readonly TimeSpan StaleAfter = TimeSpan.FromSeconds(3);

    private readonly CancellationTokenSource _ended = new();
    private readonly TaskCompletionSource _loaded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly SortedDictionary<string, KeyValuePair<string, string?>[]> _pathsByKey = new(StringComparer.Ordinal);
    private Task? _following;
    private long _answeredAt;

    /// <summary>Whether the initial load of all keys has finished.</summary>
    public bool HasValues => _loaded.Task.IsCompleted;

    /// <summary>Whether the values are loaded and a node has replied within the last few seconds.</summary>
    public bool IsCurrent => HasValues && Stopwatch.GetElapsedTime(Volatile.Read(ref _answeredAt)) < StaleAfter;

    /// <summary>The last error that caused a failover to another node, or that a reload callback threw.</summary>
    public Exception? LastError { get; private set; }

    /// <summary>
    /// Starts watching and waits for the initial values. Later calls do nothing, because the watch keeps the values
    /// current.
    /// </summary>
    public override void Load()
    {
        if (_following is not null)
            return;
        _following = Task.Run(Follow);
        if (_loaded.Task.Wait(source.StartTimeout) || source.Optional)
            return;
        Dispose();
        throw new InvalidOperationException(
            $"{this}: received no values within {source.StartTimeout.TotalSeconds} s from "
                + $"{string.Join(", ", source.Connection.EndPoints)}. Start a node, or set Optional. "
                + $"{LastError?.Message}", LastError);
    }

    public void Dispose() => _ended.Cancel();

    public override string ToString() => $"Torc prefix '{source.Prefix}'";

    private async Task Follow()
    {
        using var nodes = new WatchedNodes(source.Connection);
        (string revision, bool hasChanges, TimeSpan pause) = ("0", false, PauseMin);
        while (!_ended.IsCancellationRequested)
        {
            try
            {
                WatchAnswer answer = await nodes.Watch(source.Prefix, revision, _ended.Token).ConfigureAwait(false);
                Apply(answer);
                (revision, hasChanges, pause) = (answer.Revision, hasChanges || answer.IsReset || answer.Changes.Length > 0, PauseMin);
                Volatile.Write(ref _answeredAt, Stopwatch.GetTimestamp());
                if (hasChanges && !answer.HasMore)
                    Publish();
                hasChanges &= answer.HasMore;
            }
            catch (Exception error) // After any error, the application continues with the last known values.
            {
                LastError = error;
                // An unknown revision means that a different cluster now has these addresses, so reload all keys.
                revision = error.Message.Contains("no revision", StringComparison.Ordinal) ? "0" : revision;
                await Task.Delay(pause, _ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                pause = pause * 2 < PauseMax ? pause * 2 : PauseMax;
            }
        }
    }

    private void Apply(WatchAnswer answer)
    {
        if (answer.IsReset)
            _pathsByKey.Clear();
        foreach (KeyChange change in answer.Changes)
        {
            if (ConfigurationPaths.Of(ConfigurationPaths.Join(source.Section, change.Key[source.Prefix.Length..]), change) is { Length: > 0 } paths)
                _pathsByKey[change.Key] = paths;
            else
                _pathsByKey.Remove(change.Key);
        }
    }

    /// <summary>
    /// Publishes the entries. Keys are applied in sorted order, so that the key <c>Page:Size</c> overrides the member
    /// <c>Size</c> of the key <c>Page</c>.
    /// </summary>
    private void Publish()
    {
        var data = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        foreach ((string path, string? value) in _pathsByKey.Values.SelectMany(static paths => paths))
            data[path] = value;
        bool differs = data.Count != Data.Count || data.Any(pair => !Data.TryGetValue(pair.Key, out string? old) || old != pair.Value);
        Data = data;
        _loaded.TrySetResult();
        try
        {
            if (differs)
                OnReload();
        }
        catch (AggregateException listenerErrors)
        {
            LastError = listenerErrors;
        }
    }
}
