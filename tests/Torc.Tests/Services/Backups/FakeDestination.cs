using Torc.Services.Backups.Destinations;

namespace Torc.Tests.Services.Backups;

/// <summary>
/// An in-memory backup destination that pages its listings as S3 does, records requests and fails on demand.
/// </summary>
internal sealed class FakeDestination(int pageFiles = 1_000) : IBackupDestination
{
    private readonly Lock _gate = new();

    /// <summary>
    /// The sorted file names in each folder, including deleted files. Plain lists are used because they stay cheap with
    /// a million names.
    /// </summary>
    private readonly Dictionary<string, List<string>> _folders = [];
    private readonly HashSet<string> _deleted = [];
    private readonly Dictionary<string, byte[]> _contents = [];
    private readonly TaskCompletionSource _secondRequestStarted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _inFlight;

    public string Address => "fake";

    /// <summary>The requests so far, each as a verb and a path, such as <c>GET a/b</c>.</summary>
    internal List<string> Requests { get; } = [];

    /// <summary>
    /// Returns the exception with which a request should fail, or null. A failing read delivers one byte first.
    /// </summary>
    internal Func<string, BackupException?> Fault { get; set; } = static _ => null;

    /// <summary>Generates the content of files that were added with <see cref="AddName"/>.</summary>
    internal Func<string, byte[]> Generate { get; set; } = static _ => [];

    /// <summary>
    /// Selects requests that must run in parallel. The first matching request blocks until a second one has started.
    /// </summary>
    internal Func<string, bool> MustOverlap { get; set; } = static _ => false;

    internal static BackupException Transient(string message = "503 SlowDown") => new(message) { IsTransient = true };

    internal void AddName(string path)
    {
        (List<string> names, string name) = Locate(path);
        int at = names is [.., string last] && string.CompareOrdinal(last, name) < 0
            ? ~names.Count
            : names.BinarySearch(name, StringComparer.Ordinal);
        if (at < 0)
            names.Insert(~at, name);
        else
            _deleted.Remove(path);
    }

    internal bool Has(string path)
    {
        (List<string> names, string name) = Locate(path);
        return names.BinarySearch(name, StringComparer.Ordinal) >= 0 && !_deleted.Contains(path);
    }

    internal int Count(string verb) => Requests.Count(request => request.StartsWith(verb, StringComparison.Ordinal));

    public Task<DestinationPage> ListPage(string folder, string after, CancellationToken cancelled) =>
        Serve($"LIST {folder}", () =>
        {
            List<string> names = _folders.GetValueOrDefault(folder, []);
            int at = names.BinarySearch(after, StringComparer.Ordinal);
            DestinationFile[] files =
            [
                .. names.Skip(at < 0 ? ~at : at + 1).Where(name => !_deleted.Contains($"{folder}/{name}"))
                    .Take(pageFiles + 1)
                    .Select(name =>
                        new DestinationFile(name, _contents.GetValueOrDefault($"{folder}/{name}")?.Length ?? 1)),
            ];
            return new DestinationPage([.. files.Take(pageFiles)], files.Length <= pageFiles);
        });

    public Task<IReadOnlyList<string>> Folders(string folder, CancellationToken cancelled)
    {
        string prefix = folder.Length == 0 ? "" : folder + "/";
        return Serve<IReadOnlyList<string>>($"LIST {folder}", () =>
        [
            .. _folders.Keys.Where(path => path.StartsWith(prefix, StringComparison.Ordinal))
                .Select(path => path[prefix.Length..].Split('/')[0]).Distinct().Order(StringComparer.Ordinal),
        ]);
    }

    public Task<bool> Read(string name, Stream into, CancellationToken cancelled) => Serve($"GET {name}", () =>
    {
        if (Has(name))
            into.Write(_contents.GetValueOrDefault(name) ?? Generate(name));
        return Has(name);
    }, beforeFailure: () => into.WriteByte(0xEE));

    public Task Write(
        string name, ArraySegment<byte> content, CancellationToken cancelled) => Serve($"PUT {name}", () =>
    {
        AddName(name);
        return _contents[name] = [.. content];
    });

    public Task Delete(string name, CancellationToken cancelled) =>
        Serve($"DELETE {name}", () => Has(name) && _deleted.Add(name));

    public void Dispose()
    {
    }

    private (List<string> Names, string Name) Locate(string path)
    {
        int slash = path.LastIndexOf('/');
        string folder = path[..Math.Max(slash, 0)];
        if (!_folders.TryGetValue(folder, out List<string>? names))
            _folders[folder] = names = [];
        return (names, path[(slash + 1)..]);
    }

    private async Task<T> Serve<T>(string request, Func<T> answer, Action? beforeFailure = null)
    {
        if (MustOverlap(request))
        {
            if (Interlocked.Increment(ref _inFlight) > 1)
                _secondRequestStarted.TrySetResult();
            await _secondRequestStarted.Task.WaitAsync(TimeSpan.FromSeconds(30));
        }
        lock (_gate)
        {
            Requests.Add(request);
            if (Fault(request) is not { } failure)
                return answer();
            beforeFailure?.Invoke();
            throw failure;
        }
    }
}
