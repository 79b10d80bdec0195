using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Torc.Base;
using Torc.Core.Maps;
using Torc.Node.Replication.Notifications;

namespace Torc.Platform.Settings;

/// <summary>
/// Factory methods for each type of setting, which define how its value is parsed, validated and printed.
/// </summary>
internal static class SettingTypes
{
    internal const int AutoPort = -1;

    internal static Setting<int> Number(string group, string name, int defaultValue, int min, int max, string unit, string description) =>
        new(name, Text(defaultValue), description, $"{min} to {max}{unit}", group,
            (string text, out int value) =>
                int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out value) && value >= min && value <= max,
            static value => Text(value))
        {
            InvalidValueError = $"argument must be between {min} and {max}{unit}", // starts like Redis's message
        };

    /// <summary>
    /// A port number, where 0 turns the port off and <see cref="AutoPort"/> derives it from another setting.
    /// </summary>
    internal static Setting<int> PortOrNone(string group, string name, string description) =>
        new(name, "auto", description, "auto | off | 0 to 65535; 0: off", group,
            (string text, out int value) =>
            {
                value = text.Equals("auto", StringComparison.OrdinalIgnoreCase) ? AutoPort : 0;
                return value == AutoPort || text.Equals("off", StringComparison.OrdinalIgnoreCase)
                    || (int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out value) && value <= ushort.MaxValue);
            },
            static value => value == AutoPort ? "auto" : Text(value));

    /// <summary>Bytes, written as a number or with kb, mb, gb (powers of 1,024, as in redis.conf) or KiB, MiB, GiB.</summary>
    internal static Setting<long> Size(string group, string name, string defaultValue, string min, string max, string description)
    {
        bool parsed = SizeParser.TryParse(min, out long minBytes) & SizeParser.TryParse(max, out long maxBytes);
        Torc.Base.Check.That(parsed);
        return new Setting<long>(name, defaultValue, description, $"{min} to {max}", group,
            (string text, out long value) => SizeParser.TryParse(text, out value)
                && value >= minBytes && value <= maxBytes,
            static value => Text(value));
    }

    /// <summary>A size in bytes that defaults to 0, which means that it is not set.</summary>
    internal static Setting<long> SizeOrNone(string group, string name, string min, string max, string description)
    {
        bool parsed = SizeParser.TryParse(min, out long minBytes) & SizeParser.TryParse(max, out long maxBytes);
        Torc.Base.Check.That(parsed);
        return new Setting<long>(name, "0", description, $"0, or {min} to {max}", group,
            (string text, out long value) => SizeParser.TryParse(text, out value)
                && (value == 0 || (value >= minBytes && value <= maxBytes)),
            static value => Text(value));
    }

    internal static Setting<T> Choice<T>(string group, string name, T defaultValue, string description, params (string Word, T Value)[] choices)
        where T : struct, Enum
    {
        string WordOf(T value) => Array.Find(choices, choice => choice.Value.Equals(value)).Word;
        return new Setting<T>(name, WordOf(defaultValue), description, string.Join(" | ", choices.Select(static choice => choice.Word)), group,
            (string text, out T value) =>
            {
                int index = Array.FindIndex(choices, choice => choice.Word.Equals(text, StringComparison.OrdinalIgnoreCase));
                value = index < 0 ? default : choices[index].Value;
                return index >= 0;
            },
            WordOf);
    }

    internal static Setting<string> TextSetting(string group, string name, string defaultValue, string range, string description, Predicate<string> accepts) =>
        new(name, defaultValue, description, range, group,
            (string text, [NotNullWhen(true)] out string? value) =>
            {
                value = text;
                return accepts(text);
            },
            static value => value);

    internal static Setting<AddressList> Addresses(string group, string name, string description) =>
        new(name, "", description, "host:port,host:port,...", group, AddressList.TryParse, static value => value.ToString());

    /// <summary>A replication factor: one number, or one for each data center.</summary>
    internal static Setting<ReplicationFactor> Replication(string group, string name, string defaultValue, string description) =>
        new(name, defaultValue, description, ReplicationFactor.Range, group,
            static (string text, [NotNullWhen(true)] out ReplicationFactor? value) => ReplicationFactor.TryParse(text, out value, out _),
            static value => value.ToString());

    internal static Setting<KeyEventKinds> EventFlags(string group, string name, string description) =>
        new(name, "", description, "letters of " + KeyEventLetters.Known, group, KeyEventLetters.TryParse, KeyEventLetters.Show);

    internal static Setting<OutputLimits> Limits(string group, string name, string defaultValue, string description) =>
        new(name, defaultValue, description, OutputLimits.Range, group, OutputLimits.TryParse, static value => value.ToString());

    private static string Text(long value) => value.ToString(CultureInfo.InvariantCulture);
}
