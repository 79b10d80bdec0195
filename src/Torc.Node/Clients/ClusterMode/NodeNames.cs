namespace Torc.Node.Clients.ClusterMode;

/// <summary>
/// Derives the 40-digit hexadecimal IDs that Redis Cluster uses. A node's ID depends only on the cluster map, so all
/// nodes compute the same one.
/// </summary>
internal static class NodeNames
{
    /// <summary>The all-zero ID, which means that there is no ID.</summary>
    public static readonly string None = new('0', 40);

    /// <summary>Returns the Redis replication ID, which is the same on all nodes of a cluster.</summary>
    public static string ReplicationId(ulong clusterId) => Name(clusterId, 0x64617461, 0);

    public static string OfNode(ulong clusterId, ushort node) => Name(clusterId, 0x6E6F6465, node);

    /// <summary>
    /// Returns the <c>run_id</c> of INFO. It derives from Actor, an ID that is new each time the node starts.
    /// </summary>
    public static string RunId(TorcNode node) => Name(node.Actor.Value, 0x72756E, 0);

    /// <summary>
    /// Hashes the inputs into an ID. The kind is the ASCII code of "data", "node" or "run", which keeps the IDs
    /// distinct.
    /// </summary>
    private static string Name(ulong scope, ulong kind, ulong number)
    {
        ulong first = StableHash.Combine(StableHash.Combine(scope, kind), number);
        ulong second = StableHash.Combine(first, number);
        ulong third = StableHash.Combine(second, number);
        return $"{first:x16}{second:x16}{(uint)third:x8}";
    }
}
