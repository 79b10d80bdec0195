using System.Collections.Immutable;
using System.Globalization;
using Torc.Base;
using Torc.Core.Consensus;
using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Replication.Resharding;
using Torc.Simulator.Disks;
using Torc.Simulator.Network;
using Torc.Simulator.Paging;
using Torc.Simulator.Runs;
using Torc.Simulator.Time;
using Torc.Storage;
using Torc.Storage.Copying;

namespace Torc.Simulator.Cluster;

/// <summary>A snapshot of a machine's data directory. It can be restored only once.</summary>
internal sealed record DataCopy(IReadOnlyList<CrashableDisk> Disks, ClusterMap? Map);

/// <summary>
/// A simulated machine with disks, clocks and at most one running process. The data directory's metadata (its ID, start
/// count and cluster map) is kept in fields that survive crashes, because the real server syncs this metadata before
/// using it.
/// </summary>
internal sealed class SimulatedMachine
{
    private const long BootMicrosMin = 5_000;
    private const long BootMicrosMax = 300_000;
    private readonly ClusterContext _context;
    private readonly Queue<Action> _inbox = new();
    private ushort _starts;
    private uint _birth;
    private bool _hasStarted;
    private bool _isPaused;
    private bool _isDraining;

    public SimulatedMachine(int id, ClusterContext context, SeededRandom random)
    {
        Id = id;
        _context = context;
        Random = random;
        Clock = new NodeClock(context.Queue, ClusterContext.EpochWallMs);
        Clock.SetDrift(random.Between(-context.Settings.DriftPartsPerMillionMax, context.Settings.DriftPartsPerMillionMax + 1));
        Clock.Jump(random.Between(-context.Settings.InitialSkewMsMax, context.Settings.InitialSkewMsMax + 1));
        KnownClockErrorMs = id < context.Settings.WrongClocksMs.Length ? context.Settings.WrongClocksMs[id] : 0;
        Clock.Jump(KnownClockErrorMs);
        Disks = [];
        MakeDataDirectory();
    }

    public int Id { get; }

    public SeededRandom Random { get; }

    public NodeClock Clock { get; }

    /// <summary>
    /// A deliberate clock offset that the cluster must tolerate (see <see cref="RunSettings.WrongClocksMs"/>).
    /// </summary>
    public long KnownClockErrorMs { get; private set; }

    /// <summary>Gives a clock that is deliberately wrong another error, if the run asks for that.</summary>
    public void RedrawWrongClock()
    {
        if (KnownClockErrorMs == 0 || !_context.Settings.RedrawsWrongClocks)
            return;
        long errorMs = Leases.ClockRuns.DrawErrorMs(Random);
        Clock.Jump(errorMs - KnownClockErrorMs);
        KnownClockErrorMs = errorMs;
    }

    /// <summary>Resets the wall clock to the correct time.</summary>
    public void CorrectClock()
    {
        Clock.Correct();
        KnownClockErrorMs = 0;
    }

    /// <summary>One directory per shard.</summary>
    public IReadOnlyList<CrashableDisk> Disks { get; private set; }

    public ClusterMap? PersistedMap { get; set; }

    /// <summary>If set, the node joins through these addresses instead of the members of the newest map.</summary>
    public IReadOnlyList<string>? Seeds { get; set; }

    public AcceptorState? SavedVote { get; set; }

    /// <summary>The marks in shared memory, by shard.</summary>
    public Dictionary<int, WrittenMark> WrittenMarks { get; } = [];

    /// <summary>The running process; null while the machine is down or starting.</summary>
    public NodeHost? Host { get; private set; }

    /// <summary>The total paging statistics of the machine's processes that have exited.</summary>
    public PagingCoverage Paging { get; private set; } = new();

    /// <summary>The highest cluster level (feature version) that the current or last process supports.</summary>
    public byte LevelMax { get; private set; } = ClusterLevel.Newest;

    /// <summary>The random ID of the data directory. A wipe changes it.</summary>
    public ulong Birth => _birth;

    /// <summary>Whether the machine has been put into service. Until then it is an unused spare.</summary>
    public bool IsInstalled { get; private set; }

    /// <summary>Whether the machine has been taken out of service.</summary>
    public bool IsRetired { get; private set; }

    /// <summary>Whether the data directory has no cluster map, because it is new or was wiped.</summary>
    public bool IsBlank => PersistedMap is null;

