using Torc.Core.Maps;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.HotKeys.Coalescing;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Protocols.Resp;
using Torc.Storage;

namespace Torc.Node.Replication.HotKeys.Detection;

/// <summary>
/// An input (a request or peer message) that is being timed. The weight is the number of inputs that it represents, or
/// 0 if it concerns no key.
/// </summary>
internal readonly record struct Sample(ulong Id, int Slot, bool IsWrite, int Weight, long BeganNanos = 0);

/// <summary>
/// Turns samples of a shard's inputs (<see cref="Sampler"/>) into load statistics for each key
/// (<see cref="KeySketch"/>). Requests and bytes are counted only on the client's node, or on the node that runs a
/// transaction, so the statistics of all nodes can be added up. CPU time is counted wherever it is spent.
/// </summary>
internal sealed class HotKeySampler(ShardForHotKeys shard)
{
    /// <summary>The time constant of the decay: a statistic falls to about a third in this time.</summary>
    private const double DecaySeconds = 2;

    /// <summary>
    /// The samples that a key needs in one window to count as hot, because fewer may be a coincidence.
    /// </summary>
    private const int HotSamplesMin = 3;

    /// <summary>The RESP framing overhead of a command, and of a short argument.</summary>
    private const int CommandFrameBytes = 4, ArgumentFrameBytes = 6;

    private const double MicrosPerSecond = 1e6, NanosPerMicro = 1e3;

    // The random seed combines the ID of this process run (its incarnation) and the shard.
    private Sampler _sampler = new(StableHash.Combine(shard.Identity.Incarnation, (ulong)shard.Index));
    private long _windowStartMicros;
    private double _seconds;

    public KeySketch Sketch { get; } = new(); // a fixed-size table of the keys with the highest load

    /// <summary>
    /// The approximate period over which <see cref="Sketch"/> has summed its statistics. Thread-safe.
    /// </summary>
    public double Seconds => Math.Max(_seconds, 1);

    /// <summary>The sampling ratio: one in this many inputs is sampled. Thread-safe.</summary>
    public int Ratio => _sampler.Ratio;

    // The measurement begun by HOTKEYS START, while it is running.
    private HotKeyTracking? Tracking => shard.Tracking is { End: null } tracking ? tracking : null;

    private int RatioMax => Tracking?.Request.SampleRatio ?? int.MaxValue;

    /// <summary>
    /// Counts an input, and returns true if it is to be sampled. The caller must then call a <c>Begin</c> method before
    /// handling it, and <see cref="End"/> afterward.
    /// </summary>
    public bool IsDue() => _sampler.IsDue();

    /// <param name="request">A request that has just reached the shard.</param>
    /// <param name="heat">Whether the request's key is hot for reads, writes or both.</param>
    public Sample Begin(Request request, out Heat heat)
    {
        var sample = new Sample(request.DbKeyHash, request.Slot, IsWrite(request), _sampler.Take(RatioMax));
        heat = Heat.None;
        if (request.Session is null || !HasKey(request))
            return default;
        int index = AddKeyToSketches(sample, request.Keyspace, request.Key);
        Add(sample, new KeyLoad(IsCall(request) ? 1 : 0, BytesOf(request.Arguments), 0));
        request.SampleWeight = (ushort)sample.Weight;
        // Only requests that could be coalesced with others count toward making the key hot.
        bool isBatched = CoalescedWrites.MayMerge(request) || CommandSeries.MayRun(shard, request);
        Heat kind = SharedReads.MayShare(request) ? Heat.Reads : isBatched ? Heat.Writes : Heat.None;
        heat = Sketch.CountRecent(index, kind, sample.Weight);
        return Timed(sample);
    }

    /// <summary>Starts a sample of a peer's request or reply that concerns a key.</summary>
    public Sample Begin(in PeerMessage message)
    {
        if (PeerReplies.TryOperationOf(message, out ulong operation))
            return Begin((shard.Operations.Find(operation) as KeyOperation)?.Request);
        int weight = _sampler.Take(RatioMax);
        if (ReplicaRequests.TryKeyOf(message, out RecordKey key, out RecordUse use))
            return Begin(key.Keyspace, key.Key, use == RecordUse.Write, weight);
        if (message.Kind is not (PeerMessageKind.Forward or PeerMessageKind.IdentifiedForward))
            return default;
        ReadOnlySpan<byte> body = message.Kind == PeerMessageKind.Forward
            ? message.Body
            : IdentifiedForwardMessage.ForwardBodyOf(message.Body);
        bool hasKey = ForwardMessage.TryReadKey(body, out byte keyspace, out ReadOnlySpan<byte> name)
            && ForwardMessage.KindOf(body)
            is CommandKind.Read or CommandKind.Write or CommandKind.ReadModifyWrite or CommandKind.Lock;
        return hasKey ? Begin(keyspace, name, ForwardMessage.KindOf(body) != CommandKind.Read, weight) : default;
    }

