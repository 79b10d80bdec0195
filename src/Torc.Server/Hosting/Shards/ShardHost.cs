using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Torc.Base;
using Torc.Node;
using Torc.Node.Clients.Monitoring;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Repair;
using Torc.Node.Replication.Shards;
using Torc.Server.Hosting.Peers;
using Torc.Server.Hosting.Turns;
using Torc.Server.Platform.Runtime;
using Torc.Server.Platform.Sockets;
using Torc.Storage;
using Torc.Storage.Disk;

namespace Torc.Server.Hosting.Shards;

/// <summary>
/// Runs one shard for real: gives it turns on the event loops that bring work, and what other threads bring on its home loop, under its
/// lock, and performs the effects outside. Frames that may leave at once leave first; replies and acknowledgements wait until the log is synced past what they
/// tell of, or, outside <c>always</c>, written: see <see cref="ShardCommitter"/>.
/// </summary>
internal sealed class ShardHost : SerialExecutor<ShardWork>, IRoundWork, IDisposable
{
    private const int CommandsPerTurnMax = 256;

    /// <summary>Replies and frames that one turn may make, one more value excepted; what is left of its input runs in the next turn.</summary>
    private const int BytesPerTurnMax = 1 << 20;

    /// <summary>Records that scans of one turn may look at, one more range excepted: some tenths of a millisecond.</summary>
    private const int ScannedPerTurnMax = 2_000;
    private const int FullPauseMs = 1;

    private readonly Shard _shard;
    private readonly HostParts _parts;
    private readonly ShardMaintenance _maintenance;
    private readonly ColdReaders _coldReaders;
    private readonly EventLoop? _home;
    private readonly Rest _rest;
    private readonly HostWork _logWrite; // of what the turns of a round appended
    private readonly HostWork _heldRelease; // of what the committer has made safe
    private readonly HostWork _evictionTurn; // one more, in the loop's next round
    private readonly ConcurrentDictionary<EventLoop, StagedRequests> _staged = new();
    private RequestBatch? _batch;
    private int _prefetched; // requests that have been prefetched and have not run yet
    private ReceivedFrame? _frame;
    private int _frameMessagesDone;
    private int _tickWaits, _evictionWaits;
    private long _scannedBefore; // this turn
    private bool _isClosed;
    private bool _isFlushDue; // as of the end of the last turn

    /// <param name="home">The loop that runs what threads that are no loops bring; null: they run it themselves.</param>
    internal ShardHost(Shard shard, IDisk disk, StorageOptions storage, HostParts parts, ColdReaders coldReaders, EventLoop? home)
    {
        _home = home;
        _rest = new Rest(this);
        _shard = shard;
        _parts = parts;
        _coldReaders = coldReaders;
        Disk = disk;
        Committer = new ShardCommitter(this, storage, parts);
        _logWrite = new HostWork(Committer.WriteTurns, parts.FatalErrors);
        _heldRelease = new HostWork(Committer.ReleaseHeld, parts.FatalErrors);
        _evictionTurn = new HostWork(GoOnEvicting, parts.FatalErrors);
        _maintenance = new ShardMaintenance(this, parts.FatalErrors);
    }

    internal int Index => _shard.Index;

    internal IDisk Disk { get; }

    internal ShardStore Store => _shard.Store;

    /// <summary>The shard's lock. Nobody waits for it while holding another shard's or a connection's.</summary>
    internal Lock Gate { get; } = new();

    internal ShardCommitter Committer { get; }

    /// <summary>Under <see cref="Gate"/>: the store may have been disposed.</summary>
    internal bool IsClosed => _isClosed;

    /// <summary>Under <see cref="Gate"/>. Empty unless the log is archived, or a backup is cutting it.</summary>
    internal List<ITurnObserver> Observers { get; } = [];

    /// <summary>Under <see cref="Gate"/>: something waits for space in the log.</summary>
    internal bool HasStalled => _shard.HasStalled;

    /// <summary>Under <see cref="Gate"/>: a sync for which replies waited took so long.</summary>
    internal void ObserveSync(long micros) => _shard.Syncs.Add(micros);

    internal int OperationsUnderWay => _shard.OperationsInProgress;

    /// <summary>Requests that other nodes sent here to coordinate, not answered yet.</summary>
    internal int ForwardedUnderWay => _shard.ForwardedInProgress;

    /// <summary>Under <see cref="Gate"/>.</summary>
    internal IReadOnlyDictionary<ushort, long> HintBytes => _shard.HintBytes;

