using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Commits;

/// <summary>A request or message that waits for a write batch to finish.</summary>
internal interface IBatchWaiter : IResumable
{
    /// <summary>Called instead of a resume when the wait times out.</summary>
    void GiveUp();
}
