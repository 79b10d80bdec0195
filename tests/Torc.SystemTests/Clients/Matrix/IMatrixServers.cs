namespace Torc.SystemTests.Clients.Matrix;

/// <summary>The servers against which the client compatibility matrix runs.</summary>
internal interface IMatrixServers : IDisposable
{
    /// <summary>
    /// Returns the ports to which a client first connects. The mode "plain" means a standalone client, and the other
    /// modes mean a cluster client.
    /// </summary>
    IEnumerable<int> PortsFor(string mode);

    /// <summary>Adds a node, and waits until it has its share of the keys.</summary>
    void Join();

    /// <summary>Returns the number of client commands that the added node has run.</summary>
    long NewNodeCommandCount();

    /// <summary>Kills (SIGKILL) a node to which no standalone-mode client is connected.</summary>
    void KillOne();
}
