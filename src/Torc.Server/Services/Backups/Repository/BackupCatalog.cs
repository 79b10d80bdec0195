using System.Security.Cryptography;
using System.Text;
using Torc.Server.Services.Backups.Destinations;

namespace Torc.Server.Services.Backups.Repository;

/// <summary>What a cluster's folder held when it was read last.</summary>
/// <param name="Orders">Of the backups under way, oldest first.</param>
/// <param name="Backups">Oldest first.</param>
/// <param name="Problem">Of a file that cannot be read; empty when all can.</param>
internal sealed record BackupCatalog(BackupPolicy Policy, IReadOnlyList<BackupRequest> Orders, IReadOnlyList<Manifest> Backups, IReadOnlyDictionary<string, Verification> Verifications, string Problem)
{
    /// <summary>A scheduled backup that is no good is followed by another after so long, at the latest.</summary>
    private const long RetryMs = 15 * 60_000;

    /// <summary>A backup reads a segment back that no other has for so long.</summary>
    internal const long VerifiedLifeMs = 7 * 86_400_000L;

    internal static BackupCatalog Empty { get; } = new(BackupPolicy.None, [], [], new Dictionary<string, Verification>(), "");

    internal Manifest? LastGood => Backups.LastOrDefault(IsGood);

    /// <summary>When something was last found wrong with a backup's files; 0: never.</summary>
    internal long DoubtedMs => Verifications.Values.Where(static found => found.Problems.Count > 0).Select(static found => found.BegunMs).DefaultIfEmpty().Max();

    /// <summary>When the schedule wants the next backup: at multiples of its interval since 1970, in UTC. Null: it wants none.</summary>
    internal long? NextMs => Policy.EveryMs == 0 ? null
        : Backups is not [.., Manifest last] ? 0
        : Math.Min(((last.AskedMs / Policy.EveryMs) + 1) * Policy.EveryMs, IsGood(last) ? long.MaxValue : last.EndedMs + RetryMs);

    internal bool IsGood(Manifest backup) => backup.IsComplete && Verifications.GetValueOrDefault(backup.Id) is not { Problems.Count: > 0 };

    /// <summary>One whose date no clock has reached yet. Those after it get later dates still, and the schedule waits for them.</summary>
    internal Manifest? FirstAhead(long nowMs) => Backups.FirstOrDefault(backup => backup.AskedMs > nowMs + RetryMs);

    /// <summary>The last good one stays whatever its age. So do the last that was complete once, and the last of all: most of them can be read.</summary>
    internal IEnumerable<Manifest> Expired(long nowMs) => Backups.Where(backup => Policy.KeepMs > 0 && backup.EndedMs < nowMs - Policy.KeepMs)
        .Except(new[] { LastGood, Backups.LastOrDefault(static backup => backup.IsComplete), Backups.Count == 0 ? null : Backups[^1] }.OfType<Manifest>());
}

/// <summary>
/// Keeps a node's <see cref="BackupCatalog"/> up to date. The place is all that nodes share about backups, so one can be taken without a majority of the voters.
/// Who changes something rings the bell afterwards, and the others read only the bell until it says something new. Thread-safe.
/// </summary>
internal sealed class BackupCatalogReader(BackupFolder folder) : IDisposable
{
    /// <summary>A node may have died between a change and the bell.</summary>
    private const int PollsPerReadMax = 60;

    private readonly SemaphoreSlim _reading = new(1);
    private volatile BackupCatalog? _now;
    private string _bell = "";
    private int _polls;
    private bool _hadPolicy;

    internal BackupFolder Folder => folder;

    /// <summary>Null before the place has answered once.</summary>
    internal BackupCatalog? Now => _now;

    /// <summary>From one task.</summary>
    internal async Task<BackupCatalog> Poll()
    {
        using var bytes = new MemoryStream();
        await folder.Place.Read(folder.PathOf(BackupFolder.Bell), bytes, folder.Cancelled);
        string bell = Encoding.ASCII.GetString(bytes.ToArray());
        if (bell == _bell && ++_polls < PollsPerReadMax && Now is { } known)
            return known;
        BackupCatalog read = await Read();
        (_bell, _polls) = (bell, 0);
        return read;
    }