    /// <summary>Under <see cref="Gate"/>.</summary>
    internal void CollectRemoteLags(IDictionary<ushort, long> behindMicros) => _shard.CollectRemoteLags(behindMicros);

    /// <summary>Under <see cref="Gate"/>.</summary>
    internal Tombstones Tombstones => _shard.Tombstones;

    /// <summary>Read it under the lock.</summary>
    internal PagingFigures Paging => PagingFigures.Of(_shard);

    internal IReadOnlyList<bool> CompletePartitions => _shard.InSyncPartitions;

    /// <summary>Takes over a batch and those that follow it. The caller must pump the shard afterwards.</summary>
    internal void AddRequests(RequestBatch batch) => Add(ShardWork.Of(batch));

    internal StagedRequests StagedBy(EventLoop loop) =>
        _staged.GetOrAdd(loop, static (_, shard) => new StagedRequests(shard), this);

    /// <summary>
    /// Runs what is queued: when this thread is an event loop, at the end of the round, so that the round makes one turn; otherwise on the
    /// home loop soon. A thread that ran it at once would take over what the loops bring meanwhile, far from their caches.
    /// </summary>
    /// <param name="commands">About how many commands were queued.</param>
    internal void PumpInRound(int commands)
    {
        if (EventLoop.Current is { } loop)
            loop.RunTurnInRound(this, commands);
        else if (_home is not null)
            _home.Post(this);
        else
            Pump();
    }

    void IRoundWork.RunInRound() => Pump();

    internal void Start()
    {
        Committer.Start();
        _maintenance.Start();
    }

    /// <summary>Queues a tick unless one is waiting already.</summary>
    internal void Tick()
    {
        if (Interlocked.Exchange(ref _tickWaits, 1) == 0)
            AddAndPump(ShardWork.Tick);
    }

    /// <summary>Queues a frame to run in this round of the loop, or after the round's output is sent.</summary>
    internal void OnFrame(ReceivedFrame frame, bool waitsForNextRound)
    {
        Add(ShardWork.Of(frame));
        if (waitsForNextRound && _home is not null)
            _home.Post(this);
        else
            PumpInRound(frame.MessageCount);
    }

    internal void OnViewChanged(ClusterView view) => AddAndPump(ShardWork.Of(view));

    internal void OnColdRead(ColdRead read) => AddAndPump(ShardWork.Of(read));

    internal void OnStorageProgress() => AddAndPump(ShardWork.Progress);

    /// <summary>Makes what the shard appended when it was opened durable, before it serves.</summary>
    internal void FlushOpening()
    {
        RunTurn(new ConcurrentQueue<ShardWork>(), 0);
        Committer.FlushNow();
    }

    /// <summary>Completes when replies need not wait any more for what is in the log now, or at the deadline.</summary>
    internal async Task WhenOpen(int pollMs, long deadlineMicros)
    {
        long appended;
        lock (Gate)
            appended = Store.AppendedOffset;
        while (!Committer.IsOpen(appended) && HostClock.MonotonicMicros < deadlineMicros)
            await Task.Delay(pollMs);
    }

    /// <summary>Ends the threads, marks the log as cleanly stopped, and makes it durable.</summary>
    internal void StopCleanly()
    {
        Close();
        while (true)
        {
            PutOutcome closed;
            lock (Gate)
                closed = Store.CloseClean();
            Committer.FlushNow();
            if (closed != PutOutcome.Stalled)
                return;
            _maintenance.Step(); // the log may have no room for the mark before another segment is prepared
        }
    }

    public void Dispose()
    {
        Close();
        lock (Gate)
            Store.Dispose();
    }

    /// <summary>Ends the threads; what is queued is dropped from now on.</summary>
    private void Close()
    {
        _maintenance.Stop();
        Committer.Stop();
        lock (Gate)
            _isClosed = true;
    }

    /// <summary>From the committer's threads: what waited for the log leaves, from the home loop soon.</summary>
    internal void ReleaseHeld()
    {
        if (_home is not null)
            _home.Post(_heldRelease);
        else
            Committer.ReleaseHeld();
    }

    /// <summary>
    /// Sends the effects that must leave in the order of their turns: gated frames and keyspace notifications. Replies
    /// may go back to different event loops, which would reorder these.
    /// </summary>
    internal void SendInOrder(Outbox outbox)
    {
        _parts.Links.SendGated(outbox);
        if (outbox.KeyEvents.Length > 0)
            _parts.PublishKeyEvents!(outbox.KeyEvents.Written.ToArray());
    }

    /// <summary>Hands replies to their connections and takes the outbox back.</summary>
    internal void Deliver(Outbox outbox)
    {
        _parts.Clients.Deliver(outbox, outbox.Replies);
        _parts.Outboxes.Return(outbox);
    }

