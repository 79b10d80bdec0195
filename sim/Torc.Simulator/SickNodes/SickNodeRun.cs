using Torc.Base;
using Torc.Node.Cluster.Control;
using Torc.Simulator.Checkers;
using Torc.Simulator.Cluster;
using Torc.Simulator.Loads;
using Torc.Simulator.Runs;

namespace Torc.Simulator.SickNodes;

/// <summary>The figures of a <see cref="SickNodeRun"/>, and the limits that it missed.</summary>
public sealed record SickNodeResult(SickNodePlan Plan, string Summary, IReadOnlyList<Violation> Violations)
{
    public string Report() => $"seed {Plan.Seed}: {(Violations.Count == 0 ? "ok" : "FAILED")}, {Plan}: {Summary}"
        + string.Concat(Violations.Select(static broken => $"\n  {broken}"));
}

/// <summary>
/// Checks that one sick node costs the clients of the other nodes no more than a dead one. It runs the same load on two
/// clusters, in which the same node is killed and falls sick, and compares them once the nodes have had time to notice.
/// Other runs accept any timeout during a fault, so they cannot tell whether requests wait for the sick node.
/// </summary>
public sealed class SickNodeRun : IDisposable
{
    public const int ProgressInvariant = 36;

    private const long HealthyMicros = 1_000_000, GraceMicros = 2_000_000, MeasuredMicros = 4_000_000;
    private const long RecoveryMicrosMax = 15_000_000, SlowSyncMicros = 200_000;
    private const long WaitMicrosMax = 500_000;
    private const double RateShareMin = 0.8;
    private const int ClientsPerNode = 3;

    private readonly SickNodePlan _plan;
    private readonly LoadedCluster _cluster;
    private readonly List<SharedKeyClient> _others = [], _own = [];
    private readonly List<Violation> _violations = [];
    private readonly long _onsetMicros;

    private SickNodeRun(SickNodePlan plan)
    {
        _plan = plan;
        _cluster = new LoadedCluster(plan.Settings, costs: null, plan.Seed, defect: plan.Defect);
        for (int number = 0; number < plan.Nodes * ClientsPerNode; number++)
        {
            SharedKeyClient client = NewClient(number);
            (number % plan.Nodes == plan.SickNode ? _own : _others).Add(client);
            client.Start(_cluster.Machines.All[number % plan.Nodes]);
        }
        _cluster.Run(HealthyMicros);
        _onsetMicros = _cluster.Queue.NowMicros;
    }

    private SimulatedMachine Sick => _cluster.Machines.All[_plan.SickNode];

    /// <summary>The calls of the other nodes' clients that did not end within the grace period.</summary>
    private IEnumerable<TimedCall> Measured =>
        _others.SelectMany(static client => client.Calls).Where(call => call.EndMicros > _onsetMicros + GraceMicros);

    private double CallsPerSecond => Measured.Count() * 1e6 / MeasuredMicros;

    public static bool Exercises(Defect defect) => defect == Defect.SicknessNotReported;

    public static SickNodeResult Run(SickNodePlan plan)
    {
        using var baseline = new SickNodeRun(plan);
        baseline.Kill();
        baseline._cluster.Run(GraceMicros + MeasuredMicros);
        using var run = new SickNodeRun(plan);
        run.SetSick(true);
        run._cluster.Run(GraceMicros + MeasuredMicros);
        string summary = $"{run.CheckOthers(baseline.CallsPerSecond)}; {run.CheckOwn()}";
        run.CheckRecovery();
        return new SickNodeResult(plan, summary, run._violations);
    }

    public void Dispose() => _cluster.Dispose();

    /// <summary>
    /// A node with a sick disk serves its clients at full speed through the others, so they keep a share of the busy
    /// keys. To compare like with like, those clients move to another node here.
    /// </summary>
    private void Kill()
    {
        Sick.Kill();
        if (_plan.Fault is not (SickNodeFault.SlowDisk or SickNodeFault.HungDisk))
            return;
        for (int number = _plan.SickNode; number < _plan.Nodes * ClientsPerNode; number += _plan.Nodes)
        {
            int node = (_plan.SickNode + 1 + (number / _plan.Nodes % (_plan.Nodes - 1))) % _plan.Nodes;
            NewClient(number + (_plan.Nodes * ClientsPerNode)).Start(_cluster.Machines.All[node]);
        }
    }

    private SharedKeyClient NewClient(int number) =>
        new(_cluster.Callers, number, _plan.Load, _cluster.Random.Fork($"client {number}"));

    private void SetSick(bool isSick)
    {
        switch (_plan.Fault)
        {
            case SickNodeFault.Distant:
                SetDelay(isSick ? _plan.DelayMs * Instant.MicrosPerMs : 0);
                break;
            case SickNodeFault.SlowDisk:
                Sick.ExtraDiskMicros = isSick ? SlowSyncMicros : 0;
                break;
            case SickNodeFault.HungDisk:
                Sick.ExtraDiskMicros = isSick ? GraceMicros + MeasuredMicros : 0;
                break;
            case SickNodeFault.Frozen when isSick:
                Sick.Pause();
                break;
            default:
                Sick.Resume();
                break;
        }
    }

