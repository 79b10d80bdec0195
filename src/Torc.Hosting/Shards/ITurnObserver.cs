using Torc.Core.Maps;

namespace Torc.Hosting.Shards;

/// <summary>
/// Is notified after each turn (batch of inputs) of one shard. It is called under the shard's lock, so it must not
/// block.
/// </summary>
internal interface ITurnObserver
{
    /// <param name="timeMs">
    /// The time of the cluster-wide logical clock (<c>CausalClock</c>) at the end of the turn.
    /// </param>
    /// <param name="before">Where the log ended before the turn.</param>
    /// <param name="after">Where the log ends now.</param>
    /// <param name="map">The cluster map that the turn reported, if any.</param>
    void OnTurn(long timeMs, long before, long after, ClusterMap? map);
}
