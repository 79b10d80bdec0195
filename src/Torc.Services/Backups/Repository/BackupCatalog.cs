using System.Security.Cryptography;
using System.Text;
using Torc.Services.Backups.Destinations;

namespace Torc.Services.Backups.Repository;

/// <summary>A cluster's backups and backup policy, as last read from the destination.</summary>
/// <param name="Requests">The requests of the backups in progress, oldest first.</param>
/// <param name="Backups">The manifests of the finished backups, oldest first.</param>
/// <param name="Problem">The error for an unreadable or missing file, or empty.</param>
internal sealed record BackupCatalog(
    BackupPolicy Policy, IReadOnlyList<BackupRequest> Requests, IReadOnlyList<Manifest> Backups,
    IReadOnlyDictionary<string, Verification> Verifications, string Problem)
{
    /// <summary>The maximum delay before the schedule retries after an incomplete or damaged backup.</summary>
    private const long RetryMs = 15 * 60_000;

    /// <summary>A backup verifies an uploaded segment again if its last verification is older than this.</summary>
    internal const long ReverifyAfterMs = 7 * 86_400_000L;

    internal static BackupCatalog Empty { get; } = new(BackupPolicy.None, [], [], new Dictionary<string, Verification>(), "");

    internal Manifest? LastGood => Backups.LastOrDefault(IsGood);

    /// <summary>The start time of the latest verification that found damage, or 0.</summary>
    internal long DamageFoundMs => Verifications.Values.Where(static found => found.Problems.Count > 0)
        .Select(static found => found.BegunMs).DefaultIfEmpty().Max();

    /// <summary>
    /// When the next scheduled backup is due, or null if there is no schedule. Backups are due at multiples of the
    /// interval since the Unix epoch.
    /// </summary>
    internal long? NextBackupMs => Policy.EveryMs == 0 ? null
        : Backups is not [.., Manifest last] ? 0
        : Math.Min(((last.AskedMs / Policy.EveryMs) + 1) * Policy.EveryMs, IsGood(last) ? long.MaxValue : last.EndedMs + RetryMs);

    internal bool IsGood(Manifest backup) => backup.IsComplete && Verifications.GetValueOrDefault(backup.Id) is not { Problems.Count: > 0 };

    /// <summary>
    /// Returns the first backup that is dated in the future, if any. Later backups get even later dates, and the
    /// schedule stalls until the clock reaches them.
    /// </summary>
    internal Manifest? FirstInFuture(long nowMs) => Backups.FirstOrDefault(backup => backup.AskedMs > nowMs + RetryMs);

    /// <summary>
    /// Returns the backups that have outlived the retention. The latest good backup never expires. Neither do the
    /// latest complete backup and the latest of all, because most of their data is readable even if they are damaged.
    /// </summary>
    internal IEnumerable<Manifest> Expired(long nowMs) => Backups.Where(backup => Policy.KeepMs > 0 && backup.EndedMs < nowMs - Policy.KeepMs)
        .Except(new[] { LastGood, Backups.LastOrDefault(static backup => backup.IsComplete), Backups.Count == 0 ? null : Backups[^1] }.OfType<Manifest>());
}

/// <summary>
/// Keeps a node's <see cref="BackupCatalog"/> up to date. Nodes coordinate backups only through the destination, so a
/// backup works even if the cluster has lost its consensus majority. After each change, the writer stores a new random
/// token in a change marker file, and the other nodes poll only that file. Thread-safe.
/// </summary>
internal sealed class BackupCatalogReader(BackupFolder folder) : IDisposable
{
    /// <summary>
    /// Forces a full read after this many polls, because a node may crash between making a change and updating the
    /// marker.
    /// </summary>
    private const int PollsPerReadMax = 60;

    private readonly SemaphoreSlim _readLock = new(1);
    private volatile BackupCatalog? _current;
    private string _marker = "";
    private int _polls;
    private bool _hadPolicy;

    internal BackupFolder Folder => folder;

    /// <summary>The most recently read catalog, or null before the first successful read.</summary>
    internal BackupCatalog? Current => _current;

    /// <summary>
    /// Reads the change marker, and rereads the catalog if it has changed. Only one task may call this.
    /// </summary>
    internal async Task<BackupCatalog> Poll()
    {
        using var bytes = new MemoryStream();
        await folder.Destination.Read(folder.PathOf(BackupFolder.ChangeMarker), bytes, folder.Cancelled);
        string marker = Encoding.ASCII.GetString(bytes.ToArray());
        if (marker == _marker && ++_polls < PollsPerReadMax && Current is { } known)
            return known;
        BackupCatalog read = await Read();
        (_marker, _polls) = (marker, 0);
        return read;
    }

