using Torc.Hosting.Turns;
using Torc.Node;
using Torc.Node.Clients.Monitoring;
using Torc.Node.Replication.Shards;
using Torc.Platform.Data;
using Torc.Platform.Metrics;
using Torc.Platform.Runtime;
using Torc.Platform.Sockets;
using Torc.Storage;
using Torc.Storage.Log;

namespace Torc.Hosting.Shards;

/// <summary>
/// Implements group commit for one shard's log. The outbox of each turn (the replies and peer messages from one batch
/// of inputs) is held until the log is flushed up to its <i>barrier</i>, the log offset that it depends on. A failed
/// sync is never retried, and terminates the node. In-memory storage needs no flushing.
/// <para>
/// With durability <c>always</c>, replies wait for the sync. One thread gathers work for at most a quarter of the sync
/// time, syncs the log, notifies the shard's event loop, and starts the next group. The loop sends the acknowledgments
/// and replies, with one write per connection and iteration. On a node with several shards, small groups go to the
/// <see cref="SharedCommitter"/> instead.
/// </para>
/// <para>
/// Otherwise replies wait only for the write, so that killing the process loses no acknowledged data. The thread that
/// ran the turns writes their records itself, once per event loop iteration, because a copy into the page cache costs
/// less than waking another thread. One background thread writes all other records, such as those that compaction
/// copies, and a second one syncs without blocking writes.
/// </para>
/// </summary>
internal sealed class ShardCommitter
{
    private const int IdleWaitMs = 100;

    /// <summary>
    /// The pause between writes that no turn waits for, so that one write covers many maintenance steps.
    /// </summary>
    private const int UnawaitedWriteIntervalMs = 1;

    /// <summary>How often to check whether a sync is due, unless durability is <c>always</c>.</summary>
    private const int SyncPollMs = 25;

    /// <summary>
    /// The limit on replies and frames that wait for the log. Above it, the shard accepts no work until some are
    /// released.
    /// </summary>
    private const long HeldBytesMax = 256L << 20;

    /// <summary>Records that no reply waits for are synced without delay once they reach this size.</summary>
    private const int DeferredBytesMax = 256 << 10;

    /// <summary>
    /// The values of <see cref="_signaled"/>: no thread has been woken for this shard, its own thread has, or the
    /// thread of <see cref="Shared"/> has.
    /// </summary>
    private const int NotSignaled = 0, OwnThread = 1, SharedThread = 2;

    /// <summary>Weight of the newest sync in the running mean of their durations: one eighth.</summary>
    private const int MeanShift = 3;

    private readonly ShardHost _host;
    private readonly HostParts _parts;
    private readonly bool _hasLog;
    private readonly bool _syncsBeforeReply;
    private readonly DurabilityGate _gate; // queues the held outboxes; _host.Gate is the shard's lock
    private readonly Lock _releasing = new(), _syncing = new();
    private readonly WakeUp _work = WakeUp.Create();
    private readonly Thread[] _threads;
    private int _signaled;
    private long _lastSyncMicros;
    private long _flushedTo;
    private FlushGroup? _turnWrite; // the write in progress on a thread that ran turns
    private FlushGroup? _backgroundWrite;
    private long _meanSyncMicros;
    private int _gathered; // The number of turns held since the last background flush began.
    private int _lastGroup; // The number of turns in that flush.
    private volatile bool _stopping, _needsJournal;

    internal ShardCommitter(ShardHost host, StorageOptions storage, HostParts parts)
    {
        _host = host;
        _parts = parts;
        _hasLog = storage.Mode == StorageMode.Log;
        _syncsBeforeReply = storage.Durability == Durability.Always;
        _gate = new DurabilityGate(DurabilityGate.ModeFor(storage), repliesMayOvertake: true, host.SendInOrder);
        AdvanceGate();
        _threads = _syncsBeforeReply ? [MakeThread(RunCommits, "commit")] : [MakeThread(RunWrites, "write"), MakeThread(RunSyncs, "sync")];
    }

    /// <summary>Durations of flush groups.</summary>
    internal LatencyHistogram Flushes { get; } = new();

    /// <summary>Where to record how far the log is written, or null. Set it before the first flush.</summary>
    internal WrittenMarkFile? WrittenMarks { get; set; }

    /// <summary>The committer that flushes small groups together with those of other shards, if any.</summary>
    internal SharedCommitter? Shared { get; set; }

    /// <summary>Whether some records are durable only through the journal of <see cref="Shared"/>.</summary>
    internal bool NeedsJournal => _needsJournal;

    internal bool IsFull => _gate.HeldBytes > HeldBytesMax && !_gate.AwaitsRevocation;

