using System.Diagnostics;
using Torc.Cli.Bench.Wire;
using Torc.Cli.Bench.Workloads;

namespace Torc.Cli.Bench.Driving;

/// <summary>
/// One thread of the load generator. It sends pipelines on its idle connections, matches replies to requests, and
/// records statistics. It exits when the run is over and all replies have arrived, or when all its connections are
/// lost.
/// </summary>
internal sealed class Worker
{
    private const string LostConnection = "CONNECTION";
    private const string TooFewReplicas = "WAIT";
    private const long DrainMsMax = 10_000;

    private readonly BenchOptions _options;
    private readonly Phase _phase;
    private readonly Schedule _schedule;
    private readonly WorkloadSource _source;
    private readonly ValueSource _values;
    private readonly Connection[] _connections;
    private bool _isOver;
    private long _overAt;
    private int _busyConnections;
    private int _lostConnections;

    internal Worker(
        BenchOptions options, Phase phase, Schedule schedule, WorkloadSource source, ValueSource values, Connection[] connections)
    {
        _options = options;
        _phase = phase;
        _schedule = schedule;
        _source = source;
        _values = values;
        _connections = connections;
    }

    internal Tally Tally { get; } = new();

    internal void Run()
    {
        using var waiter = SocketWaiter.Create();
        foreach (Connection connection in _connections)
        {
            waiter.Watch(connection.Socket, connection.Index);
            connection.Protocol.WritePreface(connection.Output);
            Flush(waiter, connection);
        }
        Span<int> ready = stackalloc int[256];
        while (true)
        {
            FillIdle(waiter);
            if (_lostConnections == _connections.Length || (_isOver && _busyConnections == 0))
                return;
            int count = waiter.Wait(ready, WaitNanoseconds());
            foreach (int index in ready[..count])
            {
                if (index != SocketWaiter.TimerIndex)
                    ReadReplies(waiter, _connections[index]);
            }
            if (_isOver && Stopwatch.GetElapsedTime(_overAt).TotalMilliseconds > DrainMsMax)
                DropUnresponsive(waiter);
        }
    }

    /// <summary>
    /// Returns how long to wait for socket events: until the next operation is due if a connection is free, but never
    /// so long that the end of the run goes unnoticed.
    /// </summary>
    private long WaitNanoseconds()
    {
        const long MaxWaitNs = 100_000_000;
        if (_isOver || !_schedule.HasRate || _busyConnections + _lostConnections == _connections.Length)
            return MaxWaitNs;
        long ticks = _schedule.NextDueAt - Stopwatch.GetTimestamp();
        return Math.Clamp((long)(ticks * (1e9 / Stopwatch.Frequency)), 0, MaxWaitNs);
    }

    private void FillIdle(SocketWaiter waiter)
    {
        if (_busyConnections + _lostConnections == _connections.Length)
            return;
        foreach (Connection connection in _connections)
        {
            if (connection.IsIdle)
                Fill(waiter, connection);
        }
    }

    private void Fill(SocketWaiter waiter, Connection connection)
    {
        long now = Stopwatch.GetTimestamp();
        SendDeferredWrites(connection);
        int freeSlots = Math.Max(0, _options.Pipeline - connection.Pending.Count);
        int wanted = _isOver ? 0 : _schedule.Due(now, freeSlots);
        int granted = wanted == 0 ? 0 : _phase.ReserveOperations(now, wanted);
        if (granted < wanted && !_isOver)
        {
            _isOver = true;
            _overAt = now;
        }
        bool isMeasured = _phase.IsMeasured(now);
        for (int i = 0; i < granted; i++)
        {
            long beganAt = _schedule.Take(now);
            if (isMeasured)
                Tally.FirstBeganAt = Math.Min(Tally.FirstBeganAt, beganAt);
            Send(connection, _source.Next(), isMeasured, beganAt);
        }
        if (connection.Pending.Count == 0)
            return;
        if (_options.WaitReplicas > 0 && !_options.WaitAfterEachOperation)
            SendWait(connection);
        _busyConnections++;
        Flush(waiter, connection);
    }

    private void SendWait(Connection connection)
    {
        connection.Protocol.WaitForReplicas(_options.WaitReplicas, connection.Output);
        connection.Pending.Enqueue(new Pending(PendingKind.Wait, Operation.Update, IsMeasured: false, BeganAt: 0, Key: 0));
    }

    private void SendDeferredWrites(Connection connection)
    {
        foreach (Pending deferred in connection.DeferredWrites)
        {
            connection.Protocol.Set(deferred.Key, _values.Next(), connection.Output);
            connection.Pending.Enqueue(deferred with { Kind = PendingKind.WriteAfterRead });
        }
        connection.DeferredWrites.Clear();
    }

