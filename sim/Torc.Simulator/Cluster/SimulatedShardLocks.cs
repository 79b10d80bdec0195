using Torc.Base;
using Torc.Node;

namespace Torc.Simulator.Cluster;

/// <summary>
/// Simulates contention for shard locks. The simulator has only one thread, so a lock is reported as busy at random, as
/// it could be on a machine with many cores.
/// </summary>
internal sealed class SimulatedShardLocks(SeededRandom random, int busyOneIn) : IShardLocks
{
    public bool TryEnter(int shard) => busyOneIn == 0 || random.Below(busyOneIn) > 0;

    public void Leave(int shard)
    {
    }
}