    internal bool HoldsAny => _gate.HoldsAny;

    /// <summary>
    /// Whether the log is flushed up to the barrier as the durability setting requires: either synced or just written.
    /// </summary>
    internal bool IsFlushedTo(long barrier) => _gate.IsOpen(barrier);

    /// <inheritdoc cref="DurabilityGate.Limit"/>
    internal bool Limit(long revealableOffset) => _gate.Limit(revealableOffset);

    internal GateDecision Decide(Outbox outbox) => _gate.Decide(outbox);

    /// <summary>
    /// Holds an outbox until the log is flushed up to its barrier, and all earlier outboxes have been released.
    /// </summary>
    internal void Hold(Outbox outbox)
    {
        long barrier = outbox.RequiredLogOffset;
        HoldForWrite(outbox);
        // Another thread may have flushed up to the barrier, and checked the queue, before this outbox was added.
        if (!_syncsBeforeReply && IsFlushedTo(barrier))
            ReleaseHeld();
        else
            Signal();
    }

    /// <summary>
    /// Whether the barrier is waiting only for a log write, and not for a sync. The thread that ran the turn then
    /// performs the write.
    /// </summary>
    internal bool WaitsForWriteOnly(long barrier) => !_syncsBeforeReply && !IsFlushedTo(barrier);

    /// <summary>
    /// Holds an outbox without waking a background thread. The caller must arrange a call to <see cref="WriteTurns"/>,
    /// although any write that reaches the barrier releases the outbox.
    /// </summary>
    internal void HoldForWrite(Outbox outbox)
    {
        Interlocked.Increment(ref _gathered);
        _gate.Hold(outbox, EventLoop.Current);
    }

    /// <summary>
    /// Writes the records that turns have appended, and releases the outboxes that waited for them. If another thread
    /// is already writing, leaves this to the background writer.
    /// </summary>
    internal void WriteTurns()
    {
        FlushGroup? group = null;
        lock (_host.Gate)
        {
            if (_backgroundWrite is { IsDone: true } written)
                EndBackgroundWrite(written);
            if (!_stopping)
                group = _host.Store.BeginWrite();
            if (group is not null)
                Volatile.Write(ref _turnWrite, group);
        }
        if (group is null)
            Signal();
        else
            RunTurnWrite(group);
        if (HoldsAny)
            ReleaseHeld();
    }

    private void RunTurnWrite(FlushGroup group)
    {
        bool stalled;
        long appended;
        try
        {
            Run(group, LatencyEvent.LogWrite);
            lock (_host.Gate)
            {
                End(group);
                stalled = _host.IsWaitingForLogSpace;
                appended = _host.Store.AppendedOffset;
            }
        }
        finally
        {
            Volatile.Write(ref _turnWrite, null);
        }
        OnAppended(appended); // Schedule a write for any records that another loop appended during this one.
        if (stalled)
            _host.OnStorageProgress();
    }

    /// <summary>
    /// Schedules a write of the records that maintenance appended. No reply waits for them, so with <c>always</c> they
    /// are left for the next group commit.
    /// </summary>
    internal void OnMaintained(long appended)
    {
        if (!_syncsBeforeReply)
            OnAppended(appended);
    }

    /// <summary>
    /// Whether the sync can wait for the next reply that needs one, or for <see cref="IdleWaitMs"/>. A replica appends
    /// a transaction's rows only after it has committed and the client has its reply. Nothing waits for those rows, and
    /// syncing them separately would double the syncs.
    /// </summary>
    internal bool MayDeferSync(long appended) =>
        _syncsBeforeReply && appended - Interlocked.Read(ref _flushedTo) < DeferredBytesMax;

    /// <summary>Schedules a flush of newly appended records, at any durability setting.</summary>
    internal void OnAppended(long appended)
    {
        if (_hasLog && appended > Interlocked.Read(ref _flushedTo))
            Signal();
    }

    /// <summary>
    /// Starts a group for the thread of <see cref="Shared"/>, which must pass it to <see cref="EndShared"/>. Returns
    /// null if no flush is due, or if this shard's own thread will run it.
    /// </summary>
    internal FlushGroup? BeginShared()
    {
        if (Volatile.Read(ref _signaled) != SharedThread)
            return null;
        if (!Shared!.IsEnabled
            || _host.Store.AppendedOffset - Interlocked.Read(ref _flushedTo) > SyncJournal.GroupBytesMax
            || !_syncing.TryEnter())
        {
            SyncOwnFiles();
            return null;
        }
        Interlocked.Exchange(ref _signaled, NotSignaled);
        FlushGroup? group = _stopping ? null : BeginGroup(needsRecords: true);
        if (group is null)
            _syncing.Exit();
        return group;
    }