    /// <summary>
    /// Starts a sample of the time spent on a hot key's queued requests, which are sent and answered in batches.
    /// </summary>
    public Sample Begin(byte keyspace, ReadOnlySpan<byte> key, bool isWrite) =>
        Begin(keyspace, key, isWrite, _sampler.Take(RatioMax));

    /// <summary>
    /// Samples a client's command that has already run inside a transaction, without its CPU time. Call it only after
    /// <c>IsDue</c> has returned true.
    /// </summary>
    public void Count(byte keyspace, Request request, int replyBytes)
    {
        ulong dbKeyHash = Request.DbKeyHashOf(keyspace, request.KeyHash);
        var sample = new Sample(dbKeyHash, request.Slot, IsWrite(request), _sampler.Take(RatioMax));
        AddKeyToSketches(sample, keyspace, request.Key);
        Add(sample, new KeyLoad(1, BytesOf(request.Arguments) + replyBytes, 0));
    }

    public void End(in Sample sample)
    {
        if (sample.Weight > 0)
            Add(sample, new KeyLoad(0, 0, (shard.Host.ClockNanos - sample.BeganNanos) / NanosPerMicro));
    }

    /// <summary>Adds the reply size of a sampled request.</summary>
    public void OnReply(Request request, int bytes)
    {
        Add(new Sample(request.DbKeyHash, request.Slot, IsWrite(request), request.SampleWeight), new KeyLoad(0, bytes, 0));
        request.SampleWeight = 0;
    }

    public void OnTick()
    {
        int ratio = Ratio;
        Tracking?.EndIfDue(shard.Now, shard.Host);
        _sampler.OnTick(RatioMax);
        HotKeyOptions options = shard.Options.HotKeys;
        long now = shard.Now.MonotonicMicros;
        _windowStartMicros = _windowStartMicros == 0 ? now : _windowStartMicros;
        if (now - _windowStartMicros < options.WindowMs * Instant.MicrosPerMs)
            return;
        double seconds = (now - _windowStartMicros) / MicrosPerSecond, kept = DecaySeconds / (DecaySeconds + seconds);
        Sketch.Decay(
            kept,
            hotThreshold: Math.Max(options.RequestsPerSecondMin * seconds, ratio == 1 ? 1 : HotSamplesMin * ratio));
        (_seconds, _windowStartMicros) = ((_seconds + seconds) * kept, now);
    }

    private static int BytesOf(CommandBuffer arguments) =>
        CommandFrameBytes + arguments.ArgumentBytes + (arguments.Count * ArgumentFrameBytes);

    private static bool HasKey(Request request) => !request.IsPartitionRequest && request.KeyIndex > 0;

    private static bool IsWrite(Request request) => request.Spec.IsWrite || request.Kind == CommandKind.Lock;

    /// <summary>
    /// Whether a request adds to its key's request count. A transaction sends several internal requests per key, of
    /// which only the first counts. Requests for the chunks of a large value never count.
    /// </summary>
    private static bool IsCall(Request request) =>
        request.Kind == CommandKind.Lock ? !HoldCommands.IsForHeldKey(request.Spec) : KeyLane.IsOrdered(request);

    private Sample Begin(Request? request)
    {
        int weight = _sampler.Take(RatioMax);
        return request is not null && HasKey(request) ? Begin(request.Keyspace, request.Key, IsWrite(request), weight) : default;
    }

    private Sample Begin(byte keyspace, ReadOnlySpan<byte> key, bool isWrite, int weight)
    {
        if (keyspace >= KeyspaceSettings.UserKeyspacesMax)
            return default;
        var sample = new Sample(Request.DbKeyHashOf(keyspace, StableHash.Hash64(key)), Slots.Of(key), isWrite, weight);
        AddKeyToSketches(sample, keyspace, key);
        return Timed(sample);
    }

    private Sample Timed(in Sample sample) => sample with { BeganNanos = shard.Host.ClockNanos };

    private int AddKeyToSketches(in Sample sample, byte keyspace, ReadOnlySpan<byte> key)
    {
        Tracking?.SketchOf(shard.Index, sample.Slot).FindOrAdd(sample.Id, keyspace, key, sample.Weight);
        return Sketch.FindOrAdd(sample.Id, keyspace, key, sample.Weight);
    }

    private void Add(in Sample sample, KeyLoad load)
    {
        Sketch.Add(Sketch.Find(sample.Id), sample.IsWrite, load * sample.Weight);
        if (Tracking?.SketchOf(shard.Index, sample.Slot) is { } tracked)
            tracked.Add(tracked.Find(sample.Id), sample.IsWrite, load * sample.Weight);
    }
}
