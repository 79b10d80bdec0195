using Torc.Core.Feeds;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Feeds;

/// <summary>The consumer groups of one name on all streams of a feed.</summary>
/// <param name="Name">The groups' name.</param>
/// <param name="Lag">The entries that have not been delivered.</param>
/// <param name="LagMs">The age of the oldest such entry.</param>
/// <param name="Pending">The entries that were delivered, but not acknowledged.</param>
public sealed record FeedGroupReport(string Name, long Lag, long LagMs, long Pending);

/// <summary>The reply to TORC.FEED INFO, added up over the feed's streams.</summary>
public sealed record FeedReport(
    string Name, long Entries, long Bytes, long MaxBytes, IReadOnlyList<FeedGroupReport> Groups)
{
    public bool IsBroken { get; init; } // the change feed is incomplete, as when its snapshot had to skip a key

    public static FeedReport Of(RespValue info)
    {
        IReadOnlyList<RespValue> streams = info["streams"]!.Items;
        IEnumerable<FeedGroupReport> groups = streams
            .SelectMany(static stream => stream["groups"]!.Items)
            .GroupBy(static group => group["name"]!.Text)
            .Select(static named => new FeedGroupReport(
                named.Key, Sum(named, "lag"), named.Max(static one => one["lag-ms"]!.Integer), Sum(named, "pending")));
        return new FeedReport(
            info["name"]!.Text, Sum(streams, "length"), Sum(streams, "bytes"), info["max-bytes"]!.Integer, [.. groups])
        {
            IsBroken = info["state"]!.Text == FeedDefinition.BrokenStateName,
        };
    }

    private static long Sum(IEnumerable<RespValue> maps, string field) => maps.Sum(map => map[field]!.Integer);
}