    /// <summary>Completes a group, and runs it first unless the journal has made it durable.</summary>
    internal void EndShared(FlushGroup group, long sharedMicros)
    {
        _needsJournal |= group.IsDone;
        if (group.IsDone)
            Record(LatencyEvent.LogSync, sharedMicros);
        EndGroup(group, group.IsDone ? sharedMicros : Run(group, LatencyEvent.LogSync));
        _lastSyncMicros = HostClock.MonotonicMicros;
        _syncing.Exit();
    }

    /// <summary>Makes this shard's own thread run the next flush, which clears <see cref="NeedsJournal"/>.</summary>
    internal void SyncOwnFiles()
    {
        Interlocked.Exchange(ref _signaled, OwnThread);
        _work.Set();
    }

    /// <summary>Makes the shard's event loop send the output that a flush has made safe.</summary>
    internal void ReleaseOnLoop()
    {
        if (HoldsAny)
            _host.ReleaseHeld();
    }

    internal void Start()
    {
        if (!_hasLog)
            return;
        foreach (Thread thread in _threads)
            thread.Start();
    }

    /// <summary>
    /// Stops the threads, and waits for any flush in progress, including a write by an event loop. Safe to call twice,
    /// and before <see cref="Start"/>.
    /// </summary>
    internal void Stop()
    {
        lock (_host.Gate)
            _stopping = true; // Set under the lock, so that a write by WriteTurns is either seen below or never begins.
        foreach (Thread thread in _threads)
        {
            while (thread.IsAlive)
            {
                _work.Set();
                thread.Join(IdleWaitMs);
            }
        }
        _syncing.EnterScope().Dispose(); // the shared thread may be syncing this log
        while (Volatile.Read(ref _turnWrite) is not null)
            Thread.Yield();
    }

    /// <summary>
    /// Flushes all appended records on the caller's thread, and releases the held outboxes. The committer's threads
    /// must not be running.
    /// </summary>
    internal void FlushNow()
    {
        while (Flush())
        {
        }
        ReleaseHeld();
    }

    private Thread MakeThread(ThreadStart run, string task) => new(run) { IsBackground = true, Name = $"{task} {_host.Index}" };

    private void Signal()
    {
        SharedCommitter? shared = Shared is { IsEnabled: true } ? Shared : null;
        int thread = shared is null ? OwnThread : SharedThread;
        if (Interlocked.CompareExchange(ref _signaled, thread, NotSignaled) != NotSignaled)
            return;
        if (shared is null)
            _work.Set();
        else
            shared.Wake();
    }

    /// <summary>
    /// The commit loop for durability <c>always</c>. Even if the shared thread normally flushes this log, this thread
    /// syncs it after an idle interval.
    /// </summary>
    private void RunCommits()
    {
        try
        {
            while (!_stopping)
            {
                _work.Wait(IdleWaitMs);
                if (_signaled == OwnThread)
                    Gather();
                if (_signaled == OwnThread || HostClock.MonotonicMicros - _lastSyncMicros >= IdleWaitMs * 1_000)
                    Commit();
                ReleaseOnLoop();
            }
        }
        catch (Exception error)
        {
            _parts.FatalErrors.Fail(error);
        }
    }

    private void Commit()
    {
        lock (_syncing)
        {
            Interlocked.Exchange(ref _signaled, NotSignaled);
            if (!_stopping)
                Flush();
            _lastSyncMicros = HostClock.MonotonicMicros;
            if (!_needsJournal)
                return;
            lock (_host.Gate)
                _needsJournal = _host.Store.HasUnsyncedFiles;
        }
        Shared!.Wake();
    }

    private void RunWrites()
    {
        try
        {
            while (!_stopping)
            {
                _work.Wait(IdleWaitMs);
                if (_stopping)
                    return;
                Interlocked.Exchange(ref _signaled, NotSignaled);
                bool more = Flush();
                if (more)
                    Signal();
                if (HoldsAny)
                    _host.ReleaseHeld();
                else if (!more)
                    Thread.Sleep(UnawaitedWriteIntervalMs);
            }
        }
        catch (Exception error)
        {
            _parts.FatalErrors.Fail(error);
        }
    }

    private void RunSyncs()
    {
        try
        {
            while (!_stopping)
            {
                Sync();
                Thread.Sleep(SyncPollMs);
            }
        }
        catch (Exception error)
        {
            _parts.FatalErrors.Fail(error);
        }
    }

