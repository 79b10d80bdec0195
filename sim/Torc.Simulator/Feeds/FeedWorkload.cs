using Torc.Base;
using Torc.Core.Feeds;

namespace Torc.Simulator.Feeds;

/// <summary>
/// The settings of a run's change feeds and their clients. The "full" feed records old and new values, and retains
/// every entry. The "short" feed covers the same keys with a short retention, and is repeatedly dropped and recreated.
/// </summary>
public sealed record FeedWorkload
{
    internal const string FullFeed = "full", ShortFeed = "short", Prefix = "feed:";

    public int Writers { get; init; } = 4;

    public long PauseMeanMicros { get; init; } = 60_000;

    /// <summary>
    /// The data types in use, as letters from <see cref="WriteDraws.Families"/>. Fewer types cause more contention.
    /// </summary>
    public string Families { get; init; } = WriteDraws.Families;

    /// <summary>Keys get new names this often, so that later writes do not hide a missing change.</summary>
    public long KeyLifeMicros { get; init; } = 500_000;

    /// <summary>The share of writers that use ONE or ALL instead of QUORUM.</summary>
    public double OtherLevelShare { get; init; }

    /// <summary>
    /// The time at which the full feed is created with an initial snapshot. If 0, the feed has no snapshot, and the
    /// writers wait until it has started.
    /// </summary>
    public long SnapshotMicros { get; init; }

    /// <summary>If set, some strings are this long, which is too long for an entry and for a log record.</summary>
    public int LongValueBytes { get; init; }

    public int Streams { get; init; } = 1;

    /// <summary>The options of the short feed. The run has no short feed if this is empty.</summary>
    public IReadOnlyList<string> ShortOptions { get; init; } = [];

    public long ShortLifeMeanMicros { get; init; } = 3_000_000;

    /// <summary>With <paramref name="coversAll"/>, the short feed also covers the keys of other workloads.</summary>
    public static FeedWorkload Draw(SeededRandom random, bool coversAll)
    {
        int writers = (int)random.Between(3, 7);
        return new FeedWorkload
        {
            Writers = writers,
            PauseMeanMicros = writers * random.Between(12_000, 30_000) * (coversAll ? 2 : 1),
            Families = string.Concat(Enumerable.Range(0, 1 << random.Below(4))
                .Select(_ => WriteDraws.Families[random.Below(WriteDraws.Families.Length)])),
            KeyLifeMicros = random.Between(100_000, 1_500_000),
            OtherLevelShare = random.Chance(0.5) ? 0.4 : 0,
            SnapshotMicros = random.Chance(0.6) ? random.Between(700_000, 2_500_000) : 0,
            Streams = 1 + random.Below(3),
            ShortOptions = coversAll || random.Chance(0.4) ? DrawShortOptions(random, coversAll ? "" : Prefix) : [],
        };
    }

    private static string[] DrawShortOptions(SeededRandom random, string prefix)
    {
        string[] retention = random.Chance(0.3) ? ["MAXAGE", "1"] : ["MAXBYTES", $"{random.Between(500, 5_000)}"];
        string[] snapshot = random.Chance(0.3) ? ["SNAPSHOT"] : [];
        return ["PREFIX", prefix, "VALUES", $"{(FeedValues)random.Below(4)}", .. retention, .. snapshot];
    }
}
