using Torc.Core.Maps;
using Torc.Node.Clients.Access;
using Torc.Node.Replication.HotKeys;
using Torc.Node.Replication.HotKeys.Detection;
using Torc.Protocols.Resp;

namespace Torc.Commands.HotKeys;

/// <summary>
/// The reply of HOTKEYS GET: an array that holds one map. Its figures are totals over the measured period, extrapolated
/// if requests were sampled.
/// </summary>
/// <param name="Options">The options of HOTKEYS START.</param>
/// <param name="IsActive">Whether tracking is still running.</param>
/// <param name="Start">The start of the measured period.</param>
/// <param name="End">The end of the measured period.</param>
/// <param name="Keys">The hot keys in the selected slots.</param>
/// <param name="Selected">The total load of the selected slots.</param>
/// <param name="All">The total load of all slots.</param>
internal sealed record TrackingReport(
    TrackingRequest Options, bool IsActive, TrackingMark Start, TrackingMark End, IReadOnlyList<HotKey> Keys,
    KeyLoad Selected, KeyLoad All)
{
    private const double MsPerSecond = 1_000;

    /// <summary>Whether the CPU time of the whole process was measured.</summary>
    private bool HasProcessTimes { get; init; }

    public static TrackingReport Of(HotKeyTracking tracking, TrackingMark end, DatabaseMapping databases)
    {
        KeyLoad selected = TotalOf(tracking.Selected);
        return new TrackingReport(
            tracking.Request, tracking.End is null, tracking.Start, end,
            [.. tracking.Selected.SelectMany(sketch => sketch.Keys(databases, 1))],
            selected, selected + TotalOf(tracking.Others))
        {
            HasProcessTimes = tracking.Request.HasCpu,
        };
    }

    /// <summary>
    /// Builds a report of the last few seconds from the always-on sampling, which needs no HOTKEYS START.
    /// </summary>
    public static TrackingReport OfLastSeconds(NodeHotKeys hot, Instant now)
    {
        double seconds = hot.Seconds;
        long ms = (long)(seconds * MsPerSecond);
        var start = new Instant(now.MonotonicMicros - (ms * Instant.MicrosPerMs), now.WallMs - ms);
        HotKey[] keys = [.. hot.All.Select(key => key with { Reads = key.Reads * seconds, Writes = key.Writes * seconds })];
        KeyLoad total = hot.Total * seconds;
        return new TrackingReport(
            new TrackingRequest { SampleRatio = hot.SampleRatio }, IsActive: false,
            new TrackingMark(start, 0, 0), new TrackingMark(now, 0, 0), keys, total, total);
    }

    /// <summary>Writes the reply, omitting keys that the user may not read.</summary>
    public void Write(ByteWriter reply, RespProtocol protocol, Login login)
    {
        (string Name, double Value)[] metrics = [.. Metrics()];
        HotKey[] shown = [.. Keys.Where(key => key.IsShownTo(login))];
        reply.ArrayHeader(1);
        reply.MapHeader(3 + metrics.Length + (Options.HasCpu ? 1 : 0) + (Options.HasBytes ? 1 : 0), protocol);
        Write(reply, "tracking-active", IsActive ? 1 : 0);
        Write(reply, "sample-ratio", Options.SampleRatio);
        WriteSlots(reply);
        foreach ((string name, double value) in metrics)
            Write(reply, name, value);
        if (Options.HasCpu)
            WriteKeys(reply, "by-cpu-time-us", shown, HotKeyOrder.Processor);
        if (Options.HasBytes)
            WriteKeys(reply, "by-net-bytes", shown, HotKeyOrder.Bytes);
    }

    private static KeyLoad TotalOf(KeySketch[] sketches) => sketches.Aggregate(default(KeyLoad), static (sum, sketch) => sum + sketch.Total);

    private static void Write(ByteWriter reply, string name, double value)
    {
        reply.Bulk(name);
        reply.Integer((long)Math.Round(value));
    }

    private IEnumerable<(string Name, double Value)> Metrics()
    {
        bool hasSlots = Options.Slots.Length > 0, isSampled = hasSlots && Options.SampleRatio > 1;
        (bool IsIncluded, string Name, double Value)[] all =
        [
            (isSampled, "sampled-commands-selected-slots-us", Selected.ProcessorMicros),
            (hasSlots, "all-commands-selected-slots-us", Selected.ProcessorMicros),
            (true, "all-commands-all-slots-us", All.ProcessorMicros),
            (isSampled, "net-bytes-sampled-commands-selected-slots", Selected.Bytes),
            (hasSlots, "net-bytes-all-commands-selected-slots", Selected.Bytes),
            (true, "net-bytes-all-commands-all-slots", All.Bytes),
            (true, "collection-start-time-unix-ms", Start.Now.WallMs),
            (true, "collection-duration-ms", End.Now.MsSince(Start.Now)),
            (HasProcessTimes, "total-cpu-time-user-ms", (End.UserSeconds - Start.UserSeconds) * MsPerSecond),
            (HasProcessTimes, "total-cpu-time-sys-ms", (End.SystemSeconds - Start.SystemSeconds) * MsPerSecond),
            (Options.HasBytes, "total-net-bytes", Selected.Bytes),
        ];
        return all.Where(static metric => metric.IsIncluded).Select(static metric => (metric.Name, metric.Value));
    }

    /// <summary>Writes the selected slots as ranges, each as [first, last] or as a single slot.</summary>
    private void WriteSlots(ByteWriter reply)
    {
        (int First, int Last)[] ranges = Options.Slots.Length == 0 ? [(0, Slots.Count - 1)]
            : [.. Options.Slots.Index()
                .GroupBy(static slot => slot.Item - slot.Index, static slot => (int)slot.Item)
                .Select(static run => (run.First(), run.Last()))];
        reply.Bulk("selected-slots");
        reply.ArrayHeader(ranges.Length);
        foreach ((int first, int last) in ranges)
        {
            reply.ArrayHeader(first == last ? 1 : 2);
            reply.Integer(first);
            if (first != last)
                reply.Integer(last);
        }
    }

    private void WriteKeys(ByteWriter reply, string name, HotKey[] shown, HotKeyOrder order)
    {
        IReadOnlyList<HotKey> keys = HotKey.Top(shown, Options.Count, order);
        reply.Bulk(name);
        reply.ArrayHeader(2 * keys.Count);
        foreach (HotKey key in keys)
        {
            reply.Bulk(key.Name);
            reply.Integer((long)Math.Ceiling(key.Total.By(order)));
        }
    }
}
