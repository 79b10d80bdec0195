using Torc.Base;
using Torc.Simulator.Time;

namespace Torc.Simulator.Network;

/// <summary>
/// A simulated network of hosts and directed links, with TCP-like connections. Each direction of a connection is a FIFO
/// of byte chunks, which are randomly delayed and split. A link can be cut in one or both directions. Its chunks then
/// wait, as TCP would retransmit them, until the link heals or an end times out. A connection can also break at any
/// time; each end notices separately, and the tail of the in-flight data is lost. The network has its own random number
/// generator, which it uses in event order, so it is deterministic.
/// </summary>
public sealed class SimulatedNetwork
{
    private readonly EventQueue _queue;
    private readonly SeededRandom _random;
    private bool _isCalm; // Disables latency spikes once all faults are healed.
    private readonly SortedDictionary<int, Func<ConnectionEnd, IConnectionHandler?>> _listeners = [];
    private readonly SortedDictionary<(int From, int To), long> _cuts = [];
    private readonly SortedDictionary<(int From, int To), long> _extraDelays = [];
    private readonly SortedDictionary<long, ConnectionEnd> _open = [];
    private readonly SortedDictionary<(int From, int To), long> _bytesSent = [];
    private long _lastId;
    private long _lastCut;

    public SimulatedNetwork(EventQueue queue, SeededRandom random, NetworkOptions options)
    {
        _queue = queue;
        _random = random;
        Options = options;
    }

    public NetworkOptions Options { get; }

    /// <summary>Bytes that one host sent to another so far.</summary>
    public IReadOnlyDictionary<(int From, int To), long> BytesSent => _bytesSent;

    /// <summary>All open connection ends, from which faults pick connections to break.</summary>
    public IReadOnlyCollection<ConnectionEnd> OpenEnds => _open.Values;

    /// <summary>
    /// Accepts connections on a host. <paramref name="accept"/> returns the handler for a new connection, or null to
    /// refuse it.
    /// </summary>
    public void Listen(int host, Func<ConnectionEnd, IConnectionHandler?> accept) => _listeners[host] = accept;

    public void StopListening(int host) => _listeners.Remove(host);

    public bool IsCut(int from, int to) => _cuts.ContainsKey((from, to));

    /// <summary>Blocks all traffic in one direction.</summary>
    public void Cut(int from, int to)
    {
        if (_cuts.TryAdd((from, to), ++_lastCut))
        {
            long cut = _lastCut;
            foreach (ConnectionEnd end in _open.Values)
            {
                if (Crosses(end, from, to))
                    _queue.After(GiveUpMicros(), Label(NetworkEventKind.GiveUp, end), () => GiveUp(end, from, to, cut));
            }
        }
    }

    public void Heal(int from, int to)
    {
        if (!_cuts.Remove((from, to)))
            return;
        foreach (ConnectionEnd end in _open.Values.ToArray())
        {
            // Held chunks are stored at the sending end, which may already be closed, so check both ends.
            foreach (ConnectionEnd sender in (ConnectionEnd[])[end, end.Other])
            {
                if (sender.Host == from && sender.RemoteHost == to)
                    ReleaseHeld(sender);
            }
        }
    }

    public void HealAll()
    {
        _isCalm = true;
        foreach ((int from, int to) in _cuts.Keys.ToArray())
            Heal(from, to);
        _extraDelays.Clear();
    }

    /// <summary>Adds a delay to one direction of a link, or removes it if the delay is 0.</summary>
    public void SetExtraDelay(int from, int to, long delayMicros)
    {
        if (delayMicros == 0)
            _extraDelays.Remove((from, to));
        else
            _extraDelays[(from, to)] = delayMicros;
    }

    /// <summary>
    /// Starts to connect. <paramref name="opened"/> receives the local end, or null if the attempt is refused or times
    /// out.
    /// </summary>
    public void Connect(int from, int to, IConnectionHandler handler, Action<ConnectionEnd?> opened)
    {
        _queue.After(DelayMicros(from, to), Label(NetworkEventKind.Connect, from, to), () =>
        {
            bool reachable = !IsCut(from, to) && !IsCut(to, from);
            if (!reachable)
            {
                _queue.After(Options.ConnectTimeoutMs * Instant.MicrosPerMs, Label(NetworkEventKind.ConnectFailed, from, to), () => opened(null));
                return;
            }
            var near = new ConnectionEnd(this, ++_lastId, from, to) { Handler = handler };
            var far = new ConnectionEnd(this, ++_lastId, to, from) { Other = near };
            near.Other = far;
            long back = DelayMicros(to, from);
            far.LastArrivalMicros = _queue.NowMicros + back + 1;
            far.Handler = _listeners.TryGetValue(to, out Func<ConnectionEnd, IConnectionHandler?>? accept) ? accept(far) : null;
            if (far.Handler is null)
            {
                far.IsOpen = false;
                _queue.After(back, Label(NetworkEventKind.ConnectFailed, from, to), () => opened(null));
                return;
            }
            _open.Add(near.Id, near);
            if (far.IsOpen)
                _open.Add(far.Id, far);
            _queue.After(back, Label(NetworkEventKind.Opened, near), () => opened(near));
        });
    }

