using Torc.Node;

namespace Torc.Hosting.Shards;

/// <summary>Lets one shard briefly take another shard's lock, so that it can read that shard's rows directly.</summary>
internal sealed class ShardLocks(ShardHost[] shards) : IShardLocks
{
    /// <summary>
    /// Spinning on the shard's lock (Gate) is worthwhile, because a thread that flushes the log holds it for about a
    /// microsecond, which is far less than sending the shard a message would cost.
    /// </summary>
    private const int AttemptsMax = 16, SpinsPerAttempt = 16;

    public bool TryEnter(int shard)
    {
        ShardHost host = shards[shard];
        for (int attempt = 1; !host.Gate.TryEnter(); attempt++)
        {
            if (attempt == AttemptsMax)
                return false;
            Thread.SpinWait(SpinsPerAttempt);
        }
        if (!host.IsClosed)
            return true;
        host.Gate.Exit();
        return false;
    }

    public void Leave(int shard) => shards[shard].Gate.Exit();
}