    protected override int RunTurn(ConcurrentQueue<ShardWork> work, int available)
    {
        if (Committer.IsFull)
        {
            // The disk is slower than clients ask: a moment's pause keeps memory bounded. Flushing does not need this thread.
            Thread.Sleep(FullPauseMs);
            return 0;
        }
        Outbox outbox = _parts.Outboxes.Rent();
        int taken = 0;
        try
        {
            long appended;
            bool isBehind, wantsPages;
            lock (Gate)
            {
                if (_isClosed)
                {
                    work.Clear();
                    return available;
                }
                _scannedBefore = Store.ScannedTotal;
                (Instant now, long before) = (HostClock.Now, Store.AppendedOffset);
                _shard.BeginTurn(now, outbox);
                taken = RunInputs(work, available, outbox);
                _shard.EndTurn();
                _isFlushDue = _shard.AwaitsSync;
                appended = Store.AppendedOffset;
                if (Observers.Count > 0)
                    NoteTurn(before, appended, outbox);
                (isBehind, wantsPages) = (Store.Cache.IsBehind, Store.Cache.WantsPages);
            }
            Perform(outbox, appended);
            if (wantsPages || _maintenance.IsDue(appended))
                _maintenance.Wake();
            if (isBehind && _home is not null && Interlocked.Exchange(ref _evictionWaits, 1) == 0)
                _home.Post(_evictionTurn);
        }
        catch (Exception error)
        {
            _parts.FatalErrors.Fail(error);
        }
        return taken;
    }

    protected override bool WasLong => Store.ScannedTotal - _scannedBefore >= ScannedPerTurnMax;

    /// <summary>The home loop goes on in its next round, when it has looked at its sockets.</summary>
    protected override void HandOver()
    {
        if (_home is not null)
            _home.Post(_rest);
        else
            base.HandOver();
    }

    /// <summary>The time is read last, because the turn may have read a row that another shard just wrote.</summary>
    private void NoteTurn(long before, long after, Outbox outbox)
    {
        long timeMs = _parts.Clock.Read();
        foreach (ITurnObserver observer in Observers)
            observer.Note(timeMs, before, after, outbox.Map);
    }

    private void GoOnEvicting()
    {
        Volatile.Write(ref _evictionWaits, 0);
        OnStorageProgress();
    }

    private void AddAndPump(ShardWork work)
    {
        Add(work);
        PumpInRound(1);
    }

    /// <summary>Runs inputs until the turn is full; how many were finished. A batch or frame that is not goes on in the next turn.</summary>
    private int RunInputs(ConcurrentQueue<ShardWork> work, int available, Outbox outbox)
    {
        int finished = 0, commands = 0;
        while (HasRoom(commands, outbox))
        {
            if (_batch is not null)
            {
                finished += RunBatch(_batch, ref commands, outbox) ? 1 : 0;
            }
            else if (_frame is not null)
            {
                finished += RunFrame(_frame, ref commands, outbox) ? 1 : 0;
            }
            else if (finished < available && work.TryDequeue(out ShardWork next))
            {
                if (!Begin(next))
                    continue;
                finished++;
                commands++;
            }
            else
            {
                break;
            }
        }
        return finished;
    }

    private bool HasRoom(int commands, Outbox outbox) => commands < CommandsPerTurnMax && outbox.Bytes < BytesPerTurnMax && !WasLong;

    /// <summary>Returns true when this batch is finished and no other follows it.</summary>
    private bool RunBatch(RequestBatch batch, ref int commands, Outbox outbox)
    {
        for (int end = batch.IsFinished ? 0 : batch.Requests.Count; batch.Next < end;)
        {
            if (!HasRoom(commands, outbox))
                return false;
            if (_prefetched == 0)
                _prefetched = Prefetch(batch);
            _prefetched--;
            _shard.Execute(batch.Requests[batch.Next++]);
            commands++;
        }
        _batch = batch.Following;
        batch.Return();
        return _batch is null;
    }

    /// <summary>Looks beyond the end of the batch, so that short pipelines also overlap their cache misses.</summary>
    private int Prefetch(RequestBatch batch)
    {
        var upcoming = default(UpcomingRequests);
        return _shard.Prefetcher.Prefetch(upcoming[..batch.CopyUpcoming(upcoming)]);
    }