    internal async Task<BackupCatalog> NotifyChanged()
    {
        await folder.Destination.Write(folder.PathOf(BackupFolder.ChangeMarker),
            Encoding.ASCII.GetBytes(RandomNumberGenerator.GetHexString(32, lowercase: true)), folder.Cancelled);
        return await Read();
    }

    internal async Task<BackupCatalog> Read()
    {
        await _readLock.WaitAsync(folder.Cancelled);
        try
        {
            var problems = new List<string>();
            BackupPolicy? policy = await Find<BackupPolicy>(BackupFolder.PolicyFile, problems);
            policy ??= problems.Count > 0 ? Current?.Policy : null;
            if (policy is null && _hadPolicy)
                problems.Add(
                    $"the backup schedule is missing from {folder.Destination.Address}, so nothing is scheduled or archived; "
                    + "repair the destination, or set the schedule and the archive again");
            _hadPolicy |= policy is not null;
            List<BackupRequest> requests = await ReadAll<BackupRequest>(BackupFolder.Requests, static _ => null, problems);
            Dictionary<string, Manifest> known = (Current ?? BackupCatalog.Empty).Backups.ToDictionary(static backup => backup.Id);
            List<Manifest> backups = await ReadAll(BackupFolder.Backups, known.GetValueOrDefault, problems);
            List<Verification> verifications = await ReadAll<Verification>(BackupFolder.Verifications, static _ => null, problems);
            foreach (BackupRequest ended in requests.Where(request => backups.Exists(backup => backup.Id == request.Id)).ToArray())
            {
                await folder.Delete(BackupFolder.FileOf(BackupFolder.Requests, ended.Id));
                requests.Remove(ended);
            }
            return _current = new BackupCatalog(policy ?? BackupPolicy.None, requests, backups,
                verifications.ToDictionary(static found => found.Id), problems.FirstOrDefault(""));
        }
        finally
        {
            _readLock.Release();
        }
    }

    /// <summary>Requests a new backup, with an ID that sorts after those of all existing backups.</summary>
    internal async Task<BackupRequest> RequestBackup(BackupCatalog known, long nowMs, bool isScheduled)
    {
        long requestedMs = Math.Max(nowMs, known.Backups is [.., Manifest last] ? last.AskedMs + 1 : 0);
        var request = new BackupRequest(TimeFormat.BackupId(requestedMs), requestedMs, isScheduled);
        await folder.Write(BackupFolder.FileOf(BackupFolder.Requests, request.Id), request);
        await NotifyChanged();
        return request;
    }

    /// <summary>
    /// Records in a request the cut, the common time at which all nodes end their logs for the backup. It does nothing
    /// if another node has already recorded a cut or has finished the backup.
    /// </summary>
    internal async Task SetCut(BackupRequest request, long cutMs)
    {
        string file = BackupFolder.FileOf(BackupFolder.Requests, request.Id);
        if (await folder.ReadIfExists<BackupRequest>(file) is { CutMs: null })
            await folder.Write(file, request with { CutMs = cutMs });
        await NotifyChanged();
    }

    /// <summary>
    /// Deletes the manifests of backups. When a node sees the change, it deletes its own snapshots of those backups,
    /// and the data files that only they needed.
    /// </summary>
    /// <remarks>
    /// A verification that found damage outlives its backup, because the next backup would otherwise reuse the damaged
    /// files without checking them.
    /// </remarks>
    internal async Task Remove(IEnumerable<string> ids, long nowMs)
    {
        foreach (string id in ids)
            await folder.Delete(BackupFolder.FileOf(BackupFolder.Backups, id));
        BackupCatalog known = await Read();
        foreach (string id in (await folder.Ids(BackupFolder.Verifications)).Except(known.Backups.Select(static backup => backup.Id)))
        {
            if (known.Verifications.GetValueOrDefault(id) is not { Problems.Count: > 0 } found || found.BegunMs < nowMs - BackupCatalog.ReverifyAfterMs)
                await folder.Delete(BackupFolder.FileOf(BackupFolder.Verifications, id));
        }
        await NotifyChanged();
    }

    public void Dispose() => _readLock.Dispose();

    private async Task<List<T>> ReadAll<T>(string name, Func<string, T?> known, List<string> problems)
        where T : class
    {
        var all = new List<T>();
        foreach (string id in await folder.Ids(name))
        {
            if ((known(id) ?? await Find<T>(BackupFolder.FileOf(name, id), problems)) is { } found)
                all.Add(found);
        }
        return all;
    }

    private async Task<T?> Find<T>(string name, List<string> problems)
        where T : class
    {
        try
        {
            return await folder.ReadIfExists<T>(name);
        }
        catch (CorruptFileException error)
        {
            problems.Add(error.Message);
            return null;
        }
    }
}