    private void SetDelay(long micros)
    {
        int sick = ClusterContext.PeerAddress(_plan.SickNode);
        foreach (int peer in Enumerable.Range(0, _plan.Nodes).Select(ClusterContext.PeerAddress))
        {
            _cluster.Callers.Network.SetExtraDelay(sick, peer, micros);
            _cluster.Callers.Network.SetExtraDelay(peer, sick, micros);
        }
    }

    /// <summary>
    /// No client of another node may get an error, not even within the grace period. The exception is the TIMEOUT of a
    /// write that races with a SET when the node fails, which a dead node causes too.
    /// </summary>
    private string CheckOthers(double callsPerSecondWithDeadNode)
    {
        TimedCall[] all = [.. _others.SelectMany(static client => client.Calls)];
        TimedCall longest = Measured.MaxBy(static call => call.Micros);
        double share = CallsPerSecond / callsPerSecondWithDeadNode;
        if (share < RateShareMin)
            Fail($"the other nodes' clients made {share:P0} of the calls that they make beside a dead node");
        if (longest.Micros > WaitMicrosMax)
            Fail($"a client of another node waited: {Describe(longest)}");
        if (Array.FindAll(all, call => call.Error is not null && !IsRaceAtOnset(call)) is [var first, ..] failed)
            Fail($"{failed.Length} calls of the other nodes' clients failed: {Describe(first)}");
        return $"{CallsPerSecond:F0} calls/s against {callsPerSecondWithDeadNode:F0} beside a dead node, "
            + $"longest {longest.Micros / 1_000} ms ({all.Max(static call => call.Micros) / 1_000} ms at the onset)";
    }

    private bool IsRaceAtOnset(TimedCall call) =>
        _plan is { Load: SharedLoad.Strings, Fault: SickNodeFault.Frozen or SickNodeFault.HungDisk }
        && call.Command is "SET" or "INCR" && call.EndMicros <= _onsetMicros + GraceMicros
        && call.Error!.StartsWith("TIMEOUT", StringComparison.Ordinal);

    /// <summary>
    /// Unless it is frozen, the sick node must know its state, and answer within the operation timeout once the grace
    /// period has been allowed for. A distant client's blocking pop may lose every element to the nearer clients.
    /// </summary>
    private string CheckOwn()
    {
        TimedCall[] calls =
            [.. _own.SelectMany(static client => client.Calls).Where(call => call.EndMicros > _onsetMicros)];
        TimedCall longest = calls.MaxBy(static call => call.Micros);
        int[] expected = _plan.Fault == SickNodeFault.Frozen ? [] : [_plan.SickNode];
        if (!NodesThatReportSickness().SequenceEqual(expected))
            Fail($"the nodes that report a sickness are [{string.Join(' ', NodesThatReportSickness())}]");
        bool mayWait = _plan is { Fault: SickNodeFault.Frozen }
            or { Fault: SickNodeFault.Distant, Load: SharedLoad.BlockingPops };
        if (!mayWait && longest.Micros > GraceMicros + (_plan.Settings.Node.OperationTimeoutMs * Instant.MicrosPerMs))
            Fail($"the sick node did not answer within its timeouts: {Describe(longest)}");
        if (_plan.Fault == SickNodeFault.SlowDisk
            && Array.FindAll(calls, static call => call.Error is not null) is [var first, ..])
            Fail($"a client of a node whose disk is only slow got an error: {Describe(first)}");
        return $"its own clients made {calls.Length} calls, of which "
            + $"{calls.Count(static call => call.Error is not null)} failed, longest {longest.Micros / 1_000} ms";
    }

    /// <summary>The load continues, because only writes measure a disk.</summary>
    private void CheckRecovery()
    {
        SetSick(false);
        _others.Skip(1).ToList().ForEach(static client => client.Stop());
        _own.ForEach(static client => client.Stop());
        if (!_cluster.RunUntil(() => _cluster.IsInSync && Views().All(AvoidsNoNode), RecoveryMicrosMax))
            Fail("a node is still avoided after the fault has ended");
    }

    private static bool AvoidsNoNode(ClusterView view) => view.Peers.All(static peer => peer.RoutingPenalty == 0);

    private IEnumerable<ClusterView> Views() => _cluster.Machines.All.Select(static machine => machine.Host!.Node.View);

    private IEnumerable<int> NodesThatReportSickness() =>
        Views().Where(static view => view.RoutingPenaltyOf(view.Self) > 0).Select(static view => (int)view.Self);

    private string Describe(TimedCall call) => $"{call.Command} at {(call.StartMicros - _onsetMicros) / 1_000} ms "
        + $"took {call.Micros / 1_000} ms{(call.Error is null ? "" : $", {call.Error}")}";

    private void Fail(string what) => _violations.Add(new Violation(ProgressInvariant, what));
}
