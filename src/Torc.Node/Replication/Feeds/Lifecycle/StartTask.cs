using Torc.Core.Feeds;
using Torc.Core.Maps;
using Torc.Node.Cluster.Messages;

namespace Torc.Node.Replication.Feeds.Lifecycle;

/// <summary>
/// Starts a change feed. It takes every shard of the cluster through the <see cref="StartBarrier"/>, in which the
/// shards finish their earlier writes (Drain) and then fetch what other replicas have (Pull). Only then does it create
/// the feed's streams, so that a FLUSHDB that was still in flight cannot delete them.
/// </summary>
internal sealed class StartTask(ShardForFeeds shard, FeedDefinition feed) : FeedTask(shard, feed)
{
    public const string OpenCommand = "torc.feed.open";

    private readonly Dictionary<ushort, bool[]> _confirmed = []; // by node and shard
    private BarrierMessage _request;
    private ulong _drainedOnceEpoch;

    public void OnConfirmed(ushort node, in BarrierMessage reply)
    {
        if (reply.Epoch != _request.Epoch || reply.Step != _request.Step || reply.Shard >= reply.Shards)
            return;
        if (ConfirmedOf(node).Length != reply.Shards)
            _confirmed[node] = new bool[reply.Shards];
        _confirmed[node][reply.Shard] = true;
    }

    protected override bool MayBegin()
    {
        ClusterMap map = Shard.View.Map!;
        NodeInfo? down = map.Nodes.FirstOrDefault(node => !Shard.View.IsUp(node.Id));
        if (down is not null || map.IsChanging)
        {
            Warn(down is null ? "a cluster change is in progress" : $"node {down.Id} is down; start or remove it");
            return false;
        }
        if (StartBarrier.EpochOf(map) is var epoch && epoch != _request.Epoch)
            BeginStep(epoch, BarrierStep.Drain);
        if (AskUnconfirmed(map) is { } awaited)
        {
            Warn($"node {awaited} is still delivering hints or repairing its replicas");
            return false;
        }
        if (_request.Step == BarrierStep.Pull)
            return true;
        // A shard that has drained early may since have got hints from one that was still in its grace period.
        BeginStep(epoch, _drainedOnceEpoch == epoch ? BarrierStep.Pull : BarrierStep.Drain);
        _drainedOnceEpoch = epoch;
        return false;
    }

    // Creates the streams, and then reports the step as finished, so that the feed moves to its next state.
    protected override void Begin() => RunOnStreams(OpenCommand, _ => Progress = new(Feed.Id, Feed.State));

    private void BeginStep(ulong epoch, BarrierStep step)
    {
        _request = new BarrierMessage(epoch, step);
        foreach (bool[] shards in _confirmed.Values)
            Array.Clear(shards);
    }

    /// <summary>Returns one of the nodes that were asked, or null if all shards have confirmed the step.</summary>
    private ushort? AskUnconfirmed(ClusterMap map)
    {
        ushort? asked = null;
        foreach (NodeInfo node in map.Nodes)
        {
            bool[] confirmed = ConfirmedOf(node.Id);
            for (ushort index = 0; index < Math.Min(confirmed.Length, map.PartitionCount); index++)
            {
                if (confirmed[index])
                    continue;
                // Partition i belongs to shard i, so the partition number addresses the shard.
                _request.Write(Shard.Outbox.Immediate(node.Id), PeerMessageKind.Barrier, partition: index);
                asked = node.Id;
            }
        }
        return asked;
    }

    /// <summary>A node counts as having one shard until that shard's reply gives the number.</summary>
    private bool[] ConfirmedOf(ushort node) =>
        _confirmed.TryGetValue(node, out bool[]? shards) ? shards : _confirmed[node] = [false];
}
