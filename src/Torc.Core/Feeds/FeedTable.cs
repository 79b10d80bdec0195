using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using Torc.Core.Maps;

namespace Torc.Core.Feeds;

/// <summary>The feeds of a cluster map, in order of ID. It is immutable.</summary>
public sealed class FeedTable
{
    /// <summary>
    /// Limits the number of feeds, because a write compares its key with the prefix of every feed in its database.
    /// </summary>
    public const int FeedsMax = 64;

    private readonly FeedDefinition[][] _capturingByStorageId = [];

    internal FeedTable(ImmutableArray<FeedDefinition> all, long retiredMs)
    {
        All = all;
        RetiredMs = retiredMs;
        IsEmpty = all.IsEmpty;
        if (IsEmpty)
            return;
        _capturingByStorageId = new FeedDefinition[KeyspaceSettings.UserKeyspacesMax][];
        for (int storageId = 0; storageId < _capturingByStorageId.Length; storageId++)
            _capturingByStorageId[storageId] = [.. all.Where(feed => feed.StorageId == storageId && feed.IsCapturing)];
    }

    public static FeedTable None { get; } = new([], 0);

    /// <summary>Includes the feeds that are being dropped.</summary>
    public ImmutableArray<FeedDefinition> All { get; }

    public bool IsEmpty { get; }

    /// <summary>An upper bound on the time in the entry IDs of all removed feeds. A new feed starts after it.</summary>
    public long RetiredMs { get; }

    /// <summary>
    /// The feeds that capture writes in the database with a storage number (see <see cref="DatabaseMapping"/>).
    /// </summary>
    public ReadOnlySpan<FeedDefinition> CapturingIn(byte storageId) =>
        storageId < _capturingByStorageId.Length ? _capturingByStorageId[storageId] : default;

    /// <summary>Whether a write of the key must be captured for any feed.</summary>
    public bool Covers(byte storageId, ReadOnlySpan<byte> key) => !IsEmpty && FirstCovering(storageId, key) is not null;

    public FeedDefinition? FirstCovering(byte storageId, ReadOnlySpan<byte> key)
    {
        foreach (FeedDefinition feed in CapturingIn(storageId))
        {
            if (feed.Covers(storageId, key))
                return feed;
        }
        return null;
    }

    public FeedDefinition? Find(ulong id)
    {
        foreach (FeedDefinition feed in All)
        {
            if (feed.Id == id)
                return feed;
        }
        return null;
    }

    public FeedDefinition? Find(string name) => All.FirstOrDefault(feed => feed.Name == name);

    public FeedDefinition? Find(ReadOnlySpan<byte> name)
    {
        foreach (FeedDefinition feed in All)
        {
            if (Ascii.Equals(name, feed.Name))
                return feed;
        }
        return null;
    }

    /// <summary>
    /// Marks all feeds as broken after data loss, because any partition can hold their keys and queued entries.
    /// </summary>
    internal FeedTable WithLostWrites() =>
        new([.. All.Select(static feed => feed with { Fault = FeedFault.LostWrites })], RetiredMs);

    /// <summary>Returns why a database cannot be flushed, swapped or given another policy, or null if it can.</summary>
    /// <param name="database">The database's number, or null for all databases.</param>
    /// <param name="action">Completes "it cannot", for example "be flushed".</param>
    public string? FindRefusalReason(byte? database, string action) =>
        All.FirstOrDefault(feed => database is null || feed.Database == database) is { } found
            ? $"database {found.Database} has the change feed {found.Name}, so it cannot {action}; drop the feed first "
                + $"with TORC.FEED DROP {found.Name}"
            : null;

    /// <summary>The feed, in any state and any database, that has a stream with this key.</summary>
    public FeedDefinition? OwnerOfStream(ReadOnlySpan<byte> key) =>
        !IsEmpty && FeedKeys.TryParseStream(key, out ReadOnlySpan<byte> name, out int index)
        && Find(name) is { } feed && index < feed.Streams ? feed : null;

    /// <summary>Finds the feed, in any state, that a stream key belongs to.</summary>
    public bool TryFindStream(
        byte storageId, ReadOnlySpan<byte> key, [NotNullWhen(true)] out FeedDefinition? feed, out int index)
    {
        feed = FeedKeys.TryParseStream(key, out ReadOnlySpan<byte> name, out index)
            && Find(name) is { } named && named.StorageId == storageId && index < named.Streams ? named : null;
        return feed is not null;
    }
}