    public static NodeInfo Describe(int id, int dataCenters, ulong birth) => new(
        (ushort)id, AddressOf(id), $"10.0.0.{id.ToString(CultureInfo.InvariantCulture)}", 6379, 8379,
        DataCenterOf(id, dataCenters), "", 1, birth);

    public static string DataCenterOf(int id, int dataCenters) => $"dc{(id % dataCenters).ToString(CultureInfo.InvariantCulture)}";

    public static string AddressOf(int id) => $"10.0.0.{id.ToString(CultureInfo.InvariantCulture)}:7379";

    /// <summary>The inverse of <see cref="AddressOf"/>.</summary>
    public static int IdOf(string address) => int.Parse(
        address.AsSpan("10.0.0.".Length, address.IndexOf(':') - "10.0.0.".Length), CultureInfo.InvariantCulture);

    public void Install()
    {
        IsInstalled = true;
        Start();
    }

    /// <summary>
    /// Kills the process, even if it is paused, and takes the machine out of service until <see cref="Return"/>.
    /// </summary>
    public void Retire()
    {
        Kill();
        IsRetired = true;
    }

    /// <summary>Puts a retired machine back into service with its old disks.</summary>
    public void Return()
    {
        IsRetired = false;
        Start();
    }

    /// <summary>
    /// Starts the process after a random delay. Does nothing if the machine is running, starting, spare or retired.
    /// </summary>
    public void Start()
    {
        if (Host is not null || !IsInstalled || IsRetired)
            return;
        RedrawWrongClock();
        int starts = _starts;
        _context.Queue.After(Random.Between(BootMicrosMin, BootMicrosMax), ClusterContext.Label(Id), () => WhenAwake(() =>
        {
            if (Host is null && starts == _starts && !IsRetired)
                Boot();
        }));
    }

    /// <summary>Kills the process. Unsynced writes survive in the operating system's page cache.</summary>
    public void Kill()
    {
        if (Host is { } host)
            CutDiskWorkShort(host);
        Exit();
    }

    /// <summary>
    /// Begins a graceful shutdown of the process, if there is one. The process may still be killed before it exits.
    /// </summary>
    /// <param name="ended">Called when the shutdown has finished.</param>
    public void BeginStopping(Action ended) => Host?.BeginStopping(() =>
    {
        Exit();
        ended();
    });

    public void LosePower(CrashOptions options)
    {
        if (Host is { } host)
        {
            CutDiskWorkShort(host);
            StopProcess(host, end => end.Abandon());
        }
        foreach (CrashableDisk disk in Disks)
            disk.Crash(Random, options);
        // Every other time, only the disks fail, as when a volume is detached. The marks must then reveal the loss.
        if (_starts % 2 == 0)
            WrittenMarks.Clear();
        _inbox.Clear();
        _isPaused = false;
    }

    /// <summary>Powers the machine off and replaces its disks with empty ones.</summary>
    public void Wipe()
    {
        LosePower(new CrashOptions { Mode = CrashMode.DropUnsynced });
        MakeDataDirectory();
    }

    /// <summary>
    /// Copies the data directory, including unsynced writes, as a file copy would. The process must not be running.
    /// </summary>
    public DataCopy CopyData()
    {
        Check.That(Host is null);
        return new DataCopy([.. Disks.Select(disk => disk.CrashClone(Random, new CrashOptions { Mode = CrashMode.KeepAll }))], PersistedMap);
    }

    /// <summary>
    /// Rolls the data directory back to a snapshot. The start count is not rolled back, so later processes still get
    /// new incarnation numbers.
    /// </summary>
    public void RestoreData(DataCopy copy)
    {
        Check.That(Host is null);
        Disks = copy.Disks;
        PersistedMap = copy.Map;
    }

    public void StopOnDiskFailure()
    {
        _context.Observer.OnDiskFailed(Id);
        Exit();
    }

    /// <summary>
    /// Freezes the process. Clocks keep running, disks keep their state, and incoming data is queued.
    /// </summary>
    public void Pause() => _isPaused = true;

    public void Resume()
    {
        _isPaused = false;
        Drain();
    }

    public void WhenAwake(Action action)
    {
        if (_isPaused || _isDraining)
            _inbox.Enqueue(action);
        else
            action();
    }

    /// <summary>Extra latency that is added to every disk operation.</summary>
    public long ExtraDiskMicros { get; set; }

    public long DrawDiskMicros(DiskWork work)
    {
        double exponential = Random.Exponential(_context.Settings.DiskMicrosMean);
        long micros = _context.Settings.DiskMicrosMin + (long)exponential + ExtraDiskMicros;
        ImmutableArray<long> extra = _context.Settings.ExtraDiskMicros;
        micros += Id < extra.Length ? extra[Id] : 0;
        return work == DiskWork.Read ? micros / 3 : micros;
    }