    /// <summary>True when the frame is finished.</summary>
    private bool RunFrame(ReceivedFrame frame, ref int commands, Outbox outbox)
    {
        var reader = new PeerMessageReader(frame.Messages);
        for (int done = 0; done < _frameMessagesDone; done++)
            reader.TryRead(out _);
        PeerMessageReader ahead = reader;
        int prefetched = 0;
        for (int index = 0; reader.TryRead(out PeerMessage message); index++)
        {
            if (index == prefetched)
                prefetched += _shard.Prefetcher.Prefetch(ref ahead);
            if (_shard.IsFor(message))
            {
                if (!HasRoom(commands, outbox))
                    return false;
                _shard.OnPeerMessage(frame.From, message);
                commands++;
            }
            _frameMessagesDone++;
        }
        _frame = null;
        _frameMessagesDone = 0;
        frame.Release();
        return true;
    }

    /// <summary>Takes up one input; true when that was all of it.</summary>
    private bool Begin(ShardWork work)
    {
        switch (work.Kind)
        {
            case ShardWorkKind.Requests:
                _batch = (RequestBatch)work.Subject!;
                _prefetched = 0;
                return false;
            case ShardWorkKind.Frame:
                _frame = (ReceivedFrame)work.Subject!;
                return false;
            case ShardWorkKind.ColdRead:
                _shard.OnColdRead((ColdRead)work.Subject!);
                return true;
            case ShardWorkKind.View:
                _shard.OnViewChanged((ClusterView)work.Subject!);
                return true;
            case ShardWorkKind.Tick:
                Volatile.Write(ref _tickWaits, 0);
                _shard.TickOthers();
                SweepExpired();
                return true;
            case ShardWorkKind.Progress:
                _shard.OnStorageProgress();
                return true;
            default:
                throw new InvariantException($"shard work of kind {work.Kind}");
        }
    }

    private void SweepExpired()
    {
        long began = HostClock.MonotonicMicros;
        _shard.SweepExpired();
        _parts.Node.Metrics.Latency.Observe(LatencyEvent.ExpireCycle, HostClock.MonotonicMicros - began, HostClock.Now.WallMs);
    }

    private void Perform(Outbox outbox, long appended)
    {
        if (outbox.Events.Count > 0)
            _parts.Events.Take(outbox.Events);
        _parts.Links.SendImmediate(outbox);
        if (outbox.WakeMicros is { } micros)
            _parts.Alarms.Set(OnStorageProgress, micros);
        if (outbox.ReadyReplies.Count > 0)
            _parts.Clients.Deliver(outbox, outbox.ReadyReplies);
        for (int i = 0; i < outbox.ColdReads.Count; i++)
            _coldReaders.Read(this, outbox.ColdReads[i]);
        if (Committer.WaitsForWriteOnly(outbox.Barrier))
        {
            WriteLog(outbox);
            return;
        }
        if (EventLoop.Current?.WillWriteLog(_logWrite) != true && (_isFlushDue || !Committer.MayDeferSync(appended)))
            Committer.OnAppended(appended);
        PerformGated(outbox);
    }

    /// <summary>
    /// What the turn appended is written at once and by this thread; on an event loop together with what the round's other turns append, when they have run: a few
    /// large writes cost half of what many small ones do.
    /// </summary>
    private void WriteLog(Outbox outbox)
    {
        if (outbox.HasGated)
            Committer.HoldForWrite(outbox);
        else
            _parts.Outboxes.Return(outbox);
        if (EventLoop.Current is { } loop)
            loop.WriteLogInRound(_logWrite);
        else
            Committer.WriteTurns();
    }

    private void PerformGated(Outbox outbox)
    {
        switch (Committer.Decide(outbox))
        {
            case GateDecision.Nothing:
                _parts.Outboxes.Return(outbox);
                break;
            case GateDecision.Release:
                SendInOrder(outbox);
                Deliver(outbox);
                break;
            case GateDecision.ReleaseReplies:
                _parts.Clients.Deliver(outbox, outbox.Replies);
                outbox.Replies.Clear();
                Committer.Hold(outbox);
                break;
            default:
                Committer.Hold(outbox);
                break;
        }
    }

    [InlineArray(Prefetcher.BatchMax)]
    private struct UpcomingRequests
    {
        private Request _first;
    }

    /// <summary>Work of a round beside its turns; what it throws ends the node.</summary>
    private sealed class HostWork(Action work, IFatalErrorHandler fate) : IRoundWork
    {
        public void RunInRound()
        {
            try
            {
                work();
            }
            catch (Exception error)
            {
                fate.Fail(error);
            }
        }
    }

    /// <summary>What an owner that had many turns left to be run.</summary>
    private sealed class Rest(ShardHost host) : IRoundWork
    {
        public void RunInRound() => host.Drain();
    }
}