    /// <summary>
    /// Breaks a connection. Each end notices after a network delay, and data that has not arrived by then is lost.
    /// </summary>
    public void Break(ConnectionEnd end)
    {
        foreach (ConnectionEnd side in (ConnectionEnd[])[end, end.Other])
            _queue.After(DelayMicros(side.Host, side.RemoteHost), Label(NetworkEventKind.Broken, side), () => CloseByNetwork(side));
    }

    internal void Send(ConnectionEnd from, byte[]? chunk)
    {
        if (chunk is { Length: > 1 } && Options.SplitChance > 0 && _random.Chance(Options.SplitChance))
        {
            int split = 1 + _random.Below(chunk.Length - 1);
            SendChunk(from, chunk[..split]);
            SendChunk(from, chunk[split..]);
            return;
        }
        SendChunk(from, chunk);
    }

    internal void Forget(ConnectionEnd end) => _open.Remove(end.Id);

    internal void Abandoned(ConnectionEnd end)
    {
        Forget(end);
        ConnectionEnd other = end.Other;
        _queue.After(GiveUpMicros(), Label(NetworkEventKind.GiveUp, other), () => CloseByNetwork(other));
    }

    private void SendChunk(ConnectionEnd from, byte[]? chunk)
    {
        from.BytesInFlight += chunk?.Length ?? 0;
        _bytesSent[(from.Host, from.RemoteHost)] = _bytesSent.GetValueOrDefault((from.Host, from.RemoteHost)) + (chunk?.Length ?? 0);
        Schedule(from, chunk);
    }

    private void Schedule(ConnectionEnd from, byte[]? chunk)
    {
        long arrival = Math.Max(_queue.NowMicros + DelayMicros(from.Host, from.RemoteHost), from.LastArrivalMicros);
        from.LastArrivalMicros = arrival;
        _queue.At(arrival, Label(NetworkEventKind.Arrive, from), () => Arrive(from, chunk));
    }

    private void Arrive(ConnectionEnd from, byte[]? chunk)
    {
        if (from.HasGap)
            return;
        if (IsCut(from.Host, from.RemoteHost) || from.Held.Count > 0)
            from.Held.Enqueue(chunk);
        else
            Deliver(from, chunk);
    }

    private void Deliver(ConnectionEnd from, byte[]? chunk)
    {
        from.BytesInFlight -= chunk?.Length ?? 0;
        ConnectionEnd to = from.Other;
        if (!to.IsOpen)
        {
            if (from.IsOpen && _listeners.ContainsKey(to.Host) && !IsCut(to.Host, from.Host))
                _queue.After(DelayMicros(to.Host, from.Host), Label(NetworkEventKind.Broken, from), () => CloseByNetwork(from));
            return;
        }
        if (chunk is null)
        {
            CloseByNetwork(to);
            return;
        }
        _queue.Observe(chunk);
        to.Handler!.Received(to, chunk);
    }

    /// <summary>
    /// Delivers the chunks that waited for a cut to heal. New chunks queue behind them, which preserves the order.
    /// </summary>
    private void ReleaseHeld(ConnectionEnd from)
    {
        if (from.Held.Count == 0)
            return;
        _queue.After(DelayMicros(from.Host, from.RemoteHost), Label(NetworkEventKind.Arrive, from), () =>
        {
            while (!IsCut(from.Host, from.RemoteHost) && from.Held.TryDequeue(out byte[]? chunk))
                Deliver(from, chunk);
        });
    }

    private void GiveUp(ConnectionEnd end, int from, int to, long cut)
    {
        if (_cuts.TryGetValue((from, to), out long current) && current == cut)
            CloseByNetwork(end);
    }

    private void CloseByNetwork(ConnectionEnd end)
    {
        if (!end.IsOpen)
            return;
        end.IsOpen = false;
        end.HasGap |= end.Held.Count > 0;
        end.Held.Clear();
        Forget(end);
        end.Handler!.Closed(end);
    }

    private static bool Crosses(ConnectionEnd end, int from, int to) =>
        (end.Host == from && end.RemoteHost == to) || (end.Host == to && end.RemoteHost == from);

    private long DelayMicros(int from, int to)
    {
        long delay = Options.DelayMinMicros + (Options.Sites?.OneWayMicros(from, to) ?? 0);
        if (Options.DelayMeanMicros > 0)
            delay += (long)_random.Exponential(Options.DelayMeanMicros);
        if (!_isCalm && Options.SpikeChance > 0 && _random.Chance(Options.SpikeChance))
            delay += _random.Between(0, Options.SpikeMicrosMax + 1);
        return delay + _extraDelays.GetValueOrDefault((from, to));
    }

    private long GiveUpMicros() =>
        _random.Between(Options.GiveUpMinMs, Math.Max(Options.GiveUpMinMs, Options.GiveUpMaxMs) + 1) * Instant.MicrosPerMs;

    private enum NetworkEventKind : byte
    {
        Connect = 1,
        ConnectFailed,
        Opened,
        Arrive,
        Broken,
        GiveUp,
    }

    private static ulong Label(NetworkEventKind kind, ConnectionEnd end) => ((ulong)kind << 56) | (ulong)end.Id;

    private static ulong Label(NetworkEventKind kind, int from, int to) => ((ulong)kind << 56) | ((ulong)from << 16) | (uint)to;
}
