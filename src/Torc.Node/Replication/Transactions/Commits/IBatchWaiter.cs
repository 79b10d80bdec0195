using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>A scan, a peer's message or a repair that waits for a write batch to finish.</summary>
internal interface IBatchWaiter : IResumable
{
    /// <summary>Called instead of a resume when the wait times out.</summary>
    void GiveUp();
}
