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

    /// <summary>The file descriptor of the socket, or -1 if there is none.</summary>
    public long Descriptor { get; init; } = -1;

    /// <summary>The free space in the query buffer.</summary>
    public long QueryFreeBytes { get; init; }

    /// <summary>The size of the partially received command.</summary>
    public long ArgumentBytes { get; init; }

    /// <summary>
    /// The capacity of the reply buffer. <see cref="ReplyBytes"/> is the part in use, and <see cref="ReplyBytesMax"/>
    /// is the peak.
    /// </summary>
    public long ReplyBufferBytes { get; init; }

    public long ReplyBytes { get; init; }

    public long ReplyBytesMax { get; init; }

    /// <summary>The total size of the connection's buffers.</summary>
    public long MemoryBytes { get; init; }

    /// <summary>Whether CLIENT NO-EVICT is on.</summary>
    public bool NoEvict { get; init; }

    public bool NoTouch { get; init; } // CLIENT NO-TOUCH is on

    /// <summary>The client has sent READONLY.</summary>
    public bool IsReadOnly { get; init; }

    /// <summary>The letters of the capabilities that the client has declared with CLIENT CAPA.</summary>
    public string Capabilities { get; init; } = "";

    public int WatchedKeyCount { get; init; }

    /// <summary>The keys that the client's blocked command waits for.</summary>
    public IEnumerable<byte[]> AwaitedKeys { get; init; } = [];

    public long TotalInputBytes { get; init; }

    public long TotalOutputBytes { get; init; }

    public long TotalCommands { get; init; }

    /// <summary>The number of commands queued since MULTI, or -1 outside a transaction.</summary>
    public int QueuedCommands { get; init; } = -1;

    /// <summary>Whether the client is waiting in a blocking command such as BLPOP.</summary>
    public bool IsBlocked { get; init; }

    /// <summary>The number of channels to which the client is subscribed.</summary>
    public int Channels { get; init; }

    public int Patterns { get; init; }

    public int ShardChannels { get; init; }

    /// <summary>Whether the client has sent MONITOR.</summary>
    public bool IsMonitor { get; init; }

    /// <summary>The CLIENT TRACKING state, or null if tracking is off.</summary>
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

/// <summary>The process information that INFO reports.</summary>
public sealed record ProcessDescription(
    string Version, int ProcessId, int Port, long UptimeSeconds, long ResidentBytes, long ManagedBytes, int Cores,
    double UserSeconds, double SystemSeconds, string OperatingSystem, string ConfigFile, string Executable)
{
    /// <summary>The peak memory usage, sampled once per second.</summary>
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
    /// <summary>The bytes received from other nodes.</summary>
    public long PeerInputBytes { get; init; }

    public long PeerOutputBytes { get; init; }

    /// <summary>The number of reads from client sockets.</summary>
    public long Reads { get; init; }

    public long Writes { get; init; }

    /// <summary>The rates over roughly the last second.</summary>
    public TrafficRates Rates { get; init; } = new(0, 0, 0, 0, 0);

    /// <summary>Connections with other nodes.</summary>
    public int PeerConnections { get; init; }
}

/// <summary>Commands and bytes per second.</summary>
public sealed record TrafficRates(
    double Commands, double InputBytes, double OutputBytes, double PeerInputBytes, double PeerOutputBytes);

/// <summary>One command's counts; microseconds are from dispatch to reply.</summary>
public sealed record CommandStatistics(string Name, long Calls, long Microseconds, long Rejected, long Failed);

/// <summary>The storage statistics that INFO reports, summed over the node's shards.</summary>
public sealed record StorageDescription(
    string Mode, string Durability, long LiveKeys, long Records, long RecordBytes, long DirectoryBytes,
    long ResidentBytes, int Segments, long DiskBytes, long Syncs, long CompactedBytes, bool DiskFull, int DamagesFound,
    long HintBytes = 0, long Tombstones = 0, long TombstonesCollected = 0)
{
    /// <summary>
    /// The memory limit for records and key indexes on a node without a disk, or 0 if there is no such limit.
    /// </summary>
    public long MemoryBytesMax { get; init; }

    /// <summary>The bytes by which the logs exceed the size that compaction aims for.</summary>
    public long CompactionBacklogBytes { get; init; }

    /// <summary>How far other data centers are behind; empty when there are none.</summary>
    public IReadOnlyList<DataCenterLag> RemoteDataCenters { get; init; } = [];

    /// <summary>The INFO fields about encryption at rest. Empty if encryption is off.</summary>
    public IReadOnlyList<KeyValuePair<string, string>> Encryption { get; init; } = [];

    /// <summary>Bytes of the logs that are not written yet.</summary>
    public long UnflushedBytes { get; init; }

    public PagingFigures Paging { get; init; } = PagingFigures.None; // statistics of values stored in pages
}

/// <summary>
/// Gives commands access to the process around the node: its connections, statistics and settings. Torc.Hosting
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

    /// <summary>
    /// A clock for measuring the processing time of hot keys. Unlike the time that a shard receives with its inputs, it
    /// advances while the shard runs. It is always 0 on a host that does not measure.
    /// </summary>
    long ClockNanos => 0;

    /// <summary>The CPU time that the calling thread has used. It is always 0 on a deterministic host.</summary>
    long ThreadCpuNanos => 0;

    /// <summary>Returns the client with this ID, or null if there is none.</summary>
    ClientDescription? Describe(long clientId) => Clients.FirstOrDefault(client => client.Id == clientId);

    /// <summary>Closes a client's connection. Returns false if no client has this ID.</summary>
    bool Kill(long clientId);

    /// <summary>
    /// Returns a client's session, ready to receive messages from the pub/sub broker, or null if no client has this ID.
    /// </summary>
    Session? FindSession(long clientId);

    /// <summary>Interrupts a client's blocking command. Returns false if the client is not blocked.</summary>
    bool Unblock(long clientId, bool withError);

    /// <summary>
    /// Submits an operator's request for a cluster change, such as removing a node. Returns the number under which
    /// <c>ControlPlane.Requests</c> reports the outcome.
    /// </summary>
    long RequestChange(OperatorRequest wish);

    /// <summary>The number of the last submitted change, which the control plane may not have picked up yet.</summary>
    long LastChangeRequested { get; }

    /// <summary>Configuration as CONFIG GET shows it, by lower-case name, in Redis's names where Redis has the setting.</summary>
    IReadOnlyDictionary<string, string> Configuration { get; }

    /// <summary>
    /// CONFIG SET: changes all of these settings or none. Names are case-insensitive. Returns an error message, or null
    /// on success.
    /// </summary>
    string? Configure(IReadOnlyList<KeyValuePair<string, string>> changes);

    /// <summary>
    /// CONFIG REWRITE: persists the changes made by <see cref="Configure"/>. Returns an error message, or null on
    /// success.
    /// </summary>
    string? RewriteConfiguration();

    /// <summary>
    /// The <c>requirepass</c> passwords: none, one, or two during a rotation. The same list instance is returned until
    /// they change.
    /// </summary>
    IReadOnlyList<byte[]> Passwords { get; }

    /// <summary>SHUTDOWN: asks the process to stop cleanly, for the reason given, and returns at once.</summary>
    void Stop(string reason);

    /// <summary>CONFIG RESETSTAT: resets <see cref="Traffic"/>. The node resets its own counters separately.</summary>
    void ResetStatistics();
}
