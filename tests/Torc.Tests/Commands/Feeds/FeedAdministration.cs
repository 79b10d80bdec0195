using System.Text.RegularExpressions;
using Torc.Core.Feeds;
using Torc.Node.Cluster.Control;
using Torc.Tests.Node;

namespace Torc.Tests.Commands.Feeds;

/// <summary>
/// Runs change feed commands on a <see cref="LoopCluster"/>. They modify the cluster map, so this class passes their
/// requests to the control plane, as the real server would.
/// </summary>
internal sealed class FeedAdministration(LoopCluster cluster)
{
    private int _submittedCount;

    public LoopCluster Cluster => cluster;

    /// <summary>The node that gets the commands.</summary>
    public int Node { get; set; }

    public FeedDefinition? Feed => cluster[Node].Node.View.Map!.Feeds.Find("f");

    public string Run(params string[] commands)
    {
        cluster[Node].SendPipelined(commands);
        return AwaitReply();
    }

    public string AwaitReply()
    {
        Until(() => cluster[Node].IsIdle);
        return cluster[Node].TakeOutput();
    }

    /// <summary>
    /// Runs the cluster until the condition holds. Messages are delivered one hop at a time, so the condition is
    /// noticed as soon as it becomes true.
    /// </summary>
    public void Until(Func<bool> condition)
    {
        List<OperatorRequest> requests = ((TestHost)cluster.NodeHost).RequestedChanges;
        for (int hops = 0; !condition(); hops++)
        {
            hops.ShouldBeLessThan(60_000);
            while (_submittedCount < requests.Count)
            {
                var request = new ClusterRequest(_submittedCount + 1, requests[_submittedCount++]);
                cluster[Node].ControlTurn((control, outbox) => control.Submit(request, cluster.Now, outbox));
            }
            cluster.ElapseOneHop();
        }
    }

    /// <summary>
    /// Counts the node's outboxes: the rows in which a key's changes wait to be relayed to the feed's streams.
    /// </summary>
    public long OutboxesOn(int node) => cluster[node].Node.Shards.Sum(shard => Enumerable.Range(0, cluster.Partitions)
        .Sum(partition => shard.Store.Counts(FeedKeys.OutboxKeyspace, (ushort)partition).Live));

    /// <summary>
    /// Waits until feed f has finished its snapshot and relayed all changes, and returns "key event" for each entry.
    /// </summary>
    public string[] Entries()
    {
        Until(() => Feed!.State == FeedState.Active);
        cluster.Elapse(100);
        Until(() => OutboxesOn(Node) == 0);
        return [.. Regex.Matches(Run("XRANGE __feed__:f:0 - +"), @"\$3 key \$\d+ (\S+) \$5 event \$\d+ (\S+)")
            .Select(static entry => $"{entry.Groups[1]} {entry.Groups[2]}")];
    }
}
