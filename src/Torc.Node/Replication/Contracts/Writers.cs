namespace Torc.Node.Replication.Contracts;

/// <summary>
/// Identifies the client that has made a write, for CLIENT TRACKING NOLOOP. A writer is 0 if it is unknown, a client ID
/// if the client is connected to this node, and otherwise <c>node + 1, 15 bits | client ID, 48 bits</c>. Writers of the
/// last kind are sent between nodes from <see cref="Core.Maps.ClusterLevel.ChangeAuthors"/> on.
/// </summary>
internal static class Writers
{
    private const int ClientBits = 48;
    private const long ClientMask = (1L << ClientBits) - 1;

    /// <summary>Returns the writer by which any node knows a client of the given node.</summary>
    public static long Qualify(ushort node, long client) =>
        client is > 0 and <= ClientMask && node < short.MaxValue ? ((node + 1L) << ClientBits) | client : 0;

    /// <summary>Returns the ID of the writer's connection to a node, or 0 if it is connected elsewhere.</summary>
    /// <param name="node">The node to which the client has to be connected.</param>
    /// <param name="writer">A writer.</param>
    /// <param name="self">The node that has this writer.</param>
    public static long ClientAt(ushort node, long writer, ushort self)
    {
        long qualifier = writer >> ClientBits;
        return writer > 0 && (qualifier == 0 ? self : qualifier - 1) == node ? writer & ClientMask : 0;
    }
}
