using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Torc.Platform.Sockets;

namespace Torc.DelayProxy;

/// <summary>Forwards loopback connections on one thread, and holds everything that it reads for a fixed time.</summary>
/// <remarks>
/// A flow is in the schedule exactly while it holds data. The wait uses a timerfd, because .NET's timers and epoll's
/// own timeout have a resolution of a millisecond, which is the whole round trip that the benchmark needs.
/// </remarks>
internal sealed unsafe class Proxy
{
    private const int EventsMax = 256;
    private const int ReadBytesMax = 64 << 10;
    private const int Interrupted = 4; // EINTR
    private const long Never = long.MaxValue;

    /// <summary>A full destination is rare in a benchmark, so it is polled instead of watched.</summary>
    private const long RetryMicros = 500;

    /// <summary>
    /// How often a flow is retried during a simulated network partition. Its data is held back, as TCP does while
    /// packets are dropped, so neither end sees an error.
    /// </summary>
    private const long CutRetryMicros = 100_000;

    private readonly int _epoll = Checked(Epoll.Create(Epoll.CloseOnExecute));
    private readonly int _timer = Checked(Epoll.CreateTimer(Epoll.ClockMonotonic, Epoll.CloseOnExecute));
    private readonly Dictionary<int, (Socket Listener, int TargetPort, string? Site)> _routes = [];
    private readonly Dictionary<int, Flow> _flowsBySource = [];
    private readonly Dictionary<Flow, Flow> _opposites = [];
    private readonly PriorityQueue<Flow, long> _schedule = new();
    private readonly byte[] _buffer = new byte[ReadBytesMax];
    private readonly long _started = Stopwatch.GetTimestamp();
    private long _timerDueMicros = Never;
    private volatile uint _delayMicros;
    private long _reads;
    private long _heldMicros;

    /// <summary>The one-way delay. Any thread may change it.</summary>
    public uint DelayMicros
    {
        get => _delayMicros;
        set => _delayMicros = value;
    }

    /// <summary>The reads forwarded so far, and the total time for which they were held.</summary>
    public (long Reads, long HeldMicros) Totals => (Volatile.Read(ref _reads), Volatile.Read(ref _heldMicros));

    public Sites Sites { get; } = new();

    private long NowMicros => (long)Stopwatch.GetElapsedTime(_started).TotalMicroseconds;

    public void AddRoute(int listenPort, int targetPort, string? site)
    {
        Socket listener = NewSocket();
        listener.Bind(new IPEndPoint(IPAddress.Loopback, listenPort));
        listener.Listen();
        _routes.Add((int)listener.Handle, (listener, targetPort, site));
        Control(Epoll.Add, (int)listener.Handle);
    }

    /// <summary>Runs the event loop. Never returns.</summary>
    public void Run()
    {
        Control(Epoll.Add, _timer);
        byte* events = stackalloc byte[EventsMax * Epoll.EventBytes];
        while (true)
        {
            int ready = Epoll.Wait(_epoll, events, EventsMax, timeoutMs: -1);
            if (ready < 0 && Marshal.GetLastPInvokeError() == Interrupted)
                continue;
            long now = NowMicros;
            for (int i = 0; i < Checked(ready); i++)
            {
                int descriptor = (int)Epoll.DataOf(events + (i * Epoll.EventBytes));
                if (_flowsBySource.TryGetValue(descriptor, out Flow? flow))
                    Read(flow, now);
                else if (_routes.TryGetValue(descriptor, out (Socket Listener, int TargetPort, string? Site) route))
                    Accept(route.Listener, route.TargetPort, new Link(route.Site));
            }
            while (_schedule.TryPeek(out _, out long due) && due <= NowMicros)
                Forward(_schedule.Dequeue());
            SetTimer();
        }
    }

    private void Accept(Socket listener, int targetPort, Link link)
    {
        Socket client = listener.Accept();
        Socket server = NewSocket();
        try
        {
            server.Connect(IPAddress.Loopback, targetPort);
        }
        catch (SocketException)
        {
            // The target has not started yet, or has stopped. The client sees its connection close.
            client.Dispose();
            server.Dispose();
            return;
        }
        var requests = new Flow(client, server, link, Sites);
        var replies = new Flow(server, client, link, Sites);
        Open(requests, replies);
        Open(replies, requests);
    }

    private void Open(Flow flow, Flow opposite)
    {
        flow.Source.NoDelay = true;
        flow.Source.Blocking = false;
        _flowsBySource.Add((int)flow.Source.Handle, flow);
        _opposites.Add(flow, opposite);
        UpdateInterest(flow);
    }

    private void Close(Flow flow)
    {
        _flowsBySource.Remove((int)flow.Source.Handle);
        _opposites.Remove(flow);
        flow.Source.Dispose();
    }

    private void Read(Flow flow, long now)
    {
        bool wasEmpty = flow.IsEmpty;
        flow.Read(_buffer, now, _delayMicros);
        if (wasEmpty && !flow.IsEmpty)
            _schedule.Enqueue(flow, flow.FirstDueMicros);
        UpdateInterest(flow);
    }

    private void Forward(Flow flow)
    {
        long now = NowMicros;
        if (flow.IsCut || !flow.TryForwardFirst(out long readMicros))
        {
            _schedule.Enqueue(flow, now + (flow.IsCut ? CutRetryMicros : RetryMicros));
            return;
        }
        _reads++;
        _heldMicros += now - readMicros;
        UpdateInterest(flow);
        if (!flow.IsEmpty)
        {
            _schedule.Enqueue(flow, flow.FirstDueMicros);
        }
        else if (flow.HasEnded && _opposites[flow] is { HasEnded: true } opposite)
        {
            Close(flow);
            Close(opposite);
        }
    }

    private void UpdateInterest(Flow flow)
    {
        if (flow.IsWatched == flow.WantsInput)
            return;
        flow.IsWatched = flow.WantsInput;
        Control(flow.IsWatched ? Epoll.Add : Epoll.Remove, (int)flow.Source.Handle);
    }

    /// <summary>Setting the timer also clears its last expiration, so it never has to be read.</summary>
    private void SetTimer()
    {
        long due = _schedule.TryPeek(out _, out long first) ? first : Never;
        if (due == _timerDueMicros)
            return;
        _timerDueMicros = due;
        long waitMicros = due == Never ? 0 : Math.Max(1, due - NowMicros); // Zero stops the timer.
        long* intervalAndValue = stackalloc long[] { 0, 0, waitMicros / 1_000_000, waitMicros % 1_000_000 * 1_000 };
        Checked(Epoll.SetTimer(_timer, flags: 0, intervalAndValue, before: null));
    }

    private void Control(int operation, int descriptor)
    {
        byte* interest = stackalloc byte[Epoll.EventBytes];
        Epoll.WriteEvent(interest, Epoll.Readable, (ulong)descriptor);
        Checked(Epoll.Control(_epoll, operation, descriptor, interest));
    }

    private static Socket NewSocket() => new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    private static int Checked(int result) =>
        result >= 0 ? result : throw new IOException(Marshal.GetLastPInvokeErrorMessage());
}
