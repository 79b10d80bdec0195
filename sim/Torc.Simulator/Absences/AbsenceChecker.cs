using System.Text;
using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Node.Replication.Shards;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;
using Torc.Simulator.Cluster;
using Torc.Simulator.Disks;
using Torc.Simulator.Runs;
using Torc.Storage;

namespace Torc.Simulator.Absences;

/// <summary>
/// Runs the <see cref="ChurnClients"/> of one of the <see cref="AbsenceRuns"/>. It checks that tombstones level off
/// during the absence, and that every partition is available although a second node fails during the catch-up.
/// </summary>
internal sealed class AbsenceChecker(RunPlan plan, Absence absence, CallerContext context, SeededRandom random)
{
    public const int Invariant = 35;

    private const int Clients = 8;
    private const ulong Label = 9UL << 60;

    /// <summary>Covers the detection of a failure, the wait for the absent nodes, and a few agreements.</summary>
    private const long TombstoneMicrosMax = 12_000_000;

    /// <summary>A shard waits for absent nodes until tombstones of this size take 1/16 as much as its data.</summary>
    private const int LiveBytesPerTombstone = 16 * 80;

    private const long PollMicros = 200_000;

    /// <summary>The time that a scan gets after a replica has stopped waiting for a promise.</summary>
    private const long ScanMicrosMax = 2_000_000;

    private readonly ChurnClients _clients = new(Clients, context, random);
    private readonly List<Violation> _violations = [];
    private long _auditMicros = long.MaxValue, _promiseWaitMicros;

    public IEnumerable<Violation> Violations => _violations.Concat(_clients.Violations);

    public bool IsAudited => _clients.LastScanMicros >= _auditMicros;

    public void Start()
    {
        _clients.Start();
        context.Queue.At(Absence.EndMicros(plan.DurationMicros) - 1, Label, CheckTombstones);
        context.Queue.At(Absence.SecondFailedMicros(plan.DurationMicros), Label, _clients.Probe);
        context.Queue.At(Absence.SecondFailedMicros(plan.DurationMicros), Label, NotePromiseWaits);
    }

    /// <summary>Called at the end of the faults, while the second node is still down.</summary>
    public void Stop()
    {
        _clients.Stop();
        long failedMicros = Absence.SecondFailedMicros(plan.DurationMicros);
        if (!Absence.FitsIn(plan.DurationMicros) || _clients.LastScanMicros >= failedMicros
            || _promiseWaitMicros > context.Queue.NowMicros - ScanMicrosMax)
            return;
        _violations.Add(new Violation(
            Invariant, $"no scan has succeeded since the second failure of {absence}: {_clients.LastScanError}"));
    }

    public void Audit()
    {
        _auditMicros = context.Queue.NowMicros;
        _clients.Audit();
    }

    /// <summary>
    /// A replica that has pulled everything may not count until a promise that it bypassed has ended, which can take
    /// as long as the second node is down.
    /// </summary>
    private void NotePromiseWaits()
    {
        if (context.Machines().SelectMany(static machine => machine.Host?.Node.Shards ?? [])
            .Any(static shard => shard.CatchUp.AwaitsBypassedPromise))
            _promiseWaitMicros = context.Queue.NowMicros;
        if (context.Queue.NowMicros + PollMicros < plan.DurationMicros)
            context.Queue.At(context.Queue.NowMicros + PollMicros, Label, NotePromiseWaits);
    }

    private void CheckTombstones()
    {
        HashSet<string> old = [.. _clients.Keys
            .Where(key => key.EndedMicros < context.Queue.NowMicros - TombstoneMicrosMax)
            .Select(static key => key.Name)];
        foreach (SimulatedMachine machine in context.Machines().Where(machine => !absence.Includes(machine.Id)))
        {
            foreach (Shard shard in machine.Host?.Node.Shards ?? [])
            {
                int count = CountRecords(shard, machine.Disks[shard.Index], old);
                long limit = shard.Store.SumCounts(KeyspaceSettings.DataKeyspacesMax).Bytes / LiveBytesPerTombstone;
                if (count > limit)
                    _violations.Add(new Violation(Invariant,
                        $"machine {machine.Id} keeps {count} keys that ended long ago, during {absence}"));
            }
        }
    }

    /// <summary>Skips the partitions whose collection has to wait for the absent nodes.</summary>
    private int CountRecords(Shard shard, CrashableDisk disk, HashSet<string> keys)
    {
        ClusterMap map = shard.View.Map!;
        ushort[] absent = [.. map.Nodes
            .Where(node => absence.Includes(SimulatedMachine.IdOf(node.PeerAddress))).Select(static node => node.Id)];
        int count = 0;
        for (ushort partition = 0; partition < map.PartitionCount; partition++)
        {
            if (!LeftOutRule.LeavesMajority(map, partition, absent)
                || !LeftOutRule.KeepsPromisedWrites(map, partition, absent))
                continue;
            StoreScan.Run(shard.Store, disk, 0, partition, (in RecordView record) =>
                count += keys.Contains(Encoding.UTF8.GetString(record.Key)) ? 1 : 0);
        }
        return count;
    }
}
