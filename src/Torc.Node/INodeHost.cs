using Torc.Node.Clients.PubSub;
using Torc.Node.Clients.Sessions;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Paging;

namespace Torc.Node;

/// <summary>A client connection as CLIENT LIST shows it.</summary>
public sealed record ClientDescription(
    long Id, string Address, string LocalAddress, string Name, long AgeSeconds, long IdleSeconds, byte Keyspace,
    int Protocol, string LastCommand, string LibraryName, string LibraryVersion, long OutputBytes, long QueryBytes)
{
    public string User { get; init; } = "default";

    /// <summary>The file descriptor of its socket; -1: it has none.</summary>
    public long Descriptor { get; init; } = -1;

    /// <summary>Free memory for the command that it is sending.</summary>
    public long QueryFreeBytes { get; init; }

    /// <summary>Bytes of the command that has come in part.</summary>
    public long ArgumentBytes { get; init; }

    /// <summary>Memory for replies of one round, what of it is filled, and the most that ever was.</summary>
    public long ReplyBufferBytes { get; init; }

    public long ReplyBytes { get; init; }

    public long ReplyBytesMax { get; init; }

    /// <summary>All of its buffers.</summary>
    public long MemoryBytes { get; init; }

    /// <summary>CLIENT NO-EVICT and CLIENT NO-TOUCH.</summary>
    public bool NoEvict { get; init; }

    public bool NoTouch { get; init; }

    /// <summary>The client has sent READONLY.</summary>
    public bool IsReadOnly { get; init; }

    /// <summary>The letters of the capabilities that the client has declared with CLIENT CAPA.</summary>
    public string Capabilities { get; init; } = "";

    public int WatchedKeyCount { get; init; }

    /// <summary>The keys that its blocked command waits for.</summary>
    public IEnumerable<byte[]> AwaitedKeys { get; init; } = [];

    public long TotalInputBytes { get; init; }

    public long TotalOutputBytes { get; init; }

    public long TotalCommands { get; init; }

    /// <summary>Commands since MULTI; -1 outside of one.</summary>
    public int QueuedCommands { get; init; } = -1;

    /// <summary>It waits for a key to have something.</summary>
    public bool IsBlocked { get; init; }

    /// <summary>What it is subscribed to.</summary>
    public int Channels { get; init; }

    public int Patterns { get; init; }

    public int ShardChannels { get; init; }

    /// <summary>It sent MONITOR.</summary>
    public bool IsMonitor { get; init; }

    /// <summary>Null: it tracks nothing.</summary>
    public Tracking? Tracking { get; init; }

    public bool IsSubscriber => Channels + Patterns + ShardChannels > 0;
}

/// <summary>An open connection to another member, as CLUSTER LINKS shows it.</summary>
public sealed record LinkDescription(ushort Node, long OpenedWallMs, long UnsentBytes);

/// <summary>A TLS certificate. Its serial number is hexadecimal.</summary>
public sealed record CertificateDescription(string Serial, long ExpiresUnixSeconds);

/// <summary>The certificates that INFO tls shows. Each is null if it is not in use.</summary>
/// <param name="Server">The certificate with which the node accepts connections.</param>
/// <param name="Client">The certificate with which it connects to other nodes.</param>
/// <param name="Authority">The trusted CA that expires first.</param>
public readonly record struct CertificatesDescription(
    CertificateDescription? Server, CertificateDescription? Client, CertificateDescription? Authority);

/// <summary>What INFO says of the process.</summary>
public sealed record ProcessDescription(
    string Version, int ProcessId, int Port, long UptimeSeconds, long ResidentBytes, long ManagedBytes, int Cores,
    double UserSeconds, double SystemSeconds, string OperatingSystem, string ConfigFile, string Executable)
{
    /// <summary>The most memory that was ever in use, looked at each second.</summary>
    public long UsedBytesMax { get; init; }

    /// <summary>Memory in use when the node began to serve.</summary>
    public long UsedBytesAtStart { get; init; }

    /// <summary>Memory of the machine.</summary>
    public long MachineBytes { get; init; }

    /// <summary>Unix time of the start, in seconds.</summary>
    public long StartedUnixSeconds { get; init; }
}

/// <summary>Counts since the start or since CONFIG RESETSTAT, for INFO stats and commandstats.</summary>
public sealed record TrafficDescription(
    long ConnectionsReceived, long ConnectionsRejected, int ConnectedClients, int ClientsMax, long CommandsProcessed,
    long InputBytes, long OutputBytes, IReadOnlyList<CommandStatistics> Commands)
{
    /// <summary>Bytes from and to other nodes.</summary>
    public long PeerInputBytes { get; init; }

    public long PeerOutputBytes { get; init; }

    /// <summary>Times that something was read from clients, and written to them.</summary>
    public long Reads { get; init; }

    public long Writes { get; init; }

    /// <summary>Over the last second or so.</summary>
    public TrafficRates Rates { get; init; } = new(0, 0, 0, 0, 0);

    /// <summary>Connections with other nodes.</summary>
    public int PeerConnections { get; init; }
}

