using System.Globalization;
using System.Runtime.InteropServices;
using Torc.Base;
using Torc.Commands;
using Torc.Commands.Backups;
using Torc.Commands.Migration;
using Torc.Commands.Sql;
using Torc.Hosting.Clients;
using Torc.Hosting.Control;
using Torc.Hosting.Peers;
using Torc.Hosting.Shards;
using Torc.Node;
using Torc.Node.Clients.Monitoring;
using Torc.Node.Clients.Sessions;
using Torc.Node.Cluster.Control;
using Torc.Platform.Encryption;
using Torc.Platform.Metrics;
using Torc.Platform.Runtime;
using Torc.Platform.Settings;
using Torc.Platform.Tls;

namespace Torc.Hosting;

/// <summary>Gives commands such as INFO, CLIENT and CONFIG access to the server process.</summary>
internal sealed class ProcessEnvironment(LiveSettings settings, int clusterPort, ClientRegistry clients, Func<StorageTotals> storage)
    : INodeHost, IServiceHost
{
    private const long MicrosPerSecond = 1_000_000;
    private readonly long _startedMicros = HostClock.MonotonicMicros;
    private readonly long _startedUnixSeconds = HostClock.Now.WallMs / 1_000;
    // The rates of commands, client input, client output, peer input and peer output, in that order.
    private readonly RateMeter _rates = new(counters: 5);
    private readonly long _machineBytes = PortableMode.IsOn ? ProcessLimits.MemoryBytes : MachineMemory();
    private (long Input, long Output) _peersAtReset;
    private long _usedBytesAtStart;
    private long _usedBytesMax;

    /// <summary>Set after the node is created, because the node's constructor needs this object.</summary>
    internal NodeMetrics? Metrics { get; set; }

    public IReadOnlyList<LinkDescription> PeerLinks => Links?.Describe() ?? [];

    internal Func<TlsPolicy>? Tls { get; set; }

    public CertificatesDescription Certificates => Tls?.Invoke().Describe() ?? default;

    public void ReleaseMemory() => IdleMemoryTrimmer.CollectSoon();

    public ITransferRunner? Transfers { get; set; } // runs MIGRATE and SYNC

    internal NodeEncryption? Encryption { get; init; }

    internal long UptimeSeconds => (HostClock.MonotonicMicros - _startedMicros) / MicrosPerSecond;

    public long ClockNanos => HostClock.MonotonicNanos;

    public long ThreadCpuNanos => HostClock.ThreadCpuNanos;

    public ProcessDescription Process
    {
        get
        {
            using var process = System.Diagnostics.Process.GetCurrentProcess();
            return new ProcessDescription(
                BuildInfo.Version, Environment.ProcessId, settings.Current.Get(SettingTable.Port), UptimeSeconds,
                process.WorkingSet64, GC.GetTotalMemory(forceFullCollection: false), Environment.ProcessorCount,
                process.UserProcessorTime.TotalSeconds, process.PrivilegedProcessorTime.TotalSeconds,
                RuntimeInformation.OSDescription, settings.Current.ConfigFile, Environment.ProcessPath ?? "")
            {
                UsedBytesMax = Interlocked.Read(ref _usedBytesMax),
                UsedBytesAtStart = Interlocked.Read(ref _usedBytesAtStart),
                MachineBytes = _machineBytes,
                StartedUnixSeconds = _startedUnixSeconds,
            };
        }
    }

    public TrafficDescription Traffic
    {
        get
        {
            ClientTraffic traffic = clients.TrafficSinceReset;
            (long Input, long Output) peers = Links?.Traffic ?? default;
            return new TrafficDescription(
                traffic.Received, traffic.Rejected, clients.Count, settings.Current.Get(SettingTable.MaxClients),
                traffic.Commands, traffic.InputBytes, traffic.OutputBytes,
                [.. (Metrics?.Commands ?? []).Where(static command => command.Calls + command.Rejected > 0)
                    .Select(static command => new CommandStatistics(command.Name, command.Calls, command.Micros, command.Rejected, command.Failed))])
            {
                Reads = traffic.Reads,
                Writes = traffic.Writes,
                PeerInputBytes = peers.Input - _peersAtReset.Input,
                PeerOutputBytes = peers.Output - _peersAtReset.Output,
                PeerConnections = Links?.Open ?? 0,
                Rates = new TrafficRates(_rates[0], _rates[1], _rates[2], _rates[3], _rates[4]),
            };
        }
    }

    /// <summary>
    /// Updates the instantaneous rates and the peak memory use that INFO reports. Call it about once a second, from one
    /// thread.
    /// </summary>
    internal void Sample()
    {
        ClientTraffic traffic = clients.Traffic;
        (long Input, long Output) peers = Links?.Traffic ?? default;
        _rates.Sample(HostClock.MonotonicMicros, traffic.Commands, traffic.InputBytes, traffic.OutputBytes, peers.Input, peers.Output);
        StorageTotals totals = storage();
        // The stores' cached records and key directories (hash indexes) are outside the managed heap.
        long allocated = GC.GetTotalMemory(forceFullCollection: false)
            + totals.Sum(static shard => shard.ResidentBytes) + totals.Sum(static shard => shard.DirectoryBytes);
        long used = Math.Min(allocated, Environment.WorkingSet);
        Interlocked.CompareExchange(ref _usedBytesAtStart, used, 0);
        Interlocked.Exchange(ref _usedBytesMax, Math.Max(Interlocked.Read(ref _usedBytesMax), used));
    }

    private static long MachineMemory()
    {
        const string name = "MemTotal:";
        const long bytesPerKilobyte = 1_024;
        string? line = File.ReadLines("/proc/meminfo").FirstOrDefault(static line => line.StartsWith(name, StringComparison.Ordinal));
        return line is null
            ? 0
            : long.Parse(
                line[name.Length..].Replace("kB", "", StringComparison.Ordinal).Trim(),
                CultureInfo.InvariantCulture) * bytesPerKilobyte;
    }

    public StorageDescription Storage
    {
        get
        {
            StorageTotals totals = storage();
            // With disk storage, an automatic memory limit is not reported as maxmemory, because it never rejects
            // writes.
            bool showsLimit = settings.Current.Get(SettingTable.Storage) != StorageChoice.Log
                || settings.Current.Get(CacheSettings.MaxMemory) > 0;
            return new StorageDescription(
                SettingTable.Storage.Show(settings.Current.Get(SettingTable.Storage)), SettingTable.Durability.Show(settings.Current.Get(SettingTable.Durability)),
                totals.LiveKeys, totals.Sum(static shard => shard.Records), totals.Sum(static shard => shard.LiveBytes),
                totals.Sum(static shard => shard.DirectoryBytes), totals.Sum(static shard => shard.ResidentBytes),
                (int)totals.Sum(static shard => shard.Segments), totals.Sum(static shard => shard.DiskBytes),
                totals.Sum(static shard => shard.SyncsTotal), totals.Sum(static shard => shard.CompactedBytesTotal),
                totals.IsDiskFull, (int)totals.Sum(static shard => shard.SegmentsDamaged), totals.HintBytes.Values.Sum(),
                totals.Tombstones, totals.TombstonesCollected)
            {
                CompactionBacklogBytes = totals.Sum(static shard => shard.CompactionBacklogBytes),
                UnflushedBytes = totals.Sum(static shard => shard.UnflushedBytes),
                MemoryBytesMax = showsLimit ? totals.Sum(static shard => shard.MemoryBytesMax) : 0,
                Paging = totals.Paging,
                Encryption = Encryption?.InfoFields ?? [],
                RemoteDataCenters = View is { } view ? totals.LagsIn(view()) : [],
            };
        }
    }

    public IReadOnlyList<ClientDescription> Clients => [.. clients.All.Select(static client => client.Describe())];

    public ClientDescription? Describe(long clientId) => (clients.FindSession(clientId)?.Broker.Client as ClientConnection)?.Describe();

    public IReadOnlyDictionary<string, string> Configuration => NodeConfiguration.ConfigValues(settings.Current, clusterPort, FixedSettings?.Invoke() ?? []);

    public IReadOnlyList<byte[]> Passwords => settings.Current.Passwords;

    /// <summary>
    /// Applies CONFIG SET, and returns an error message or null. Setting an immutable parameter to its current value
    /// succeeds, because applications do that to ensure the value.
    /// </summary>
    public string? Configure(IReadOnlyList<KeyValuePair<string, string>> changes)
    {
        string? duplicate = changes.CountBy(static change => change.Key, StringComparer.OrdinalIgnoreCase).FirstOrDefault(static counted => counted.Value > 1).Key;
        if (duplicate is not null)
            return LiveSettings.ConfigSetError(duplicate, "duplicate parameter");
        var toApply = new List<KeyValuePair<string, string>>();
        foreach (KeyValuePair<string, string> given in changes)
        {
            KeyValuePair<string, string> change = RedisSettings.Translate(given);
            Setting? setting = SettingTable.Find(change.Key);
            string name = setting?.Name ?? change.Key.ToLowerInvariant();
            bool isKnown = Configuration.TryGetValue(name, out string? shown);
            bool mayChange = !isKnown || setting is { IsRuntimeMutable: true, IsSecret: false };
            if (!mayChange && change.Value.Equals(shown, StringComparison.OrdinalIgnoreCase))
                continue;
            if (isKnown && setting is null)
                return LiveSettings.ConfigSetError(given.Key, RedisSettings.WhyFixed(name, shown!));
            toApply.Add(change);
        }
        return settings.Configure(toApply);
    }

    public string? RewriteConfiguration() => settings.Rewrite();

    /// <summary>Requests a shutdown, with a reason. Set by the server process during startup.</summary>
    internal Action<string>? StopRequested { get; set; }

    public void Stop(string reason) => StopRequested?.Invoke(reason);

    /// <summary>
    /// Like the following properties, this is set after the node is created, because the node's constructor needs this
    /// object.
    /// </summary>
    internal ControlHost? Control { get; set; }

    internal PeerLinks? Links { get; set; }

    internal Func<ClusterView>? View { get; set; }

    /// <summary>
    /// Returns the effective values of the settings that are stored in the cluster map or the data directory.
    /// </summary>
    internal Func<Dictionary<Setting, object>>? FixedSettings { get; set; }

    public ISqlRunner? Sql { get; internal set; }

    /// <summary>Null if no backup destination is configured.</summary>
    public IBackupDispatcher? Backups { get; internal set; }

    public ISaveRunner? Saves { get; internal set; }

    /// <summary>
    /// Submits an operator's cluster change, and returns the number under which its outcome is reported.
    /// </summary>
    public long RequestChange(OperatorRequest wish) => Control!.Submit(wish);

    public long LastChangeRequested => Control?.LastRequest ?? 0;

    public bool Unblock(long clientId, bool withError) => Sql?.TryCancel(clientId) == true || clients.Unblock(clientId, withError);

    public Session? FindSession(long clientId) => clients.FindSession(clientId);

    public bool Kill(long clientId) => clients.End(clientId, "CLIENT KILL");

    public void ResetStatistics()
    {
        clients.ResetStatistics();
        _peersAtReset = Links?.Traffic ?? default;
    }
}
