// Moves change feeds through their states: it starts them, takes their snapshots, and cleans up after a drop.
//
// One node, the driver, does the work on its first shard. It is the first live node among the voters (the nodes that
// decide the cluster map). Finished steps are recorded in the map, and every step can be repeated, so another node can
// continue after a crash, and two drivers do no harm.

using Torc.Core.Feeds;
using Torc.Core.Maps;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Repair;

namespace Torc.Node.Replication.Feeds.Lifecycle;

internal sealed class FeedLifecycle(ShardForFeeds shard, CatchUp catchUp)
{
    private readonly StartBarrier _barrier = new(shard, catchUp); // lets earlier writes settle before a feed starts
    private readonly List<FeedTask> _tasks = [];

    /// <summary>
    /// Whether enough replicas have adopted the map of this epoch that no quorum can act on an earlier map.
    /// </summary>
    /// <param name="own">The epoch that all shards of this node have adopted.</param>
    public static bool IsAdopted(ClusterView view, ulong own, ulong epoch)
    {
        for (int partition = 0; partition < view.Map!.PartitionCount; partition++)
        {
            ReadOnlySpan<ushort> replicas = view.Map.ReplicasOf(partition);
            int behind = 0;
            foreach (ushort replica in replicas)
                behind += (replica == view.Self ? own : view.PeerOf(replica)!.MapEpoch) < epoch ? 1 : 0;
            if (behind > replicas.Length / 2)
                return false;
        }
        return own >= epoch;
    }

    public void OnTick()
    {
        ClusterMap map = shard.View.Map!;
        if (shard.Index == 0 && (!map.Feeds.IsEmpty || _tasks.Count > 0))
            Drive(map);
    }

    public void Handle(ushort from, in PeerMessage message)
    {
        if (!BarrierMessage.TryRead(message.Body, out BarrierMessage barrier))
        {
            shard.Emit(new NodeEvent(NodeEventKind.PeerRefused, Node: from, Detail: $"malformed {message.Kind}"));
        }
        else if (message.Kind == PeerMessageKind.Barrier)
        {
            _barrier.OnRequest(from, barrier);
        }
        else
        {
            foreach (StartTask task in _tasks.OfType<StartTask>())
                task.OnConfirmed(from, barrier);
        }
    }

    private void Drive(ClusterMap map)
    {
        bool isDriver = map.Voters.FirstOrDefault(shard.View.IsUp, NodeInfo.NoId) == shard.View.Self;
        foreach (FeedTask task in _tasks)
            task.IsCanceled = !isDriver || map.Feeds.Find(task.Feed.Id)?.State != task.Feed.State;
        _tasks.RemoveAll(static task => task.IsCanceled);
        foreach (FeedDefinition feed in map.Feeds.All)
        {
            if (isDriver && feed.State != FeedState.Active && !_tasks.Exists(task => task.Feed.Id == feed.Id))
                _tasks.Add(TaskFor(feed));
        }
        _tasks.ForEach(static task => task.OnTick());
        shard.ReportProgress([.. _tasks.Select(static task => task.Progress).OfType<FeedProgress>()]);
    }

    private FeedTask TaskFor(FeedDefinition feed) => feed.State switch
    {
        FeedState.Starting => new StartTask(shard, feed),
        FeedState.Snapshot => new SnapshotTask(shard, feed),
        _ => new DropTask(shard, feed),
    };
}
