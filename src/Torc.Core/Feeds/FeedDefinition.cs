using System.Buffers;
using System.Text;

namespace Torc.Core.Feeds;

/// <summary>Which values the entries of a feed contain. The numbers are stored in the cluster map.</summary>
[Flags]
public enum FeedValues : byte
{
    None = 0,
    New = 1,
    Old = 2,
    Both = New | Old,
}

/// <summary>A feed only moves forward through these states. The numbers are stored in the cluster map.</summary>
public enum FeedState : byte
{
    /// <summary>
    /// Writes to the feed's keys already run as transactions, but get no entries yet, because nodes with an older
    /// cluster map may still write those keys without a transaction. The streams may not exist yet.
    /// </summary>
    Starting = 1,

    /// <summary>Every write is captured, and the existing keys are being added to the feed.</summary>
    Snapshot = 2,

    Active = 3,

    /// <summary>
    /// Nothing is captured or relayed. The streams and the outboxes (per-key queues of unrelayed entries) are being
    /// deleted.
    /// </summary>
    Dropping = 4,
}

/// <summary>Why a feed may lack entries. The numbers are stored in the cluster map.</summary>
public enum FeedFault : byte
{
    None = 0,
    LostWrites = 1,
    IncompleteSnapshot = 2,
}

/// <summary>A change feed, as the cluster map describes it. Its options never change.</summary>
/// <param name="Id">The epoch of the map that added the feed, so it is never reused.</param>
/// <param name="Name">Unique in the cluster, across all databases.</param>
/// <param name="Database">The number by which clients select the database.</param>
/// <param name="StorageId">
/// The number under which the database's rows are stored. It is fixed, because SWAPDB is refused for a database with a
/// feed.
/// </param>
/// <param name="Prefix">The prefix of the keys that the feed covers. It may be empty.</param>
public sealed record FeedDefinition(ulong Id, string Name, byte Database, byte StorageId, byte[] Prefix)
{
    public const int NameLengthMax = 64;
    public const int PrefixBytesMax = 1_024;
    public const int StreamsMax = 256;
    public const long DefaultMaxAgeSeconds = 24 * 60 * 60;
    public const long DefaultMaxBytes = 1L << 30;
    public const long MaxAgeSecondsMax = 100 * 365 * DefaultMaxAgeSeconds;
    public const string BrokenStateName = "broken";

    private static readonly SearchValues<byte> NameBytes =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_."u8);

    public FeedState State { get; init; } = FeedState.Starting;

    /// <summary>A feed with a fault is broken: it keeps recording, but consumers get an error.</summary>
    public FeedFault Fault { get; init; }

    public int Streams { get; init; } = 1;

    public FeedValues Values { get; init; }

    public bool HasSnapshot { get; init; }

    /// <summary>The partition at which an interrupted snapshot resumes.</summary>
    public int SnapshotPartitionsDone { get; init; }

    public long MaxAgeSeconds { get; init; } = DefaultMaxAgeSeconds;

    /// <summary>The limit for all streams together.</summary>
    public long MaxBytes { get; init; } = DefaultMaxBytes;

    /// <summary>
    /// Each stream is created empty, with the last ID <c>StartMs-0</c>. A lower position, other than 0, belongs to an
    /// earlier feed of this name, or to the history before a restore.
    /// </summary>
    public long StartMs { get; init; }

    public bool IsCapturing => State != FeedState.Dropping;

    public bool IsIntact => IsCapturing && Fault == FeedFault.None;

    /// <summary>The streams exist, and every covered write gets an entry.</summary>
    public bool HasStreams => State is FeedState.Snapshot or FeedState.Active;

    public string StateName => IsCapturing && !IsIntact ? BrokenStateName : State.ToString().ToLowerInvariant();

    /// <summary>The error that consumers get if the feed is broken, or null.</summary>
    public string? FaultError => Fault == FeedFault.None ? null
        : $"FEEDGAP feed {Name} is broken, because "
            + (Fault == FeedFault.LostWrites
                ? "a majority of some replicas was lost"
                : "its snapshot could not include a key (see the log)")
            + "; drop the feed, create it again, and resynchronize your copy of the keys";

    public string ValuesName => Values.ToString().ToLowerInvariant();

    /// <summary>Names have no colons or braces, so that stream keys can be parsed and have no hash tag.</summary>
    public static bool IsValidName(ReadOnlySpan<byte> name) =>
        name.Length is > 0 and <= NameLengthMax && !name.ContainsAnyExcept(NameBytes);

    public static bool IsValidName(string name) => IsValidName(Encoding.UTF8.GetBytes(name));

    /// <summary>Whether a write of the key must be captured for this feed.</summary>
    public bool Covers(byte storageId, ReadOnlySpan<byte> key) =>
        storageId == StorageId && IsCapturing && key.StartsWith(Prefix) && !FeedKeys.IsReserved(key);
}
