namespace Torc.Node;

/// <summary>
/// Lets a shard, while it holds its own lock, lock another shard of the node and read its rows directly. A transaction
/// that turns out to need a key of that shard then does not have to stop and request the row by message.
/// </summary>
public interface IShardLocks
{
    /// <summary>Takes a shard's lock, unless that would mean waiting for more than a few microseconds.</summary>
    bool TryEnter(int shard);

    void Leave(int shard);
}
