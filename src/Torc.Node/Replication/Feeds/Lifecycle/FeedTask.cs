using System.Globalization;
using System.Text;
using Torc.Core.Feeds;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Replication.Feeds.Lifecycle;

/// <summary>
/// The work that moves a change feed from one lifecycle state to the next. Its commands are retried until they succeed.
/// </summary>
internal abstract class FeedTask(ShardForFeeds shard, FeedDefinition feed)
{
    private const int RetryMs = 100, WarningIntervalMs = 30_000;

    /// <summary>After this many ERR replies in a row, a command's failure is considered permanent.</summary>
    private const int RefusalsMax = 20;

    private readonly ulong _epoch = shard.View.Map!.Epoch;
    private readonly Queue<(long DueMicros, Action Step)> _delayed = new();
    private long _nextWarningMicros = shard.Deadline(WarningIntervalMs);
    private bool _hasBegun;

    public FeedDefinition Feed => feed;

    /// <summary>Null until there is something to record in the cluster map.</summary>
    public FeedProgress? Progress { get; protected set; }

    public bool IsCanceled { get; set; }

    protected ShardForFeeds Shard => shard;

    public virtual void OnTick()
    {
        if (!_hasBegun && MayBegin())
        {
            _hasBegun = true;
            Begin();
        }
        while (_delayed.TryPeek(out (long DueMicros, Action Step) next) && next.DueMicros <= shard.Now.MonotonicMicros)
            _delayed.Dequeue().Step();
    }

    /// <summary>
    /// Whether the task may start. By default, it waits until so many replicas have the cluster map with the feed's
    /// current state that no transaction can commit under an older map.
    /// </summary>
    protected virtual bool MayBegin() => FeedLifecycle.IsAdopted(shard.NodeView, shard.MapEpochInShards, _epoch);

    protected abstract void Begin();

    /// <summary>Called when a command fails permanently. Returns true if the task continues without it.</summary>
    protected virtual bool TrySkip(string command, byte[][] arguments, ReadOnlySpan<byte> reply) => false;

    protected static byte[] Number(ulong value) =>
        Encoding.ASCII.GetBytes(value.ToString(CultureInfo.InvariantCulture));

    /// <summary>Runs a command, and repeats it after a pause for as long as it fails.</summary>
    protected void Run(string command, byte[][] arguments, BackgroundReply onDone, int refusals = 0) =>
        shard.Background.Run(feed.Database, command, arguments, reply =>
        {
            if (IsCanceled)
                return;
            refusals = reply.StartsWith("-ERR "u8) ? refusals + 1 : 0;
            if (!ReplyReader.IsError(reply) || (refusals >= RefusalsMax && TrySkip(command, arguments, reply)))
            {
                onDone(reply);
                return;
            }
            Warn(ReplyReader.ErrorText(reply).Text());
            _delayed.Enqueue((shard.Deadline(RetryMs), () => Run(command, arguments, onDone, refusals)));
        });

    /// <summary>Runs <c>command key feed-id</c> on every stream, and passes on the greatest of the replies.</summary>
    protected void RunOnStreams(string command, Action<long> onDone)
    {
        List<long> replies = [];
        for (int index = 0; index < feed.Streams; index++)
        {
            Run(command, [FeedKeys.StreamKey(feed, index), Number(feed.Id)], reply =>
            {
                replies.Add(ReplyReader.IntegerOf(reply));
                if (replies.Count == feed.Streams)
                    onDone(replies.Max());
            });
        }
    }

    /// <summary>
    /// Logs why the task is delayed, at most once per warning interval, and not during the first interval.
    /// </summary>
    protected void Warn(string reason)
    {
        if (shard.Now.MonotonicMicros < _nextWarningMicros)
            return;
        _nextWarningMicros = shard.Deadline(WarningIntervalMs);
        shard.Emit(new NodeEvent(
            NodeEventKind.FeedDelayed, Detail: $"feed {feed.Name} is still in the state {feed.StateName}: {reason}"));
    }
}
