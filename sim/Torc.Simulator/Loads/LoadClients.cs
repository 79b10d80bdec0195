using System.Globalization;
using System.Text;
using Torc.Base;
using Torc.Core.Maps;
using Torc.Protocols.Resp;
using Torc.Simulator.Clients;

namespace Torc.Simulator.Loads;

/// <summary>The statistics of the requests that ended during an interval.</summary>
internal sealed class LoadTally
{
    /// <summary>The latencies of the successful requests.</summary>
    public LogLinearHistogram LatencyMicros { get; } = new();

    /// <summary>Errors, lost connections, and requests that found no connection.</summary>
    public long Failed { get; set; }

    /// <summary>The first error reply, or null if there was none.</summary>
    public string? FirstError { get; set; }

    /// <summary>The p99 latency of all requests. A failed request counts as infinitely slow.</summary>
    public long P99Micros =>
        0.99 * (LatencyMicros.Count + Failed) / LatencyMicros.Count is <= 1 and double share
        ? LatencyMicros.Percentile(share)
        : long.MaxValue;
}

/// <summary>
/// A load generator for a <see cref="LoadedCluster"/>. It either keeps a fixed number of requests in flight (closed
/// loop), or sends at a given rate regardless of replies (open loop). Every GET is checked against the
/// <see cref="WriteLedger"/>.
/// </summary>
internal sealed class LoadClients
{
    private const long TimeoutMicros = 600_000_000;
    private const long RetryMicros = 1_000;
    private const int WrongReadsKeptMax = 10;
    private readonly LoadedCluster _cluster;
    private readonly LoadShape _shape;
    private readonly SeededRandom _random;
    private readonly LoadBalancer _balancer;
    private readonly ZipfianRanks? _ranks;
    private readonly WriteLedger _ledger = new();
    private readonly List<string> _wrongReads = [];
    private LoadTally _tally = new();
    private ushort[] _deadNodes = [];
    private int _inFlight;
    private bool _isStopped;

    /// <summary>Creates the clients, and runs the simulation until all connections are open.</summary>
    public LoadClients(LoadedCluster cluster, LoadShape shape)
    {
        _cluster = cluster;
        _shape = shape;
        _random = cluster.Random.Fork("load");
        _balancer = new LoadBalancer(cluster, shape.ConnectionsPerNode, shape.Setup);
        _ranks = shape.Exponent > 0 ? new ZipfianRanks(shape.Keys, shape.Exponent) : null;
        Check.That(cluster.RunUntil(() => _balancer.IsConnected, TimeoutMicros));
    }

    public int InFlight => _inFlight;

    /// <summary>Gives the slots of dead nodes to their next replicas, as a new CLUSTER SLOTS reply does.</summary>
    public void RefreshSlots() => _deadNodes =
        [.. _cluster.Map.Nodes.Where(node => _cluster.Machines.Of(node).Host is null).Select(static node => node.Id)];

    /// <summary>
    /// Runs the simulation for a given time, while sending requests with Poisson arrivals. Several requests may arrive
    /// in the same microsecond.
    /// </summary>
    public void OfferFor(double perSecond, long micros)
    {
        long endMicros = NowMicros + micros;
        double meanGap = 1e6 / perSecond;
        for (double at = NowMicros + _random.Exponential(meanGap); at < endMicros; at += _random.Exponential(meanGap))
        {
            _cluster.Queue.RunUntil((long)at);
            Send(static _ => { });
        }
        _cluster.Queue.RunUntil(endMicros);
    }

    /// <summary>Starts a closed-loop load with the given number of requests in flight.</summary>
    public void KeepInFlight(int requests)
    {
        for (int request = 0; request < requests; request++)
            SendRepeatedly();
    }

    /// <summary>Starts an open-loop load with Poisson arrivals.</summary>
    /// <param name="perSecond">Returns the request rate at a given simulation time. The rate must be positive.</param>
    public void Offer(Func<long, double> perSecond) => After((long)_random.Exponential(1e6 / perSecond(NowMicros)), () =>
    {
        if (_isStopped)
            return;
        Send(static _ => { });
        Offer(perSecond);
    });

