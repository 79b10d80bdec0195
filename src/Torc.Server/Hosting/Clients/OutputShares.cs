// Divides memory among the clients that write a whole pipeline before they read. Such a client reads nothing until the
// node has taken all of its commands, so equal shares could leave every one of them stuck. The client with the most
// unread output is therefore exempt, and has only its own limit. When it has read its replies, the next takes over.

using Torc.Server.Platform.Sockets;

namespace Torc.Server.Hosting.Clients;

internal static class OutputShares
{
    /// <summary>Returns how much output each client may have before the node stops reading its commands.</summary>
    /// <param name="unreadBytes">The output that each client has now. There is at least one client.</param>
    /// <param name="sharedBytes">The memory for all clients but the one with the most output.</param>
    internal static long[] Divide(long[] unreadBytes, long sharedBytes)
    {
        int leader = Array.IndexOf(unreadBytes, unreadBytes.Max());
        long freeBytes = sharedBytes - (unreadBytes.Sum() - unreadBytes[leader]);
        int idle = unreadBytes.Count(static bytes => bytes == 0);
        return [.. unreadBytes.Select((bytes, client) => client == leader ? long.MaxValue : ShareOf(bytes))];

        // Idle clients share one half of the free memory, so that a large pool of them does not starve the busy ones.
        long ShareOf(long bytes) => Math.Max(
            PipeSender.BehindBytesDefault,
            freeBytes <= 0 ? 0 : bytes + (freeBytes / 2 / (bytes == 0 ? idle : unreadBytes.Length - idle)));
    }
}
