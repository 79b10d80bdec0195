using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Torc.Base;
using Torc.Core.Maps;
using Torc.Node.Replication.Notifications;

namespace Torc.Server.Platform.Settings;

/// <summary>
/// Factory methods for each type of setting, which define how its value is parsed, validated and printed.
/// </summary>
internal static class SettingTypes
{
    internal const int AutoPort = -1;

    internal static Setting<int> Number(string group, string name, int standard, int least, int most, string unit, string meaning) =>
        new(name, Text(standard), meaning, $"{least} to {most}{unit}", group,
            (string text, out int value) =>
                int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out value) && value >= least && value <= most,
            static value => Text(value))
        {
            Refusal = $"argument must be between {least} and {most}{unit}", // starts like Redis's message
        };

    /// <summary>
    /// A port number, where 0 turns the port off and <see cref="AutoPort"/> derives it from another setting.
    /// </summary>
    internal static Setting<int> PortOrNone(string group, string name, string meaning) =>
        new(name, "auto", meaning, "auto | off | 0 to 65535; 0: off", group,
            (string text, out int value) =>
            {
                value = text.Equals("auto", StringComparison.OrdinalIgnoreCase) ? AutoPort : 0;
                return value == AutoPort || text.Equals("off", StringComparison.OrdinalIgnoreCase)
                    || (int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out value) && value <= ushort.MaxValue);
            },
            static value => value == AutoPort ? "auto" : Text(value));

    /// <summary>Bytes, written as a number or with kb, mb, gb (powers of 1,024, as in redis.conf) or KiB, MiB, GiB.</summary>
    internal static Setting<long> Size(string group, string name, string standard, string least, string most, string meaning)
    {
        bool sound = SizeParser.TryParse(least, out long leastBytes) & SizeParser.TryParse(most, out long mostBytes);
        Torc.Base.Check.That(sound);
        return new Setting<long>(name, standard, meaning, $"{least} to {most}", group,
            (string text, out long value) => SizeParser.TryParse(text, out value)
                && value >= leastBytes && value <= mostBytes,
            static value => Text(value));
    }

    /// <summary>A size in bytes that defaults to 0, which means that it is not set.</summary>
    internal static Setting<long> SizeOrNone(string group, string name, string least, string most, string meaning)
    {
        bool sound = SizeParser.TryParse(least, out long leastBytes) & SizeParser.TryParse(most, out long mostBytes);
        Torc.Base.Check.That(sound);
        return new Setting<long>(name, "0", meaning, $"0, or {least} to {most}", group,
            (string text, out long value) => SizeParser.TryParse(text, out value)
                && (value == 0 || (value >= leastBytes && value <= mostBytes)),
            static value => Text(value));
    }

    internal static Setting<T> Choice<T>(string group, string name, T standard, string meaning, params (string Word, T Value)[] choices)
        where T : struct, Enum
    {
        string WordOf(T value) => Array.Find(choices, choice => choice.Value.Equals(value)).Word;
        return new Setting<T>(name, WordOf(standard), meaning, string.Join(" | ", choices.Select(static choice => choice.Word)), group,
            (string text, out T value) =>
            {
                int index = Array.FindIndex(choices, choice => choice.Word.Equals(text, StringComparison.OrdinalIgnoreCase));
                value = index < 0 ? default : choices[index].Value;
                return index >= 0;
            },
            WordOf);
    }

    internal static Setting<string> Words(string group, string name, string standard, string range, string meaning, Predicate<string> accepts) =>
        new(name, standard, meaning, range, group,
            (string text, [NotNullWhen(true)] out string? value) =>
            {
                value = text;
                return accepts(text);
            },
            static value => value);

    internal static Setting<AddressList> Addresses(string group, string name, string meaning) =>
        new(name, "", meaning, "host:port,host:port,...", group, AddressList.TryParse, static value => value.ToString());

    /// <summary>A replication factor: one number, or one for each data centre.</summary>
    internal static Setting<ReplicationFactor> Copies(string group, string name, string standard, string meaning) =>
        new(name, standard, meaning, ReplicationFactor.Range, group,
            static (string text, [NotNullWhen(true)] out ReplicationFactor? value) => ReplicationFactor.TryParse(text, out value, out _),
            static value => value.ToString());

    internal static Setting<KeyEventKinds> Letters(string group, string name, string meaning) =>
        new(name, "", meaning, "letters of " + KeyEventLetters.Known, group, KeyEventLetters.TryParse, KeyEventLetters.Show);

    internal static Setting<OutputLimits> Limits(string group, string name, string standard, string meaning) =>
        new(name, standard, meaning, OutputLimits.Range, group, OutputLimits.TryParse, static value => value.ToString());

    private static string Text(long value) => value.ToString(CultureInfo.InvariantCulture);
}
