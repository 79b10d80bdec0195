using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.HotKeys.Detection;
using Torc.Protocols.Resp;

namespace Torc.Commands.HotKeys;

/// <summary>The arguments of HOTKEYS START. The errors use Redis's wording, because clients may match it.</summary>
internal static class StartOptions
{
    public const int CountMax = 64;

    private const int MetricsMax = 2, SecondsMax = 1_000_000;
    private const int FirstMetricAt = 4;
    private const string SyntaxError = "ERR syntax error";

    /// <summary>Parses the arguments. Returns an error message, or null on success.</summary>
    public static string? Read(CommandBuffer arguments, out TrackingRequest options)
    {
        options = new TrackingRequest { HasCpu = false, HasBytes = false };
        string? error = ReadMetrics(arguments, ref options, out int at);
        while (error is null && at < arguments.Count)
            error = at + 1 < arguments.Count ? ReadOption(arguments, ref at, ref options) : SyntaxError;
        return error;
    }

    /// <summary>Parses an integer from 1 to <paramref name="max"/>.</summary>
    public static bool TryCount(ReadOnlySpan<byte> text, int max, out int count)
    {
        bool isValid = ArgumentText.TryInteger(text, out long number) && number >= 1 && number <= max;
        count = isValid ? (int)number : 0;
        return isValid;
    }

    private static string? ReadMetrics(CommandBuffer arguments, ref TrackingRequest options, out int at)
    {
        at = FirstMetricAt;
        if (arguments.Count < FirstMetricAt || !arguments[2].Is("METRICS"u8))
            return "ERR METRICS parameter is required";
        if (!TryCount(arguments[3], MetricsMax, out int count))
            return $"ERR METRICS count must be > 0 and <= {MetricsMax}";
        if (FirstMetricAt + count > arguments.Count)
            return "ERR METRICS count does not match number of metric types provided";
        for (; at < FirstMetricAt + count; at++)
        {
            bool isCpu = arguments[at].Is("CPU"u8);
            if (!isCpu && !arguments[at].Is("NET"u8))
                return "ERR METRICS no valid metrics passed. Supported: CPU|NET";
            if (isCpu ? options.HasCpu : options.HasBytes)
                return $"ERR METRICS {(isCpu ? "CPU" : "NET")} defined more than once!";
            options = isCpu ? options with { HasCpu = true } : options with { HasBytes = true };
        }
        return null;
    }

    private static string? ReadOption(CommandBuffer arguments, ref int at, ref TrackingRequest options)
    {
        ReadOnlySpan<byte> name = arguments[at++], value = arguments[at++];
        (int max, string error) = name.Is("COUNT"u8) ? (CountMax, $"ERR COUNT must be between 1 and {CountMax}")
            : name.Is("DURATION"u8) ? (SecondsMax, $"ERR DURATION must be between 1 and {SecondsMax}")
            : name.Is("SAMPLE"u8) ? (int.MaxValue, "ERR SAMPLE ratio must be positive")
            : name.Is("SLOTS"u8) ? (Slots.Count, $"ERR SLOTS count must be between 1 and {Slots.Count}")
            : (0, SyntaxError);
        if (!TryCount(value, max, out int number))
            return error;
        if (name.Is("SLOTS"u8))
            return ReadSlots(arguments, number, ref at, ref options);
        options = name.Is("COUNT"u8) ? options with { Count = number } : name.Is("DURATION"u8) ? options with { Seconds = number } : options with { SampleRatio = number };
        return null;
    }

    private static string? ReadSlots(CommandBuffer arguments, int count, ref int at, ref TrackingRequest options)
    {
        if (options.Slots.Length > 0)
            return "ERR SLOTS parameter already specified";
        if (at + count > arguments.Count)
            return "ERR not enough slot numbers provided";
        var slots = new SortedSet<ushort>();
        while (slots.Count < count)
        {
            if (!ArgumentText.TryInteger(arguments[at++], out long slot) || slot is < 0 or >= Slots.Count)
                return "ERR Invalid or out of range slot";
            if (!slots.Add((ushort)slot))
                return "ERR duplicate slot number";
        }
        options = options with { Slots = [.. slots] };
        return null;
    }
}
