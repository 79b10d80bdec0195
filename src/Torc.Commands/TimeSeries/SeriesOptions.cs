using Torc.Commands.TimeSeries.Samples;
using Torc.Core.Cells;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.TimeSeries;

/// <summary>The options of commands that create or alter a series.</summary>
/// <param name="settings">The settings to use for options that the command omits.</param>
/// <param name="takesTime">Whether the command accepts the TIMESTAMP option.</param>
internal struct SeriesOptions(SeriesSettings settings, bool takesTime = false)
{
    private const int ChunkBytesMin = 48, ChunkBytesMax = 1 << 20;

    private static readonly string[] Words =
    [
        "RETENTION", "ENCODING", "UNCOMPRESSED", "COMPRESSED", "CHUNK_SIZE", "DUPLICATE_POLICY", "ON_DUPLICATE",
        "IGNORE", "TIMESTAMP"
    ];

    public SeriesSettings Settings { get; private set; } = settings;

    /// <summary>The packed labels, or null if the command has no LABELS option.</summary>
    public byte[]? Labels { get; private set; }

    public DuplicatePolicy? OnDuplicate { get; private set; }

    /// <summary>The index of the argument after TIMESTAMP, or 0 if that option is absent.</summary>
    public int TimeAt { get; private set; }

    public readonly byte[] NewHead => new SeriesHead { Settings = Settings, Labels = Labels }.Encode();

    /// <summary>
    /// Parses the options, starting at an argument index. Returns an error message, or null on success.
    /// </summary>
    public string? Read(CommandBuffer arguments, int from)
    {
        for (int place = from; place < arguments.Count; place++)
        {
            ReadOnlySpan<byte> word = arguments[place];
            if (word.Is("UNCOMPRESSED"u8) || word.Is("COMPRESSED"u8))
                Settings = Settings with { IsUncompressed = word.Is("UNCOMPRESSED"u8) };
            else if ((word.Is("LABELS"u8) ? ReadLabels(arguments, ref place) : ReadValue(arguments, ref place)) is { } error)
                return SeriesErrors.Mark + error;
        }
        return null;
    }

    private static DuplicatePolicy? PolicyOf(ReadOnlySpan<byte> word)
    {
        foreach (DuplicatePolicy policy in Enum.GetValues<DuplicatePolicy>())
        {
            if (System.Text.Ascii.EqualsIgnoreCase(word, policy.ToString()))
                return policy;
        }
        return null;
    }

    private string? ReadValue(CommandBuffer arguments, ref int place)
    {
        ReadOnlySpan<byte> word = arguments[place], value = ++place < arguments.Count ? arguments[place] : default;
        bool isNumber = ArgumentText.TryInteger(value, out long number) && number >= 0;
        if (word.Is("RETENTION"u8))
            return Take(isNumber, Settings with { RetentionMs = number },
                "Couldn't parse RETENTION: use a number of milliseconds, or 0 to keep all samples");
        if (word.Is("CHUNK_SIZE"u8))
            return Take(number is >= ChunkBytesMin and <= ChunkBytesMax && number % 8 == 0,
                Settings with { ChunkBytes = (int)number },
                "CHUNK_SIZE value must be a multiple of 8 in the range [48 .. 1048576]");
        if (word.Is("ENCODING"u8))
            return Take(value.Is("COMPRESSED"u8) || value.Is("UNCOMPRESSED"u8), Settings with { IsUncompressed = value.Is("UNCOMPRESSED"u8) },
                "unknown ENCODING parameter: use COMPRESSED or UNCOMPRESSED");
        if (word.Is("IGNORE"u8))
        {
            double difference = ++place < arguments.Count && ArgumentText.TryDouble(arguments[place], out double given) ? given : -1;
            return Take(isNumber && difference >= 0, Settings with { IgnoredMs = number, IgnoredDifference = difference },
                "Couldn't parse IGNORE: expected a non-negative time difference and value difference");
        }
        if (word.Is("TIMESTAMP"u8) && place < arguments.Count)
        {
            TimeAt = place;
            return takesTime ? null : "only TS.INCRBY and TS.DECRBY accept TIMESTAMP";
        }
        if (!word.Is("DUPLICATE_POLICY"u8) && !word.Is("ON_DUPLICATE"u8))
            return $"unknown option or missing option value: the options are LABELS, {string.Join(", ", Words)}";
        DuplicatePolicy? policy = PolicyOf(value);
        OnDuplicate = word.Is("ON_DUPLICATE"u8) ? policy : OnDuplicate;
        return Take(policy is not null, word.Is("ON_DUPLICATE"u8) ? Settings : Settings with { Policy = policy ?? default },
            "Unknown DUPLICATE_POLICY: use LAST, FIRST, MIN, MAX, SUM or BLOCK");
    }

    private string? Take(bool isRight, SeriesSettings given, string error)
    {
        Settings = given;
        return isRight ? null : error;
    }

    /// <summary>
    /// Parses label-value pairs up to the next uppercase option name, because some clients send options after LABELS.
    /// </summary>
    private string? ReadLabels(CommandBuffer arguments, ref int place)
    {
        using var packed = new ByteWriter();
        for (; place + 1 < arguments.Count && !Words.Contains(arguments[place + 1].Text()); place += 2)
        {
            if (place + 2 == arguments.Count || arguments[place + 1].IsEmpty || arguments[place + 2].IsEmpty
                || !Samples.Labels.Find(packed.Written, arguments[place + 1]).IsEmpty)
                return "Couldn't parse LABELS: expected pairs of a unique name and a value, neither of them empty";
            ElementWriter.Bytes(packed, arguments[place + 1]);
            ElementWriter.Bytes(packed, arguments[place + 2]);
            if (packed.Length > Samples.Labels.BytesMax)
                return $"Couldn't parse LABELS: labels are limited to {Samples.Labels.BytesMax} bytes in total";
        }
        Labels = packed.Written.ToArray();
        return null;
    }
}
