using Torc.Base;
using Torc.Node;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Storage.Disk;

namespace Torc.Simulator.Cluster;

/// <summary>
/// Hosts one shard in the simulator. It runs the shard's disk I/O in virtual time, and holds back replies and messages
/// until the log is synced (with durability <c>always</c>) or written. Each write, sync, maintenance task and disk read
/// takes effect at the end of its simulated duration. A power loss or a kill before then leaves it partly done.
/// </summary>
internal sealed class ShardHost
{
    private readonly NodeHost _host;
    private readonly CrashableDisk _disk;
    private readonly GateDefect _defect;
    private readonly DurabilityGate _gate;
    private FlushGroup? _write;
    private FlushGroup? _sync;
    private MaintenanceTask? _maintenance;
    private bool _maintenanceRan; // The task's I/O is done, but the shard may run before EndMaintenance is called.

    public ShardHost(NodeHost host, Shard shard, CrashableDisk disk, GateMode mode, GateDefect defect)
    {
        _host = host;
        _disk = disk;
        _defect = defect;
        GateMode modeInEffect = defect switch
        {
            GateDefect.None or GateDefect.RevocationsDoNotWait => mode,
            GateDefect.NothingWaits => GateMode.Open,
            _ => GateMode.UntilSynced,
        };
        _gate = new DurabilityGate(modeInEffect, repliesMayOvertake: false, SendGatedFrames);
        Shard = shard;
    }

    public Shard Shard { get; }

    /// <summary>
    /// Runs one turn: passes <paramref name="inputs"/> to the shard, and then performs the effects that the shard wrote
    /// to its outbox.
    /// </summary>
    public void Turn(Action<Shard> inputs)
    {
        Outbox outbox = _host.RentOutbox();
        Shard.BeginTurn(_host.Now, outbox);
        inputs(Shard);
        Shard.EndTurn();
        bool hasLimitRisen = _defect != GateDefect.RevocationsDoNotWait && _gate.Limit(Shard.RevealableOffset);
        _host.DropCleanNodes(Shard.Paging.Cache);
        _host.Report(outbox.Events);
        _host.SendImmediate(outbox);
        SessionReply[] ready = [.. outbox.ReadyReplies, .. TakeEarly(outbox)];
        // Copy the bytes, because the outbox is reused before the replies are delivered.
        byte[] bytesOfReady = ready.Length > 0 ? outbox.ReplyBytes.Written.ToArray() : [];
        foreach (ColdRead read in outbox.ColdReads)
            Start(read);
        if (outbox.WakeMicros is { } micros)
            _host.After(micros - _host.Now.MonotonicMicros, () => Turn(static shard => shard.OnStorageProgress()));
        PerformGated(outbox);
        StartFlush();
        _host.Deliver(bytesOfReady, ready);
        if (hasLimitRisen)
            ReleaseOpen();
        if (!Shard.HasSyncTimedOut)
            return;
        Outbox errors = _host.RentOutbox();
        _gate.FailReplies(errors, _host.Return);
        DeliverReplies(errors);
    }

    /// <summary>Starts the store's next maintenance task, if there is one. Called on each tick.</summary>
    public void StartMaintenance()
    {
        if (_maintenance is not null || Shard.Store.BeginMaintenance(_host.Now) is not { } task)
            return;
        _maintenance = task;
        _maintenanceRan = false;
        _host.AfterDiskWork(DiskWork.Maintenance, () =>
        {
            if (_host.RunOnDisk(() => task.Run(_disk)))
                _maintenanceRan = true;
            else
                return;
            _host.AfterDiskWork(DiskWork.Read, () =>
            {
                _maintenance = null;
                Shard.Store.EndMaintenance(task, _host.Now);
                Turn(shard => shard.OnStorageProgress());
                StartMaintenance();
            });
        });
    }

    public void StartFlush()
    {
        ShardStore store = Shard.Store;
        if (_write is null && (store.SyncsSeparately ? store.BeginWrite() : store.BeginFlush(_host.Now)) is { } write)
        {
            _write = write;
            Flush(write, () => _write = null);
        }
        if (_sync is null && store.BeginSync(_host.Now) is { } sync)
        {
            _sync = sync;
            Flush(sync, () => _sync = null);
        }
    }

    /// <summary>
    /// Runs the shard's first turn and flushes its records, before the shard starts to serve. The turn may start disk
    /// reads, because recovery can leave more rows in memory than the budget allows.
    /// </summary>
    public bool FlushAtStart()
    {
        Outbox outbox = _host.RentOutbox();
        Shard.BeginTurn(_host.Now, outbox);
        Shard.EndTurn();
        Check.That(!outbox.HasGated && outbox.ImmediateNodes.Count == 0); // no link is open yet
        foreach (ColdRead read in outbox.ColdReads)
            Start(read);
        _host.Return(outbox);
        return TryRun(Shard.Store.BeginFlush(_host.Now));
    }

