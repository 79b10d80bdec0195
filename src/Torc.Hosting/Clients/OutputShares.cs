// Divides memory among the clients that write a whole pipeline before they read. Such a client reads nothing until the
// node has taken all of its commands, so equal shares could leave every one of them stuck. The client with the most
// unread output is therefore exempt, and has only its own limit. When it has read its replies, the next takes over.
//
// One program may write to several connections before it reads any. The next client is therefore also exempt while
// those before it are stalled, up to a limit on their combined output.

using Torc.Platform.Sockets;

namespace Torc.Hosting.Clients;

internal static class OutputShares
{
    /// <summary>The combined output of stalled exempt clients may reach this multiple of the shared memory.</summary>
    private const int StalledFactor = 4;

    /// <param name="Bytes">The output that a client has not read.</param>
    /// <param name="IsStalled">
    /// Whether the client has unread output, and since the last sample has neither read it nor sent more commands,
    /// although it was allowed to.
    /// </param>
    internal readonly record struct Unread(long Bytes, bool IsStalled = false);

    /// <summary>Returns how much output each client may have before the node stops reading its commands.</summary>
    /// <param name="clients">The current unread output of each client.</param>
    /// <param name="sharedBytes">The memory for all clients that are not exempt.</param>
    internal static long[] Divide(Unread[] clients, long sharedBytes)
    {
        HashSet<int> exempt = [];
        long exemptBytes = 0;
        foreach ((int index, Unread client) in clients.Index().OrderByDescending(static each => each.Item.Bytes))
        {
            exempt.Add(index);
            exemptBytes += client.Bytes;
            if (!client.IsStalled || exemptBytes / StalledFactor > sharedBytes)
                break;
        }
        long freeBytes = sharedBytes - (clients.Sum(static client => client.Bytes) - exemptBytes);
        int idle = clients.Count(static client => client.Bytes == 0);
        return [.. clients.Select((client, index) => exempt.Contains(index) ? long.MaxValue : ShareOf(client.Bytes))];

        // Idle clients share one half of the free memory, so that a large pool of them does not starve the busy ones.
        long ShareOf(long bytes) => Math.Max(
            PipeSender.BackpressureBytesDefault,
            freeBytes <= 0 ? 0 : bytes + (freeBytes / 2 / (bytes == 0 ? idle : clients.Length - idle)));
    }
}
