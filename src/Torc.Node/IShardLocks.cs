namespace Torc.Node;

/// <summary>
/// Lets a shard, while it holds its own lock, read the rows of another shard of the node. A transaction that spans
/// shards then does not have to stop and fetch each key that it has not declared.
/// </summary>
public interface IShardLocks
{
    /// <summary>Takes a shard's lock, unless that would mean waiting for more than a few microseconds.</summary>
    bool TryEnter(int shard);

    void Leave(int shard);
}