    private void Drain()
    {
        _isDraining = true;
        while (!_isPaused && _inbox.TryDequeue(out Action? action))
            action();
        _isDraining = false;
    }

    private void Boot()
    {
        _starts++;
        if (_context.Settings.Reshards && PersistedMap is { } map)
            Reshard(map.PartitionCount);
        ulong incarnation = ((ulong)_birth << 16) | (_context.Defect is Defect.ActorReused or Defect.TimestampReused ? (ushort)1 : _starts);
        NodeInfo self = Describe(Id, _context.Settings.DataCenters, _birth) with { Id = FindNodeId(), Weight = _context.Settings.Weight };
        var identity = new NodeIdentity(self, incarnation, PersistedMap, Disks.Count, _context.Defect == Defect.VoteForgotten ? null : SavedVote);
        bool isOld = _context.Settings.IsUpgraded && !_hasStarted && Id < _context.Formation.FirstNodes.Count;
        LevelMax = Math.Min(isOld ? _context.Settings.OldLevel : ClusterLevel.Newest, _context.Settings.LevelMax);
        _hasStarted = true;
        Host = NodeHost.TryStart(this, _context, identity, _context.FormationOf(this));
        if (Host is not { } host)
            return;
        _context.Observer.OnNodeStarted(Id, host.Node);
        _context.OnOpened?.Invoke(this);
        host.Serve();
    }

    private void Reshard(int partitions)
    {
        int count = 1 + Random.Below(RunSettings.MixedShardsMax);
        CrashableDisk[] targets = [.. Enumerable.Range(0, count).Select(static _ => new CrashableDisk())];
        try
        {
            new Resharder(_context.Settings.Storage, partitions, Clock.Now).Run(Disks, targets);
            Disks = targets;
        }
        catch (CopyRefusedException refusal)
        {
            Check.That(refusal.IsCausedByCorruption); // After corruption, the node keeps its old shards, as a real node does.
        }
    }

    /// <summary>
    /// Finds the node's ID as the server does: from the persisted cluster map, or else from the node's position among
    /// the initial nodes. A joining node has no ID yet.
    /// </summary>
    private ushort FindNodeId()
    {
        ushort fallback = _context.FormationOf(this).FirstNodes.Count > 0 ? (ushort)Id : NodeInfo.NoId;
        if (PersistedMap?.Failovers.LostNodes.FirstOrDefault(node => node.Birth == _birth) is { } lost)
            return lost.Id;
        foreach (RemovedNode removed in PersistedMap?.Removed ?? [])
        {
            if (removed.Birth == _birth)
                return removed.Id;
        }
        NodeInfo? listed = PersistedMap?.Nodes.FirstOrDefault(node => node.Birth == _birth)
            ?? PersistedMap?.Nodes.FirstOrDefault(node => node.PeerAddress == AddressOf(Id));
        return listed?.Id ?? fallback;
    }

    private void Exit()
    {
        if (Host is not { } host)
            return;
        StopProcess(host, end => end.Close());
        foreach (CrashableDisk disk in Disks)
            disk.Restart();
    }

    private void CutDiskWorkShort(NodeHost host)
    {
        foreach (ShardHost shard in host.Shards)
            shard.RunPartOfDiskWork(Random);
    }

    private void StopProcess(NodeHost host, Action<ConnectionEnd> close)
    {
        Host = null;
        Paging = Paging.Plus(PagingCoverage.Of(host, isCrash: !host.IsStopping));
        host.Stop();
        _inbox.Clear();
        int[] addresses = [ClusterContext.PeerAddress(Id), ClusterContext.ClientAddress(Id)];
        foreach (int address in addresses)
            _context.Network.StopListening(address);
        foreach (ConnectionEnd end in _context.Network.OpenEnds.Where(end => addresses.Contains(end.Host)).ToArray())
            close(end);
    }

    private void MakeDataDirectory()
    {
        uint birth = (uint)Random.Next();
        if (_birth == 0 || _context.Defect != Defect.WipeUnnoticed)
            _birth = birth;
        _starts = 0;
        PersistedMap = null;
        SavedVote = null;
        Disks = Enumerable.Range(0, _context.Settings.ShardsOf(Id))
            .Select(_ => new CrashableDisk { IgnoresSyncs = _context.Defect == Defect.LyingDisk }).ToArray();
    }
}