    private void Send(Connection connection, WorkloadStep step, bool isMeasured, long beganAt)
    {
        PendingKind kind = PendingKind.Single;
        switch (step.Operation)
        {
            case Operation.Update or Operation.Insert:
                connection.Protocol.Set(step.Key, _values.Next(), connection.Output);
                break;
            case Operation.Scan:
                connection.Protocol.Scan(step.Key, step.Count, connection.Output);
                break;
            case Operation.ReadModifyWrite:
                kind = PendingKind.ReadBeforeWrite;
                goto default;
            default:
                connection.Protocol.Get(step.Key, connection.Output);
                break;
        }
        connection.Pending.Enqueue(new Pending(kind, step.Operation, isMeasured, beganAt, step.Key));
        if (_options.WaitAfterEachOperation && _options.WaitReplicas > 0)
            SendWait(connection);
    }

    private void ReadReplies(SocketWaiter waiter, Connection connection)
    {
        if (connection.IsLost)
            return;
        if (!connection.Receive())
        {
            DropConnection(waiter, connection);
            return;
        }
        long now = Stopwatch.GetTimestamp();
        int read = 0;
        while (true)
        {
            WireReply reply = connection.Read(ref read, out long number, out string error);
            if (reply == WireReply.NeedMore)
                break;
            if (reply == WireReply.ProtocolError || connection.Pending.Count == 0)
            {
                DropConnection(waiter, connection);
                return;
            }
            HandleReply(connection, connection.Pending.Dequeue(), reply, number, error, now);
            if (connection.Pending.Count == 0)
                _busyConnections--;
        }
        connection.Consume(read);
        if (connection.IsIdle)
            Fill(waiter, connection);
        if (connection.HasUnsent || connection.WantsWritable)
            Flush(waiter, connection);
    }

    private void HandleReply(Connection connection, Pending pending, WireReply reply, long number, string error, long now)
    {
        if (pending.Kind == PendingKind.Wait)
        {
            bool enough = reply == WireReply.Done && number >= _options.WaitReplicas;
            string errorCode = enough ? "" : reply == WireReply.Failed ? error : TooFewReplicas;
            foreach (Pending waiting in connection.AwaitingReplicas)
                Count(waiting, errorCode, now);
            connection.AwaitingReplicas.Clear();
            return;
        }
        if (reply == WireReply.KeyMissing && pending.IsMeasured)
            Tally.Misses++;
        if (reply == WireReply.Failed)
            Count(pending, error, now);
        else if (pending.Kind == PendingKind.ReadBeforeWrite)
            connection.DeferredWrites.Add(pending);
        else if (_options.WaitReplicas > 0)
            connection.AwaitingReplicas.Add(pending);
        else
            Count(pending, "", now);
    }

    private void Count(Pending pending, string error, long now)
    {
        if (!pending.IsMeasured)
        {
            Tally.CountWarmUp();
            return;
        }
        Tally.LastAnsweredAt = Math.Max(Tally.LastAnsweredAt, now);
        if (error.Length > 0)
            Tally.CountError(error);
        else
            Tally.CountDone(pending.Operation, (long)((now - pending.BeganAt) * (1e9 / Stopwatch.Frequency)));
    }

    private void Flush(SocketWaiter waiter, Connection connection)
    {
        if (connection.IsLost)
            return;
        if (!connection.Send())
        {
            DropConnection(waiter, connection);
            return;
        }
        if (connection.WantsWritable == connection.HasUnsent)
            return;
        connection.WantsWritable = connection.HasUnsent;
        waiter.WatchWritable(connection.Socket, connection.Index, connection.WantsWritable);
    }

    /// <summary>
    /// Abandons a connection and counts its outstanding operations as failed. The other connections continue.
    /// </summary>
    private void DropConnection(SocketWaiter waiter, Connection connection)
    {
        if (connection.Pending.Count > 0)
            _busyConnections--;
        long now = Stopwatch.GetTimestamp();
        foreach (Pending pending in connection.Pending.Concat(connection.AwaitingReplicas).Concat(connection.DeferredWrites))
        {
            if (pending.Kind != PendingKind.Wait)
                Count(pending, LostConnection, now);
        }
        connection.Pending.Clear();
        connection.AwaitingReplicas.Clear();
        connection.DeferredWrites.Clear();
        connection.IsLost = true;
        _lostConnections++;
        waiter.Unwatch(connection.Socket);
    }

    private void DropUnresponsive(SocketWaiter waiter)
    {
        foreach (Connection connection in _connections)
        {
            if (connection.Pending.Count > 0)
                DropConnection(waiter, connection);
        }
    }
}
