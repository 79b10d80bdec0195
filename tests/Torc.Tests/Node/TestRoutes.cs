using System.Text;
using Torc.Base;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions.Homes;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Node;

internal static class TestRoutes
{
    /// <summary>
    /// Makes every node send the transactions on the given keys of database 0 to the shard that coordinates the key
    /// <paramref name="home"/>. Nodes normally create such a route themselves, either because transactions compete for
    /// the keys (<paramref name="isBusy"/>) or to run transactions where a large row is stored.
    /// </summary>
    public static void RouteTo(this LoopCluster cluster, string home, bool isBusy, params string[] keys)
    {
        var since = new Version((ulong)cluster.WallMs << Version.CounterBits, 0);
        var route = new HomeRoute(since, (ushort)cluster[0].PartitionOf(home), isBusy, IsPinned: false);
        for (int node = 0; node < cluster[0].Node.View.Map!.Nodes.Count; node++)
        {
            foreach (string key in keys)
            {
                // Routes are looked up by this hash of the database and the key.
                ulong dbKeyHash = Request.DbKeyHashOf(0, StableHash.Hash64(Encoding.UTF8.GetBytes(key)));
                cluster[node].Node.Routes.Add(dbKeyHash, route, cluster.Now);
            }
        }
    }
}
