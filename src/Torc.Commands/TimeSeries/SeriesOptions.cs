using Torc.Commands.TimeSeries.Samples;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.TimeSeries;

/// <summary>The options of commands that create or alter a series.</summary>
/// <param name="settings">The settings to use for options that the command omits.</param>
/// <param name="takesTime">Whether the command accepts the TIMESTAMP option.</param>
internal struct SeriesOptions(SeriesSettings settings, bool takesTime = false)
{
    private const int ChunkBytesMin = 48, ChunkBytesMax = 1 << 20;

    private static readonly string[] OptionNames =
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

    /// <summary>Whether the error from <see cref="Read"/> is one of the <see cref="LimitErrors"/>.</summary>
    public bool ExceedsLimit { get; private set; }

    public readonly byte[] NewHead => new SeriesHead { Settings = Settings, Labels = Labels }.Encode();

    /// <summary>
    /// Parses the options, starting at an argument index. Returns an error message, or null on success.
    /// </summary>
    public string? Read(CommandBuffer arguments, int from)
    {
        for (int index = from; index < arguments.Count; index++)
        {
            ReadOnlySpan<byte> word = arguments[index];
            if (word.Is("UNCOMPRESSED"u8) || word.Is("COMPRESSED"u8))
                Settings = Settings with { IsUncompressed = word.Is("UNCOMPRESSED"u8) };
            else if ((word.Is("LABELS"u8) ? ReadLabels(arguments, ref index) : ReadValue(arguments, ref index)) is { } error)
                return SeriesErrors.Prefix + error;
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

    private string? ReadValue(CommandBuffer arguments, ref int index)
    {
        ReadOnlySpan<byte> word = arguments[index], value = ++index < arguments.Count ? arguments[index] : default;
        bool isNumber = ArgumentText.TryInteger(value, out long number) && number >= 0;
        if (word.Is("RETENTION"u8))
            return Apply(isNumber, Settings with { RetentionMs = number },
                "Couldn't parse RETENTION: use a number of milliseconds, or 0 to keep all samples");
        if (word.Is("CHUNK_SIZE"u8))
            return Apply(number is >= ChunkBytesMin and <= ChunkBytesMax && number % 8 == 0,
                Settings with { ChunkBytes = (int)number },
                "CHUNK_SIZE value must be a multiple of 8 in the range [48 .. 1048576]");
        if (word.Is("ENCODING"u8))
            return Apply(value.Is("COMPRESSED"u8) || value.Is("UNCOMPRESSED"u8), Settings with { IsUncompressed = value.Is("UNCOMPRESSED"u8) },
                "unknown ENCODING parameter: use COMPRESSED or UNCOMPRESSED");
        if (word.Is("IGNORE"u8))
        {
            double difference = ++index < arguments.Count && ArgumentText.TryDouble(arguments[index], out double given) ? given : -1;
            return Apply(isNumber && difference >= 0, Settings with { IgnoreMaxTimeDiffMs = number, IgnoreMaxValueDiff = difference },
                "Couldn't parse IGNORE: expected a non-negative time difference and value difference");
        }
        if (word.Is("TIMESTAMP"u8) && index < arguments.Count)
        {
            TimeAt = index;
            return takesTime ? null : "only TS.INCRBY and TS.DECRBY accept TIMESTAMP";
        }
        if (!word.Is("DUPLICATE_POLICY"u8) && !word.Is("ON_DUPLICATE"u8))
            return $"unknown option or missing option value: the options are LABELS, {string.Join(", ", OptionNames)}";
        DuplicatePolicy? policy = PolicyOf(value);
        OnDuplicate = word.Is("ON_DUPLICATE"u8) ? policy : OnDuplicate;
        return Apply(policy is not null, word.Is("ON_DUPLICATE"u8) ? Settings : Settings with { Policy = policy ?? default },
            "Unknown DUPLICATE_POLICY: use LAST, FIRST, MIN, MAX, SUM or BLOCK");
    }

    private string? Apply(bool isValid, SeriesSettings given, string error)
    {
        Settings = given;
        return isValid ? null : error;
    }

    /// <summary>
    /// Parses label-value pairs up to the next uppercase option name, because some clients send options after LABELS.
    /// </summary>
    private string? ReadLabels(CommandBuffer arguments, ref int index)
    {
        using var packed = new ByteWriter();
        for (; index + 1 < arguments.Count && !OptionNames.Contains(arguments[index + 1].Text()); index += 2)
        {
            if (index + 2 == arguments.Count || arguments[index + 1].IsEmpty || arguments[index + 2].IsEmpty
                || !Samples.Labels.Find(packed.Written, arguments[index + 1]).IsEmpty)
                return "Couldn't parse LABELS: expected pairs of a unique name and a value, neither of them empty";
            ElementWriter.WriteBytes(packed, arguments[index + 1]);
            ElementWriter.WriteBytes(packed, arguments[index + 2]);
            ExceedsLimit = packed.Length > Samples.Labels.BytesMax;
            if (ExceedsLimit)
                return $"Couldn't parse LABELS: labels are limited to {Samples.Labels.BytesMax} bytes in total";
        }
        Labels = packed.Written.ToArray();
        return null;
    }
}
