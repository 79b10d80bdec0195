using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Replication;

namespace Torc.Tests.Core.Placement;

internal static class SampleCluster
{
    public static readonly KeyspaceSettings[] Keyspaces =
    [
        new(0, ConsistencyLevel.Quorum, ConsistencyLevel.Quorum),
        new(1, ConsistencyLevel.One, ConsistencyLevel.All, Sloppy: false)
    ];

    public static NodeInfo Node(int id, int weight = 1, string dataCenter = "", string rack = "") =>
        new((ushort)id, $"10.0.0.{id}:7379", $"node{id}", 6379, 8379, dataCenter, rack, weight, (ulong)id + 1_000);

    public static NodeInfo[] Nodes(int count) => [.. Enumerable.Range(0, count).Select(id => Node(id))];

    /// <summary>Returns up to 12 nodes with random weights, in up to 3 data centers of up to 4 racks each.</summary>
    public static NodeInfo[] Random(SeededRandom random)
    {
        int count = 1 + random.Below(12), centers = 1 + random.Below(3), racks = 1 + random.Below(4);
        return [.. Enumerable.Range(0, count).Select(id => Node(id * 2, 1 + random.Below(random.Chance(0.5) ? 1 : 5),
            $"dc{random.Below(centers)}", $"r{random.Below(racks)}"))];
    }

    public static byte[] Bytes(this ClusterMap map)
    {
        using var bytes = new ByteWriter();
        map.Encode(bytes);
        return bytes.Written.ToArray();
    }
}
