using Torc.Core.Feeds;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Feeds;

/// <summary>The totals of one consumer group over all the Redis streams that make up a change feed.</summary>
/// <param name="Name">The group's name.</param>
/// <param name="Lag">The entries that have not been delivered.</param>
/// <param name="LagMs">The age of the oldest such entry.</param>
/// <param name="Pending">The entries that were delivered, but not acknowledged.</param>
/// <param name="HasGap">Retention has removed entries that the group had not read or not acknowledged.</param>
public sealed record FeedGroupReport(string Name, long Lag, long LagMs, long Pending, bool HasGap);

/// <summary>The reply to TORC.FEED INFO, added up over the feed's streams.</summary>
public sealed record FeedReport(
    string Name, long Entries, long Bytes, long MaxBytes, IReadOnlyList<FeedGroupReport> Groups)
{
    public bool IsBroken { get; init; } // the feed lacks entries, for example because writes were lost

    public static FeedReport Of(RespValue info)
    {
        IReadOnlyList<RespValue> streams = info["streams"]!.Items;
        IEnumerable<FeedGroupReport> groups = streams
            .SelectMany(static stream => stream["groups"]!.Items)
            .GroupBy(static group => group["name"]!.Text)
            .Select(static named => new FeedGroupReport(
                named.Key, Sum(named, "lag"), named.Max(static one => one["lag-ms"]!.Integer), Sum(named, "pending"),
                named.Any(static one => one["gap"]?.Integer == 1))); // Torc 0.2 does not send this field
        return new FeedReport(
            info["name"]!.Text, Sum(streams, "length"), Sum(streams, "bytes"), info["max-bytes"]!.Integer, [.. groups])
        {
            IsBroken = info["state"]!.Text == FeedDefinition.BrokenStateName,
        };
    }

    private static long Sum(IEnumerable<RespValue> maps, string field) => maps.Sum(map => map[field]!.Integer);
}