    /// <summary>
    /// Waits up to a quarter of the mean sync time for as many turns as the last group had, because the clients that
    /// were just answered are about to send more. Both a longer wait and no wait reduce write throughput.
    /// </summary>
    private void Gather()
    {
        if (_meanSyncMicros == 0)
            return;
        long until = HostClock.MonotonicMicros + _meanSyncMicros / 4;
        while (Volatile.Read(ref _gathered) < _lastGroup && HostClock.MonotonicMicros < until)
            Thread.Yield();
    }

    /// <summary>Flushes one group of records. Returns true if more were appended during the flush.</summary>
    private bool Flush() => BeginGroup(needsRecords: false) is { } group
        && EndGroup(group, Run(group, _syncsBeforeReply ? LatencyEvent.LogSync : LatencyEvent.LogWrite));

    /// <param name="needsRecords">Whether to start no group that would only sync records that are durable.</param>
    private FlushGroup? BeginGroup(bool needsRecords)
    {
        FlushGroup? group;
        lock (_host.Gate)
        {
            ShardStore store = _host.Store;
            group = needsRecords && store.DurableOffset == store.AppendedOffset ? null
                : store.SyncsSeparately ? store.BeginWrite()
                : store.BeginFlush(HostClock.Now);
            _backgroundWrite = group;
            AdvanceGate();
        }
        if (group is not null)
            _lastGroup = Interlocked.Exchange(ref _gathered, 0);
        return group;
    }

    /// <summary>Returns true if more records were appended during the flush.</summary>
    private bool EndGroup(FlushGroup group, long micros)
    {
        bool stalled, more;
        lock (_host.Gate)
        {
            // WriteTurns may already have completed this group and started the next.
            if (_backgroundWrite is not null)
            {
                if (_syncsBeforeReply)
                {
                    _meanSyncMicros += (micros - _meanSyncMicros) >> MeanShift;
                    _host.ObserveSync(micros);
                }
                EndBackgroundWrite(group);
            }
            stalled = _host.IsWaitingForLogSpace;
            more = _host.Store.AppendedOffset > Interlocked.Read(ref _flushedTo);
        }
        if (stalled)
            _host.OnStorageProgress();
        return more;
    }

    /// <summary>
    /// Syncs the written records if a sync is due. No reply waits for this sync, and writes continue during it.
    /// </summary>
    private void Sync()
    {
        FlushGroup? group;
        lock (_host.Gate)
            group = _host.Store.BeginSync(HostClock.Now);
        if (group is null)
            return;
        Run(group, LatencyEvent.BackgroundSync);
        lock (_host.Gate)
            _host.Store.EndFlush(group);
    }

    /// <summary>
    /// Performs a group's I/O, and returns its duration in microseconds. Must be called without the shard's lock.
    /// </summary>
    private long Run(FlushGroup group, LatencyEvent latencyEvent)
    {
        long began = HostClock.MonotonicMicros;
        group.Run(_host.Disk);
        long micros = HostClock.MonotonicMicros - began;
        Record(latencyEvent, micros);
        return micros;
    }

    private void Record(LatencyEvent latencyEvent, long micros)
    {
        Flushes.Add(micros);
        _parts.Node.Metrics.Latency.Observe(latencyEvent, micros, HostClock.Now.WallMs);
    }

    private void EndBackgroundWrite(FlushGroup group)
    {
        _backgroundWrite = null;
        End(group);
    }

    /// <summary>Completes a group after its write. The caller must hold the shard's lock.</summary>
    private void End(FlushGroup group)
    {
        Interlocked.Exchange(ref _flushedTo, group.EndOffset);
        _host.Store.EndFlush(group);
        WrittenMarks?.Set(_host.Index, _host.Store.WrittenOffset); // before the gate releases anything
        AdvanceGate();
    }

    /// <summary>
    /// Publishes the log's written and durable offsets to the durability gate. The caller must hold the shard's lock.
    /// </summary>
    private void AdvanceGate() => _gate.Advance(_host.Store.WrittenOffset, _host.Store.DurableOffset);

    /// <summary>Releases the held outboxes whose barriers have been reached, oldest first.</summary>
    internal void ReleaseHeld()
    {
        while (TryRelease(out HeldTurn turn))
            ReplyDelivery.Start(_host, turn.Outbox, (EventLoop?)turn.State);
    }

    /// <summary>Answers the held replies with errors. Call it only from the thread that runs the turns.</summary>
    internal void FailHeldReplies()
    {
        Outbox errors = _parts.Outboxes.Rent();
        lock (_releasing)
            _gate.FailReplies(errors, _parts.Outboxes.Return);
        _host.Deliver(errors);
    }

    private bool TryRelease(out HeldTurn turn)
    {
        lock (_releasing)
            return _gate.TryRelease(out turn);
    }
}