    internal async Task<BackupCatalog> Ring()
    {
        await folder.Place.Write(folder.PathOf(BackupFolder.Bell), Encoding.ASCII.GetBytes(RandomNumberGenerator.GetHexString(32, lowercase: true)), folder.Cancelled);
        return await Read();
    }

    internal async Task<BackupCatalog> Read()
    {
        await _reading.WaitAsync(folder.Cancelled);
        try
        {
            var problems = new List<string>();
            BackupPolicy? policy = await Find<BackupPolicy>(BackupFolder.PolicyFile, problems);
            policy ??= problems.Count > 0 ? Now?.Policy : null;
            if (policy is null && _hadPolicy)
                problems.Add(
                    $"the backup schedule is missing from {folder.Place.Address}, so nothing is scheduled or archived; "
                    + "repair the destination, or set the schedule and the archive again");
            _hadPolicy |= policy is not null;
            List<BackupRequest> orders = await All<BackupRequest>(BackupFolder.Orders, static _ => null, problems);
            Dictionary<string, Manifest> known = (Now ?? BackupCatalog.Empty).Backups.ToDictionary(static backup => backup.Id);
            List<Manifest> backups = await All(BackupFolder.Backups, known.GetValueOrDefault, problems);
            List<Verification> verifications = await All<Verification>(BackupFolder.Verifications, static _ => null, problems);
            foreach (BackupRequest ended in orders.Where(order => backups.Exists(backup => backup.Id == order.Id)).ToArray())
            {
                await folder.Delete(BackupFolder.FileOf(BackupFolder.Orders, ended.Id));
                orders.Remove(ended);
            }
            return _now = new BackupCatalog(policy ?? BackupPolicy.None, orders, backups, verifications.ToDictionary(static found => found.Id), problems.FirstOrDefault(""));
        }
        finally
        {
            _reading.Release();
        }
    }

    /// <summary>Its id is above that of every other.</summary>
    internal async Task<BackupRequest> Order(BackupCatalog known, long nowMs, bool isScheduled)
    {
        long askedMs = Math.Max(nowMs, known.Backups is [.., Manifest last] ? last.AskedMs + 1 : 0);
        var order = new BackupRequest(TimeFormat.Id(askedMs), askedMs, isScheduled);
        await folder.Write(BackupFolder.FileOf(BackupFolder.Orders, order.Id), order);
        await Ring();
        return order;
    }

    /// <summary>Adds the time of the cut to a request, unless another node has done so, or has ended it.</summary>
    internal async Task SetCut(BackupRequest order, long cutMs)
    {
        string file = BackupFolder.FileOf(BackupFolder.Orders, order.Id);
        if (await folder.Find<BackupRequest>(file) is { CutMs: null })
            await folder.Write(file, order with { CutMs = cutMs });
        await Ring();
    }

    /// <summary>Each node removes its part, and the pieces that only it needed, when it hears the bell.</summary>
    /// <remarks>Word of damage outlives its backup, because the next one would else take the same pieces unread.</remarks>
    internal async Task Remove(IEnumerable<string> ids, long nowMs)
    {
        foreach (string id in ids)
            await folder.Delete(BackupFolder.FileOf(BackupFolder.Backups, id));
        BackupCatalog known = await Read();
        foreach (string id in (await folder.Ids(BackupFolder.Verifications)).Except(known.Backups.Select(static backup => backup.Id)))
        {
            if (known.Verifications.GetValueOrDefault(id) is not { Problems.Count: > 0 } found || found.BegunMs < nowMs - BackupCatalog.VerifiedLifeMs)
                await folder.Delete(BackupFolder.FileOf(BackupFolder.Verifications, id));
        }
        await Ring();
    }

    public void Dispose() => _reading.Dispose();

    private async Task<List<T>> All<T>(string name, Func<string, T?> known, List<string> problems)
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
            return await folder.Find<T>(name);
        }
        catch (CorruptFileException error)
        {
            problems.Add(error.Message);
            return null;
        }
    }
}
