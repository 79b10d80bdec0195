using System.Net;
using System.Net.Sockets;

namespace Torc.SystemTests.Processes;

/// <summary>
/// Allocates free loopback ports. They are below the ephemeral port range, so that a killed node's ports are still free
/// when it restarts. On a shared machine, choose the range with, for example, TORC_TEST_PORTS=21000-21099.
/// </summary>
internal static class FreePorts
{
    private static readonly int[] Range =
        [.. (Environment.GetEnvironmentVariable("TORC_TEST_PORTS") ?? "20000-31000").Split('-').Select(int.Parse)];
    private static readonly int First = Range[0];
    private static readonly int Last = Range[1];
    private static readonly Lock Gate = new();
    private static int _next = Random.Shared.Next(First, Last);

    /// <summary>Returns the first of <paramref name="count"/> consecutive free ports.</summary>
    internal static int Take(int count = 1)
    {
        lock (Gate)
        {
            for (int tries = 0; tries < Last - First; tries++)
            {
                if (_next + count > Last)
                    _next = First;
                int candidate = _next;
                _next += count;
                if (Enumerable.Range(candidate, count).All(IsFree))
                    return candidate;
            }
        }
        throw new InvalidOperationException($"no {count} free ports in a row between {First} and {Last}");
    }

    private static bool IsFree(int port)
    {
        try
        {
            using var listener = new TcpListener(IPAddress.Loopback, port);
            listener.Start();
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