    /// <summary>Returns the statistics since the previous call, and resets them.</summary>
    public LoadTally TakeTally()
    {
        LoadTally taken = _tally;
        _tally = new LoadTally();
        return taken;
    }

    /// <summary>Sends no more requests.</summary>
    public void Stop() => _isStopped = true;

    /// <summary>
    /// Stops the load and reads every key that was written. Returns the first few reads, from the load or from this
    /// final pass, that missed an acknowledged write.
    /// </summary>
    public IReadOnlyList<string> StopAndCheck(int readsAtOnce = 50)
    {
        Stop();
        Check.That(_cluster.RunUntil(() => _inFlight == 0 && _cluster.IsInSync && _balancer.IsConnected, TimeoutMicros));
        foreach (string[] keys in _ledger.Keys.Chunk(readsAtOnce))
        {
            foreach (string key in keys)
                Read(key, isAnswered => Check.That(isAnswered));
            Check.That(_cluster.RunUntil(() => _inFlight == 0, TimeoutMicros));
        }
        return _wrongReads;
    }

    private long NowMicros => _cluster.Queue.NowMicros;

    private void After(long micros, Action action) => _cluster.Queue.After(micros, ClientContext.Label(0), action);

    private void SendRepeatedly()
    {
        if (_isStopped)
            return;
        Send(isAnswered =>
        {
            if (isAnswered)
                SendRepeatedly();
            else
                After(RetryMicros, SendRepeatedly);
        });
    }

    private void Send(Action<bool> ended)
    {
        long rank = _random.Chance(_shape.HotShare) ? 0 : _ranks?.Next(_random) ?? _random.Below(_shape.Keys);
        double kind = _random.NextDouble();
        if (kind < _shape.IncrementShare)
            Increment($"count:{rank}", ended);
        else if (kind < _shape.IncrementShare + _shape.WriteShare)
            Write($"key:{rank}", ended);
        else
            Read($"key:{rank}", ended);
    }

    private void Increment(string key, Action<bool> ended)
    {
        _ledger.BeginIncrement(key);
        Call(["INCR", key], _ => _ledger.OnIncremented(key), ended);
    }

    private void Write(string key, Action<bool> ended)
    {
        int write = _ledger.BeginWrite();
        long begunMicros = NowMicros;
        Call(["SET", key, write.ToString(CultureInfo.InvariantCulture)], _ => _ledger.OnWritten(key, write, begunMicros, NowMicros), ended);
    }

    private void Read(string key, Action<bool> ended)
    {
        Predicate<string?> isValid = _ledger.BeginRead(key);
        Call(["GET", key], reply =>
        {
            if (!isValid(reply.IsNull ? null : reply.Text) && _wrongReads.Count < WrongReadsKeptMax)
                _wrongReads.Add($"at {NowMicros} us: GET {key} showed {reply}");
        }, ended);
    }

    private void Call(string[] command, Action<RespValue> answered, Action<bool> ended)
    {
        long begunMicros = NowMicros;
        _inFlight++;
        if (_balancer.Choose(_shape.GoesToOwner ? OwnerOf(command[1]) : null) is { } connection)
            connection.Send(command, End);
        else
            End(null);

        void End(RespValue? reply)
        {
            _inFlight--;
            if (reply is { IsError: false })
            {
                _tally.LatencyMicros.Add(NowMicros - begunMicros);
                answered(reply);
            }
            else
            {
                _tally.Failed++;
                _tally.FirstError ??= reply?.Text;
            }
            ended(reply is { IsError: false });
        }
    }

    private int OwnerOf(string key)
    {
        ClusterMap map = _cluster.Map;
        ReadOnlySpan<ushort> replicas = map.ReplicasOf(map.PartitionOf(Slots.Of(Encoding.UTF8.GetBytes(key))));
        ushort first = replicas[Math.Max(replicas.IndexOfAnyExcept(_deadNodes), 0)];
        return _cluster.Machines.Of(map.NodeOf(first)!).Id;
    }
}