/// <summary>Per second.</summary>
public sealed record TrafficRates(double Commands, double InputBytes, double OutputBytes, double PeerInputBytes, double PeerOutputBytes);

/// <summary>One command's counts; microseconds are from dispatch to reply.</summary>
public sealed record CommandStatistics(string Name, long Calls, long Microseconds, long Rejected, long Failed);

/// <summary>What INFO says of the node's storage, summed over its shards.</summary>
public sealed record StorageDescription(
    string Mode, string Durability, long LiveKeys, long Records, long RecordBytes, long DirectoryBytes,
    long ResidentBytes, int Segments, long DiskBytes, long Syncs, long CompactedBytes, bool DiskFull, int DamagesFound,
    long HintBytes = 0, long Tombstones = 0, long TombstonesCollected = 0)
{
    /// <summary>What records and key directories may take of the memory, when they are nowhere else; 0: no limit of that kind.</summary>
    public long MemoryBytesMax { get; init; }

    /// <summary>How far other data centres are behind; empty when there are none.</summary>
    public IReadOnlyList<DataCentreLag> RemoteDataCentres { get; init; } = [];

    /// <summary>Names and values about encryption at rest; none without it.</summary>
    public IReadOnlyList<KeyValuePair<string, string>> Encryption { get; init; } = [];

    /// <summary>Bytes of the logs that are not written yet.</summary>
    public long UnflushedBytes { get; init; }

    public PagingFigures Paging { get; init; } = PagingFigures.None;
}

/// <summary>
/// Gives commands access to the process around the node: its connections, statistics and settings. Torc.Server
/// implements it for the real process, and the simulator and tests with plain values. Any connection may call it at any
/// time.
/// </summary>
public interface INodeHost
{
    ProcessDescription Process { get; }

    TrafficDescription Traffic { get; }

    StorageDescription Storage { get; }

    IReadOnlyList<ClientDescription> Clients { get; }

    /// <summary>The connections to other members. A host without sockets has none.</summary>
    IReadOnlyList<LinkDescription> PeerLinks => [];

    CertificatesDescription Certificates => default;

    /// <summary>MEMORY PURGE: starts returning unused memory to the system, if the host owns a process.</summary>
    void ReleaseMemory()
    {
    }

    /// <summary>A clock that goes on within a turn, to tell people what a key costs. It stands where nobody measures.</summary>
    long ClockNanos => 0;

    /// <summary>The CPU time that the calling thread has used. It stands still where runs must be repeatable.</summary>
    long ThreadCpuNanos => 0;

    /// <summary>One of <see cref="Clients"/>; null when there is none with this id.</summary>
    ClientDescription? Describe(long clientId) => Clients.FirstOrDefault(client => client.Id == clientId);

    /// <summary>Ends the connection of a client; false when there is none with this id.</summary>
    bool Kill(long clientId);

    /// <summary>The connection of a client, ready to be sent something by the broker; null when there is none with this id.</summary>
    Session? FindSession(long clientId);

    /// <summary>Ends the wait of a client that a command blocks; false when none does.</summary>
    bool Unblock(long clientId, bool withError);

    /// <summary>
    /// Asks this node's control plane for a change of the cluster; the number under which <c>ControlPlane.Requests</c> tells what became of it.
    /// </summary>
    long RequestChange(OperatorRequest wish);

    /// <summary>The number of the last such request. The control plane may have to take it over yet.</summary>
    long LastChangeRequested { get; }

    /// <summary>Configuration as CONFIG GET shows it, by lower-case name, in Redis's names where Redis has the setting.</summary>
    IReadOnlyDictionary<string, string> Configuration { get; }

    /// <summary>CONFIG SET: changes all of these settings, by name in any letter case, or none; why it cannot, or null when it did.</summary>
    string? Configure(IReadOnlyList<KeyValuePair<string, string>> wishes);

    /// <summary>CONFIG REWRITE: makes what <see cref="Configure"/> changed last beyond this run; why it cannot, or null when it did.</summary>
    string? RewriteConfiguration();

    /// <summary><c>requirepass</c>: none, one, or two while it is changed. The same list for as long as they stay.</summary>
    IReadOnlyList<byte[]> Passwords { get; }

    /// <summary>SHUTDOWN: asks the process to stop cleanly, for the reason given, and returns at once.</summary>
    void Stop(string why);

    /// <summary>CONFIG RESETSTAT: <see cref="Traffic"/> begins anew. What the node counts itself it resets itself.</summary>
    void ResetStatistics();
}
