using System.Text;
using Torc.Core.Feeds;
using Torc.Core.Maps;
using Torc.Node.Cluster.Control;

namespace Torc.Tests.Node.Feeds;

/// <summary>
/// Edits the change feed definitions in a test cluster's map directly, without the TORC.FEED command.
/// </summary>
internal static class TestFeeds
{
    /// <summary>Adds an active feed in database 0, with empty streams.</summary>
    public static FeedDefinition AddFeed(
        this LoopCluster cluster, string name, string prefix, FeedValues values = FeedValues.None, int streams = 1,
        Func<FeedDefinition, FeedDefinition>? adjust = null)
    {
        FeedDefinition feed = cluster.PrepareFeed(name, prefix, values, streams, adjust);
        cluster.ChangeFeeds(map => FeedSteps.Add(map, feed));
        return cluster[0].Node.View.Map!.Feeds.Find(name).ShouldNotBeNull();
    }

    /// <summary>Creates the streams of a feed, and returns its definition without adding it to the map.</summary>
    public static FeedDefinition PrepareFeed(
        this LoopCluster cluster, string name, string prefix, FeedValues values = FeedValues.None, int streams = 1,
        Func<FeedDefinition, FeedDefinition>? adjust = null)
    {
        var feed = new FeedDefinition(0, name, 0, 0, Encoding.UTF8.GetBytes(prefix))
        {
            State = FeedState.Active,
            Values = values,
            Streams = streams,
            StartMs = cluster.WallMs,
        };
        feed = adjust?.Invoke(feed) ?? feed;
        for (int index = 0; index < feed.Streams; index++)
        {
            string stream = Encoding.ASCII.GetString(FeedKeys.StreamKey(feed, index));
            cluster[0].Call("XGROUP", "CREATE", stream, "g", "0", "MKSTREAM").ShouldBe("+OK");
            cluster[0].Call("XGROUP", "DESTROY", stream, "g").ShouldBe(":1");
            cluster[0].Call("XSETID", stream, $"{feed.StartMs}-0").ShouldBe("+OK");
        }
        return feed;
    }

    /// <summary>
    /// Proposes a new cluster map through node 0, and gives all nodes time to agree on it and adopt it.
    /// </summary>
    public static void ChangeFeeds(this LoopCluster cluster, Func<ClusterMap, ClusterMap?> next)
    {
        var request = new ClusterRequest(long.MaxValue, new OperatorRequest.ChangeFeeds(next));
        cluster[0].ControlTurn((control, outbox) => control.Submit(request, cluster.Now, outbox));
        cluster.Elapse(500);
    }
}
