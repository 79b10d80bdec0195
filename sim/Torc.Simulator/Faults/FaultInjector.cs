using Torc.Base;
using Torc.Simulator.Checkers;
using Torc.Simulator.Cluster;
using Torc.Simulator.Disks;
using Torc.Simulator.Network;
using Torc.Simulator.Paging;
using Torc.Simulator.Runs;
using Torc.Simulator.Time;
using Torc.Simulator.Topology;
using Torc.Storage.Disk;

namespace Torc.Simulator.Faults;

/// <summary>
/// Injects scheduled faults, and later heals them. Faults that may destroy data are recorded in the
/// <see cref="DataLossLog"/> for the checkers. A disk is wiped or corrupted only while no other node is missing data,
/// because after two simultaneous losses the checkers would have to accept any lost write.
/// </summary>
internal sealed class FaultInjector(
    RunSettings settings, EventQueue queue, SimulatedNetwork network, Machines machines, DataLossLog losses)
{
    private const ulong FaultLabel = 3UL << 60;
    private const int FlapsMax = 20;
    private const int FailingReadsMax = 6;
    private const long SlowDiskMicrosMax = 500_000;
    private const long CrashDelayMicrosMax = 1_500_000, CrashPollMicros = 150;
    private readonly SortedSet<int> _corrupted = [];
    private bool _healed;

    /// <summary>The largest error of any wall clock so far.</summary>
    public long ClockErrorMsMax { get; private set; }

    /// <summary>Faults that happened, by kind.</summary>
    public SortedDictionary<FaultKind, int> Counts { get; } = [];

    /// <summary>The number of wipes that were carried out, excluding those that were skipped as unsafe.</summary>
    public int WipedMachines { get; private set; }

    public void Schedule(IEnumerable<Fault> faults)
    {
        foreach (Fault fault in faults)
            queue.At(fault.AtMicros, FaultLabel | (uint)fault.Number, () => Begin(fault));
    }

    /// <summary>Ends every fault: the network works, clocks are right, disks have room, machines start.</summary>
    public void HealAll()
    {
        _healed = true;
        ObserveClocks();
        network.HealAll();
        foreach (SimulatedMachine machine in machines.All)
        {
            machine.Resume();
            machine.CorrectClock();
            machine.ExtraDiskMicros = 0;
            foreach (CrashableDisk disk in machine.Disks)
                HealDisk(disk);
            machine.Start();
        }
    }

    /// <summary>
    /// Updates <see cref="ClockErrorMsMax"/>. Called before and after each clock change, so that accumulated drift is
    /// included.
    /// </summary>
    public void ObserveClocks()
    {
        foreach (SimulatedMachine machine in machines.All)
            ClockErrorMsMax = Math.Max(ClockErrorMsMax, Math.Abs(machine.Clock.ErrorMs - machine.KnownClockErrorMs) + 1);
    }

    /// <summary>
    /// Returns whether bits were flipped on a node's disk. Such a node counts as missing data for the rest of the run.
    /// </summary>
    public bool IsCorrupted(int node) => _corrupted.Contains(node);

    /// <summary>Starts a fault. Its node numbers are indexes into the machines that are currently in service.</summary>
    private void Begin(Fault planned)
    {
        if (_healed)
            return;
        ObserveClocks();
        var random = new SeededRandom(planned.Seed);
        IReadOnlyList<SimulatedMachine> inService = machines.InService;
        SimulatedMachine machine = inService[planned.Node % inService.Count];
        if (WaitsForPaging(planned, machine))
        {
            queue.After(CrashPollMicros, FaultLabel | (uint)planned.Number, () => Begin(planned));
            return;
        }
        SimulatedMachine other = inService[planned.OtherNode % inService.Count];
        if (other == machine)
            other = inService[(planned.OtherNode + 1) % inService.Count];
        Fault fault = planned with { Node = machine.Id, OtherNode = other.Id };
        Counts[fault.Kind] = Counts.GetValueOrDefault(fault.Kind) + 1;
        switch (fault.Kind)
        {
            case FaultKind.Kill:
                machine.Kill();
                Undo(fault, machine.Start);
                break;
            case FaultKind.Stop:
                machine.BeginStopping(() => StartAfter(fault, machine));
                break;
            case FaultKind.PowerLoss:
                LosePower(machine, random);
                Undo(fault, machine.Start);
                break;
            case FaultKind.PowerLossEverywhere:
                foreach (SimulatedMachine each in machines.InService)
                    LosePower(each, random);
                Undo(fault, StartAll);
                break;
            case FaultKind.Wipe:
                Wipe(fault, machine);
                break;
            case FaultKind.Pause:
                machine.Pause();
                Undo(fault, machine.Resume);
                break;
            case FaultKind.ClockJump when settings.RedrawsWrongClocks:
                foreach (SimulatedMachine each in inService)
                    each.RedrawWrongClock();
                break;
            case FaultKind.ClockJump:
                JumpClock(fault, machine, random.Between(-settings.Faults.ClockJumpMsMax, settings.Faults.ClockJumpMsMax + 1));
                break;
            default:
                if (!TryBeginOnNetwork(fault, random))
                    BeginOnDisk(fault, machine, random);
                break;
        }
    }

    /// <summary>
    /// Returns whether to delay a crash until the machine checkpoints or garbage collects a paged collection. Those
    /// tasks are so short that a crash at a random time would rarely interrupt them.
    /// </summary>
    private bool WaitsForPaging(Fault fault, SimulatedMachine machine) => settings.Paging.CrashesDuringPaging
        && fault.Kind is FaultKind.Kill or FaultKind.PowerLoss or FaultKind.PowerLossEverywhere
        && queue.NowMicros < fault.AtMicros + CrashDelayMicrosMax && machine.Host is { } host
        && !(fault.Seed % 2 == 0 ? PagingCoverage.IsCheckpointing(host) : PagingCoverage.IsSweeping(host));

    private bool TryBeginOnNetwork(Fault fault, SeededRandom random)
    {
        int from = ClusterContext.PeerAddress(fault.Node), to = ClusterContext.PeerAddress(fault.OtherNode);
        switch (fault.Kind)
        {
            case FaultKind.CutOneWay:
                network.Cut(from, to);
                Undo(fault, () => network.Heal(from, to));
                return true;
            case FaultKind.CutBothWays:
                CutBoth(from, to);
                Undo(fault, () => HealBoth(from, to));
                return true;
            case FaultKind.Isolate:
                foreach (SimulatedMachine other in machines.All.Where(other => other.Id != fault.Node))
                    CutBoth(from, ClusterContext.PeerAddress(other.Id));
                Undo(fault, () => Rejoin(from));
                return true;
            case FaultKind.Flap:
                Flap(fault, from, to, random, 1 + random.Below(FlapsMax));
                return true;
            case FaultKind.SlowLink:
                network.SetExtraDelay(from, to, random.Between(1_000, 3_000_000));
                Undo(fault, () => network.SetExtraDelay(from, to, 0));
                return true;
            case FaultKind.BreakConnections:
                int[] own = [from, ClusterContext.ClientAddress(fault.Node)];
                foreach (ConnectionEnd end in network.OpenEnds.Where(end => own.Contains(end.Host) && random.Chance(0.7)).ToArray())
                    network.Break(end);
                return true;
            default:
                return false;
        }
    }

    private void BeginOnDisk(Fault fault, SimulatedMachine machine, SeededRandom random)
    {
        CrashableDisk disk = machine.Disks[random.Below(machine.Disks.Count)];
        switch (fault.Kind)
        {
            case FaultKind.DiskFull:
                disk.CapacityBytes = disk.List().Sum(file => file.Length) + random.Between(0, settings.Storage.SegmentBytes * 2);
                Undo(fault, () => HealDisk(disk));
                break;
            case FaultKind.SyncFailure:
                disk.FailNextSync(random.Below(10));
                Undo(fault, machine.Start);
                break;
            case FaultKind.ReadFailure:
                disk.FailNextReads(1 + random.Below(FailingReadsMax), random.Below(5));
                break;
            case FaultKind.SlowDisk:
                machine.ExtraDiskMicros = random.Between(10_000, SlowDiskMicrosMax);
                Undo(fault, () => machine.ExtraDiskMicros = 0);
                break;
            case FaultKind.FlipBits:
                FlipBits(machine, disk, random);
                break;
            default:
                throw new InvariantException($"no fault of kind {fault.Kind}");
        }
    }

    private void LosePower(SimulatedMachine machine, SeededRandom random)
    {
        if (settings.PowerLossLosesData && machines.MayHoldData(machine))
            losses.Lost(machine.Id, queue.NowMicros);
        machine.LosePower(CrashOptions.Draw(random));
    }

    private void Wipe(Fault fault, SimulatedMachine machine)
    {
        bool needsVoters = settings.Changes.IsAny || settings.Feeds is not null;
        if (!MayLoseData || (needsVoters && !machines.CanLose(machine)))
            return;
        losses.Lost(machine.Id, queue.NowMicros);
        WipedMachines++;
        machine.Wipe();
        Undo(fault, machine.Start);
    }

    /// <summary>
    /// Corrupts a random file. The simulator cannot observe when the damage has been found and repaired, so the node
    /// counts as missing data for the rest of the run.
    /// </summary>
    private void FlipBits(SimulatedMachine machine, CrashableDisk disk, SeededRandom random)
    {
        DiskFileInfo[] files = [.. disk.List().Where(file => file.Length > 0)];
        if (files.Length == 0 || !machines.MayHoldData(machine) || (!MayLoseData && !_corrupted.Contains(machine.Id)))
            return;
        _corrupted.Add(machine.Id);
        losses.Lost(machine.Id, queue.NowMicros);
        DiskFileInfo file = files[random.Below(files.Length)];
        disk.FlipBits(file.Name, 0, file.Length, 1 + random.Below(20), random);
    }

    private bool MayLoseData => settings.ReplicationFactor > 1 && machines.All.All(machine => !losses.IsLost(machine.Id));

    private void JumpClock(Fault fault, SimulatedMachine machine, long milliseconds)
    {
        machine.Clock.Jump(milliseconds);
        ObserveClocks();
        Undo(fault, () =>
        {
            ObserveClocks();
            machine.Clock.Jump(-milliseconds);
            ObserveClocks();
        });
    }

    private void Flap(Fault fault, int from, int to, SeededRandom random, int left)
    {
        if (_healed || left == 0)
        {
            HealBoth(from, to);
            return;
        }
        if (left % 2 == 0)
            HealBoth(from, to);
        else
            CutBoth(from, to);
        queue.After(random.Between(1_000, 1_500_000), FaultLabel | (uint)fault.Number, () => Flap(fault, from, to, random, left - 1));
    }

    private void CutBoth(int left, int right)
    {
        network.Cut(left, right);
        network.Cut(right, left);
    }

    private void HealBoth(int left, int right)
    {
        network.Heal(left, right);
        network.Heal(right, left);
    }

    private void Rejoin(int address)
    {
        foreach (SimulatedMachine other in machines.All)
            HealBoth(address, ClusterContext.PeerAddress(other.Id));
    }

    private void StartAll()
    {
        foreach (SimulatedMachine machine in machines.All)
            machine.Start();
    }

    private static void HealDisk(CrashableDisk disk)
    {
        disk.CapacityBytes = long.MaxValue;
        disk.HealReads();
        disk.HealSyncs();
    }

    /// <summary>
    /// Restarts a machine after a graceful shutdown. If all faults were healed during the shutdown, it restarts
    /// immediately.
    /// </summary>
    private void StartAfter(Fault fault, SimulatedMachine machine)
    {
        if (_healed)
            machine.Start();
        else
            Undo(fault, machine.Start);
    }

    private void Undo(Fault fault, Action action) => queue.After(fault.DurationMicros, FaultLabel | (uint)fault.Number, () =>
    {
        if (!_healed)
            action();
    });
}