    /// <summary>
    /// Finishes the pending disk I/O and writes the clean-shutdown marker. Replies that wait for the log are dropped,
    /// along with their connections. Returns false if the disk fails.
    /// </summary>
    public bool TryCloseClean()
    {
        if (_maintenance is { } maintenance)
        {
            if (!_maintenanceRan && !_host.RunOnDisk(() => maintenance.Run(_disk)))
                return false;
            Shard.Store.EndMaintenance(maintenance, _host.Now);
        }
        PutOutcome closed;
        int rounds = 0;
        do
        {
            Check.That(++rounds < CloseRoundsMax);
            if (!TryRun(_write) || !TryRun(_sync))
                return false;
            _write = null;
            _sync = null;
            closed = Shard.Store.CloseClean();
            // The log has no room for the marker until maintenance has prepared another segment.
            if (closed == PutOutcome.Stalled && Shard.Store.BeginMaintenance(_host.Now) is { } task)
            {
                if (!_host.RunOnDisk(() => task.Run(_disk)))
                    return false;
                Shard.Store.EndMaintenance(task, _host.Now);
            }
            _write = Shard.Store.BeginFlush(_host.Now);
        }
        while (closed == PutOutcome.Stalled || _write is not null);
        return true;
    }

    /// <summary>Simulates a crash during I/O, by running only the first few disk calls of each pending task.</summary>
    public void RunPartOfDiskWork(SeededRandom random)
    {
        if (_write is { } write)
            RunPart(random, () => write.Run(_disk));
        if (_sync is { } sync)
            RunPart(random, () => sync.Run(_disk));
        if (_maintenance is { } maintenance && !_maintenanceRan)
            RunPart(random, () => maintenance.Run(_disk));
    }

    private bool TryRun(FlushGroup? group)
    {
        if (group is null)
            return true;
        if (!_host.RunOnDisk(() => group.Run(_disk)))
            return false;
        Shard.Store.EndFlush(group);
        _host.MarkWritten(Shard);
        return true;
    }

    private void Flush(FlushGroup group, Action clearPending) => Flush(group, clearPending, _host.Now.MonotonicMicros);

    private void Flush(FlushGroup group, Action clearPending, long begunMicros) => _host.AfterDiskWork(DiskWork.Flush, () =>
    {
        if (!_host.RunOnDisk(() => group.Run(_disk)))
            return;
        clearPending();
        if (!Shard.Store.SyncsSeparately)
            Shard.SyncTime.Add(_host.Now.MonotonicMicros - begunMicros);
        Shard.Store.EndFlush(group);
        _host.MarkWritten(Shard);
        ReleaseOpen();
        Turn(shard => shard.OnStorageProgress());
    });

    private void RunPart(SeededRandom random, Action work)
    {
        int calls = random.Below(DiskCallsUnderWayMax);
        _disk.BeforeMutation = _ =>
        {
            if (calls-- == 0)
                throw new WorkCutShortException();
        };
        try
        {
            work();
        }
        catch (Exception end) when (end is WorkCutShortException or DiskFailedException)
        {
            // The work stays half done. For recovery, it does not matter whether the crash or a disk failure ended it.
        }
        finally
        {
            _disk.BeforeMutation = null;
        }
    }

    private const int DiskCallsUnderWayMax = 8;
    private const int CloseRoundsMax = 1_000;

    private void Start(ColdRead read) => _host.AfterDiskWork(DiskWork.Read, () =>
    {
        if (_host.RunOnDisk(() => Run(read)))
            Turn(shard => shard.OnColdRead(read));
    });

    private void Run(ColdRead read)
    {
        if (!read.TryRunInline())
            read.Run(_disk);
    }

    /// <summary>
    /// Injects the gate defect, if any: sends frames without waiting for the log, or returns read replies for the
    /// caller to deliver early.
    /// </summary>
    private SessionReply[] TakeEarly(Outbox outbox)
    {
        if (_defect == GateDefect.FramesDoNotWait)
            _host.SendGatedFrames(outbox);
        if (_defect != GateDefect.ReadsDoNotWait)
            return [];
        SessionReply[] reads = [.. outbox.Replies.Where(reply => reply.Request.Kind == CommandKind.Read)];
        outbox.Replies.RemoveAll(reply => reply.Request.Kind == CommandKind.Read);
        return reads;
    }

    private void PerformGated(Outbox outbox)
    {
        AdvanceGate();
        switch (_gate.Decide(outbox))
        {
            case GateDecision.Nothing:
                _host.Return(outbox);
                break;
            case GateDecision.Release:
                SendGatedFrames(outbox);
                DeliverReplies(outbox);
                break;
            default:
                _gate.Hold(outbox);
                break;
        }
    }

    private void AdvanceGate() => _gate.Advance(Shard.Store.WrittenOffset, Shard.Store.DurableOffset);

    private void ReleaseOpen()
    {
        AdvanceGate();
        while (_gate.TryRelease(out HeldTurn turn))
            DeliverReplies(turn.Outbox);
    }

    private void SendGatedFrames(Outbox outbox)
    {
        if (_defect != GateDefect.FramesDoNotWait)
            _host.SendGatedFrames(outbox);
    }

    private void DeliverReplies(Outbox outbox)
    {
        _host.SendGatedReplies(outbox);
        _host.Return(outbox);
    }

    private sealed class WorkCutShortException : Exception;
}

/// <summary>A deliberate way around the <see cref="DurabilityGate"/>, which the checkers must detect.</summary>
internal enum GateDefect
{
    None,

    /// <summary>Replies and frames leave without waiting for the log.</summary>
    NothingWaits,

    /// <summary>Replies wait until the log is synced, but frames to peers leave at once.</summary>
    FramesDoNotWait,

    /// <summary>Replies to reads leave at once, and everything else waits until the log is synced.</summary>
    ReadsDoNotWait,

    /// <summary>Output waits for the log, but not for the revocation of grants.</summary>
    RevocationsDoNotWait,
}

/// <summary>The kind of a disk operation, which determines its simulated duration.</summary>
internal enum DiskWork
{
    Read,
    Flush,
    Maintenance,
}
