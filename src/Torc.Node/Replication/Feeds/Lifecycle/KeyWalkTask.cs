using Torc.Core.Feeds;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Replication.Feeds.Lifecycle;

/// <summary>Scans the partitions at QUORUM, and runs <c>command key feed-id</c> for each key that matches.</summary>
/// <param name="shard">The shard that runs the task.</param>
/// <param name="feed">The feed.</param>
/// <param name="database">
/// The number of the database to scan, or the internal keyspace of undelivered feed entries.
/// </param>
/// <param name="pattern">A glob pattern.</param>
/// <param name="command">An internal command.</param>
internal abstract class KeyWalkTask(
    ShardForFeeds shard, FeedDefinition feed, byte database, byte[] pattern, string command)
    : FeedTask(shard, feed)
{
    public const string ScanCommand = "torc.feed.scan";

    private const int PartitionsMax = 16, CommandsMax = 256;

    private readonly Queue<(byte[] Key, Page Page)> _keys = new();
    private readonly SortedSet<int> _unfinished = [];
    private int _nextPartition, _commands;

    /// <summary>
    /// One page of scan results. The partition's next page is read when all keys of this one are done.
    /// </summary>
    private sealed record Page(int Partition, ulong Next)
    {
        public int KeysLeft { get; set; }
    }

    /// <summary>Reports progress: all partitions below the given number are done.</summary>
    protected abstract void OnWalked(int partitions);

    /// <summary>While this is true, only one command runs at a time.</summary>
    protected virtual bool IsThrottled => false;

    protected static IEnumerable<byte> Escape(byte[] literal) => literal.SelectMany<byte, byte>(
        static letter => @"*?[]\"u8.Contains(letter) ? [(byte)'\\', letter] : [letter]);

    protected void WalkFrom(int partition)
    {
        _nextPartition = partition;
        while (_unfinished.Count < PartitionsMax && _nextPartition < Shard.ClusterPartitionCount)
        {
            _unfinished.Add(_nextPartition);
            Scan(_nextPartition++, from: 0);
        }
    }

    private void Scan(int partition, ulong from) =>
        Run(ScanCommand, [Number(database), Number((ulong)partition), Number(from), pattern], reply =>
        {
            var reader = new ReplyReader(reply);
            int count = reader.ArrayHeader() - 1;
            var page = new Page(partition, reader.BulkNumber());
            for (int index = 0; index < count; index++)
            {
                ReadOnlySpan<byte> key = reader.Bulk();
                // Skip the streams in which change feeds store their entries.
                if (FeedKeys.IsReserved(key))
                    continue;
                _keys.Enqueue((key.ToArray(), page));
                page.KeysLeft++;
            }
            Continue(page);
        });

    private void Continue(Page page)
    {
        if (page is { KeysLeft: 0, Next: not 0 })
        {
            Scan(page.Partition, page.Next);
        }
        else if (page.KeysLeft == 0)
        {
            _unfinished.Remove(page.Partition);
            WalkFrom(_nextPartition);
            OnWalked(_unfinished.Count > 0 ? _unfinished.Min : _nextPartition);
        }
        while (_commands < (IsThrottled ? 1 : CommandsMax) && _keys.TryDequeue(out (byte[] Key, Page Page) next))
            Visit(next.Key, next.Page);
    }

    private void Visit(byte[] key, Page page)
    {
        _commands++;
        Run(command, [key, Number(Feed.Id)], _ =>
        {
            _commands--;
            page.KeysLeft--;
            Continue(page);
        });
    }
}
