using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Torc.Node.Clients.Monitoring;

namespace Torc.Commands.Administration;

/// <summary>Formats the human-readable replies of LATENCY GRAPH and LATENCY DOCTOR.</summary>
internal static class LatencyReport
{
    private const int GraphWidth = 80;
    private const int GraphHeight = 4;

    /// <summary>
    /// Draws a bar for each recent sample, scaled between the lowest and highest latency. The sample's age is written
    /// vertically below its bar.
    /// </summary>
    public static string Graph(string name, LatencySeries series, long unixSeconds)
    {
        ImmutableArray<LatencySample> shown = series.Samples[Math.Max(series.Samples.Length - GraphWidth, 0)..];
        long high = shown.Max(static sample => sample.Milliseconds), low = shown.Min(static sample => sample.Milliseconds);
        var text = new StringBuilder();
        text.Append(
            CultureInfo.InvariantCulture,
            $"{name} - high {high} ms, low {low} ms (all time high {series.MillisecondsMax} ms)\n")
            .Append('-', GraphWidth).Append('\n');
        for (int row = GraphHeight - 1; row >= 0; row--)
        {
            foreach (LatencySample sample in shown)
                text.Append(Mark(sample.Milliseconds, low, high, row));
            text.Append('\n');
        }
        string[] ages = [.. shown.Select(sample => Age(unixSeconds - sample.UnixSeconds))];
        for (int row = 0; row < ages.Max(static age => age.Length); row++)
        {
            foreach (string age in ages)
                text.Append(row < age.Length ? age[row] : ' ');
            text.Append('\n');
        }
        return text.ToString();
    }

    public static string Doctor(NodeMetrics metrics, long unixSeconds)
    {
        LatencyMonitor monitor = metrics.Latency;
        LatencyEvent[] seen = [.. monitor.EventsWithSamples];
        if (seen.Length == 0)
        {
            return monitor.IsOn
                ? $"No event has taken {monitor.ThresholdMs} ms or longer since the latency monitor was enabled or reset.\n"
                : "The latency monitor is off. Enable it with CONFIG SET latency-monitor-threshold <milliseconds>; 100 "
                    + "is a good starting value.\n";
        }
        var text = new StringBuilder("This node has recorded the following latency spikes:\n\n");
        foreach (LatencyEvent latencyEvent in seen)
        {
            LatencySeries series = monitor[latencyEvent];
            double mean = series.Samples.Average(static sample => sample.Milliseconds);
            text.Append(CultureInfo.InvariantCulture, $"- {LatencyMonitor.NameOf(latencyEvent)}: spikes in "
                + $"{series.Samples.Length} separate seconds, average {mean:F0} ms, maximum {series.MillisecondsMax} "
                + $"ms, ");
            text.Append(CultureInfo.InvariantCulture,
                $"most recently {Age(unixSeconds - series.Samples[^1].UnixSeconds)} ago. {AdviceOn(latencyEvent)}\n");
        }
        if (metrics.SlowLog.Threshold < 0)
            text.Append("\nThe slow log is off. To record slow commands, use CONFIG SET slowlog-log-slower-than "
                + "<microseconds>.\n");
        return text.ToString();
    }

    private static string AdviceOn(LatencyEvent latencyEvent) => latencyEvent switch
    {
        LatencyEvent.Command or LatencyEvent.FastCommand =>
            "SLOWLOG GET lists the slow commands. Their duration includes waiting for other replicas and for the disk, "
                + "so compare it with the other events in this report and with torc_peer_latency_seconds in /metrics.",
        LatencyEvent.ExpireCycle => "Many keys expire at the same time. Spread out their TTLs.",
        LatencyEvent.LogSync => "With durability always, replies wait for the disk. Use a faster disk, or use "
            + "durability everysec if you can accept losing a second of writes when all replicas lose power.",
        _ => "The disk is slow or busy. Check whether other processes are writing to it.",
    };

    private static char Mark(long milliseconds, long low, long high, int row)
    {
        double height = high == low ? 0.5 : (double)(milliseconds - low) / (high - low) * GraphHeight;
        if (height <= row)
            return row == 0 ? '_' : ' ';
        return height > row + 1 ? '|' : height > row + 0.5 ? '#' : 'o';
    }

    private static string Age(long seconds) => seconds switch
    {
        < 60 => Text(Math.Max(seconds, 0), 's'),
        < 3_600 => Text(seconds / 60, 'm'),
        < 86_400 => Text(seconds / 3_600, 'h'),
        _ => Text(seconds / 86_400, 'd'),
    };

    private static string Text(long count, char unit) => count.ToString(CultureInfo.InvariantCulture) + unit;
}
