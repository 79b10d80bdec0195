using System.Diagnostics.CodeAnalysis;

namespace Torc.Platform.Settings;

/// <summary>
/// The definition of one node setting. The command-line option, environment variable, settings file entry, validation,
/// help, CONFIG GET and documentation are all derived from it.
/// </summary>
/// <param name="Name">Lower-case words joined by hyphens; the option is <c>--name</c>.</param>
/// <param name="Default">The default value, in the syntax that a user would write.</param>
/// <param name="Meaning">The description for the help and documentation.</param>
/// <param name="Range">A description of the accepted values, such as <c>1 to 65535</c>.</param>
/// <param name="Group">The heading under which the setting is listed.</param>
public abstract record Setting(string Name, string Default, string Meaning, string Range, string Group)
{
    public const string EnvironmentPrefix = "TORC_";
    private const string ReadAtStart = "it is read only when the node starts";

    public string Option => "--" + Name;

    public string EnvironmentName => VariableFor(Name);

    /// <summary>
    /// The setting's name in Torc 0.1, or null if it has not been renamed. It is accepted wherever the name is.
    /// </summary>
    public string? OldName { get; init; }

    /// <summary>Other spellings that are accepted as input, but never shown.</summary>
    public IReadOnlyList<string> Aliases { get; init; } = [];

    /// <summary>The names that CONFIG GET reports: the current name, and any old name.</summary>
    public IEnumerable<string> ReportedNames => OldName is null ? [Name] : [Name, OldName];

    /// <summary>Every name that selects this setting, starting with the current name.</summary>
    public IEnumerable<string> AcceptedNames => ReportedNames.Concat(Aliases);

    /// <summary>The name to use where an earlier version of Torc may read it.</summary>
    public string CompatibleName => OldName ?? Name;

    /// <summary>The error message of CONFIG SET for a value that does not parse.</summary>
    public string InvalidValueError
    {
        get => field ?? $"expected {Range}";
        init;
    }

    /// <summary>Whether the value is sensitive, like a password, and must not appear in messages.</summary>
    public bool IsSecret { get; init; }

    /// <summary>
    /// Whether the value is a path, in which a leading <c>~</c> expands to the user's home directory.
    /// </summary>
    public bool IsPath { get; init; }

    /// <summary>
    /// Whether Torc's first version had this setting, and treated quotes and trailing comments as part of its value.
    /// </summary>
    public bool HadLegacyParsing { get; init; }

    /// <summary>
    /// Whether the setting can change while the node runs. Other settings take effect at the next start.
    /// </summary>
    public bool IsRuntimeMutable { get; init; }

    /// <summary>
    /// For a setting that is not <see cref="IsRuntimeMutable"/>, the text that tells the user how to make a new value take
    /// effect.
    /// </summary>
    public string HowToChange { get; init; } = ReadAtStart;

    /// <summary>
    /// Whether the cluster or data directory stores this value at creation, after which the configured value is
    /// ignored.
    /// </summary>
    public bool IsFixedAtCreation => HowToChange != ReadAtStart;

    /// <summary>Converts a setting's name to the name of its environment variable.</summary>
    internal static string VariableFor(string name) => EnvironmentPrefix + name.Replace('-', '_').ToUpperInvariant();

    /// <summary>Parses a value. Returns null if the text is invalid.</summary>
    public abstract object? Parse(string text);

    /// <summary>Formats a value for CONFIG GET.</summary>
    public abstract string Show(object value);

    /// <summary>Formats a value for the settings file, without masking secrets.</summary>
    public string Write(object value) => value as string ?? Show(value);

    public bool IsSame(object one, object other) => Write(one) == Write(other);
}

/// <summary>A setting whose values are <typeparamref name="T"/>.</summary>
public sealed record Setting<T>(
    string Name, string Default, string Meaning, string Range, string Group, SettingParser<T> Parser, Func<T, string> Printer)
    : Setting(Name, Default, Meaning, Range, Group)
    where T : notnull
{
    public override object? Parse(string text) => Parser(text, out T? value) ? value : null;

    public override string Show(object value) => Printer((T)value);
}

/// <summary>Parses the text of a setting's value.</summary>
public delegate bool SettingParser<T>(string text, [NotNullWhen(true)] out T? value);
