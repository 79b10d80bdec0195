using Torc.Node.Replication.Feeds;
using Torc.Platform.Metrics;

namespace Torc.Services.Monitoring;

/// <summary>The size of change feeds, and the lag of their consumer groups.</summary>
internal static class FeedMetrics
{
    /// <summary>
    /// Clients can create any number of consumer groups, so only this many of each feed get a time series: first those
    /// that have lost entries, and then those that lag the most.
    /// </summary>
    private const int GroupsMax = 100;

    internal static void Write(PrometheusWriter to, FeedReport[] feeds)
    {
        ByFeed("torc_feed_entries", "Entries that a change feed retains.", static feed => feed.Entries);
        ByFeed("torc_feed_bytes", "Size of the entries that a change feed retains.", static feed => feed.Bytes);
        ByFeed("torc_feed_limit_bytes", "Size above which a change feed removes its oldest entries.",
            static feed => feed.MaxBytes);
        ByFeed("torc_feed_broken", "1 if a change feed may lack entries, and has to be created again.",
            static feed => feed.IsBroken ? 1 : 0);
        ByGroup("torc_feed_lag_entries", "Entries that a consumer group has not read.", static group => group.Lag);
        ByGroup("torc_feed_lag_seconds", "Age of the oldest entry that a consumer group has not read.",
            static group => group.LagMs / 1e3);
        ByGroup("torc_feed_pending_entries", "Entries that a consumer group has read but not acknowledged.",
            static group => group.Pending);
        ByGroup("torc_feed_gap", "1 if retention has removed entries that a consumer group has not processed.",
            static group => group.HasGap ? 1 : 0);

        void ByFeed(string name, string help, Func<FeedReport, double> measure)
        {
            to.Family(name, MetricType.Gauge, help);
            foreach (FeedReport feed in feeds)
                to.Sample(measure(feed), ("feed", feed.Name));
        }

        void ByGroup(string name, string help, Func<FeedGroupReport, double> measure)
        {
            to.Family(name, MetricType.Gauge, help);
            foreach (FeedReport feed in feeds)
            {
                foreach (FeedGroupReport group in
                    feed.Groups.OrderByDescending(static each => (each.HasGap, each.Lag)).Take(GroupsMax))
                    to.Sample(measure(group), ("feed", feed.Name), ("group", group.Name));
            }
        }
    }
}
