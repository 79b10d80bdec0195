using Torc.Base;

namespace Torc.Platform.Settings;

/// <summary>
/// Reads the user's settings from all sources. The order of precedence is the command line, the environment, the
/// settings file, and the default. Overridden values are validated too, so that a mistake does not stay hidden until
/// the override is removed.
/// </summary>
public static class SettingSources
{
    public const string ConfigFileVariable = Setting.EnvironmentPrefix + "CONFIG";

    /// <summary>Variables of Torc's own tests and tools, which a node may inherit and must not warn about.</summary>
    private static readonly string[] ToolVariables =
    [
        "TORC_CI_SEEDS", "TORC_DEEP_CHECKS", "TORC_FIGURES", "TORC_KILL_TEST", "TORC_NIGHTLY_SEEDS",
        "TORC_REWRITE_GOLDEN", "TORC_SIDEKIQ_PORT", "TORC_SYSTEM_TESTS", PortableMode.Variable
    ];

    /// <param name="options">Options of the command line, by setting name.</param>
    /// <param name="environment">All environment variables. Only those with the prefix TORC_ are used.</param>
    /// <param name="configFile">The path of --config, or null.</param>
    public static SettingValues Read(
        IReadOnlyDictionary<string, string> options, IReadOnlyDictionary<string, string> environment, string? configFile)
    {
        if (configFile is not null && string.IsNullOrWhiteSpace(configFile))
            throw new SettingException(
                "config (option --config) is empty. Specify a file or omit the option. If you use a script, check for "
                + "an unset variable.");
        configFile ??= environment.GetValueOrDefault(ConfigFileVariable);
        var draft = new SettingDraft();
        if (!string.IsNullOrEmpty(configFile))
            AddFile(configFile, draft);
        AddEnvironment(environment, draft);
        CheckRenamedVariables(environment, draft);
        foreach ((string name, string text) in options.OrderBy(static option => option.Key, StringComparer.Ordinal))
            draft.Add(name, ValueText.Plain(text), $"option --{name}");
        return SettingValues.From(draft, configFile ?? "");
    }

    private static void AddFile(string path, SettingDraft draft)
    {
        var seen = new Dictionary<string, int>(StringComparer.Ordinal);
        foreach (SettingLine line in SettingsFile.Read(path, SettingsFile.Load(path), draft.Mistakes))
        {
            string name = SettingTable.Find(line.Name)?.Name ?? line.Name;
            string source = $"{path}, line {line.Number}";
            if (!seen.TryAdd(name, line.Number) && SettingTable.Find(name) is not null)
                draft.Mistakes.Add(
                    $"{source}: {name} is already set on line {seen[name]}. Remove one of the two lines.");
            if (line.Text.Value.Contains('\uFFFD', StringComparison.Ordinal))
                draft.Mistakes.Add($"{source}: the value of {name} is not UTF-8. Save the file as UTF-8.");
            else
                draft.Add(line.Name, line.Text, source);
        }
        if (seen.Count == 0)
            draft.Warnings.Add($"{path} contains no settings, so it has no effect");
    }

    private static void AddEnvironment(IReadOnlyDictionary<string, string> environment, SettingDraft draft)
    {
        foreach ((string variable, string text) in environment.OrderBy(static pair => pair.Key, StringComparer.Ordinal))
        {
            if (!variable.StartsWith(Setting.EnvironmentPrefix, StringComparison.Ordinal) || variable == ConfigFileVariable || IsServiceLink(variable, text))
                continue;
            string name = SettingTable.Normalize(variable[Setting.EnvironmentPrefix.Length..]);
            if (SettingTable.Find(name) is { } setting)
                draft.Add(name, ParseVariable(setting, text), $"environment variable {variable}");
            else if (SettingSuggestion.NearestBySpelling(name) is not null)
                // Reports the unknown name as an error.
                draft.Add(name, ValueText.Plain(text), $"environment variable {variable}");
            else if (!ToolVariables.Contains(variable) && SettingSuggestion.Of(name) is { } suggestion)
                draft.Warnings.Add(
                    $"the environment variable {variable} is not a setting and is ignored. Did you mean "
                    + $"{suggestion.EnvironmentName}?");
            // A variable that resembles no setting is assumed to belong to other software.
        }
    }

    /// <summary>
    /// Rejects variables that give a renamed setting different values under its names. Variables have no order, so
    /// neither can override the other.
    /// </summary>
    private static void CheckRenamedVariables(IReadOnlyDictionary<string, string> environment, SettingDraft draft)
    {
        foreach (Setting setting in SettingTable.All.Where(static setting => setting.OldName is not null))
        {
            string[] given = [.. setting.AcceptedNames.Select(Setting.VariableFor).Where(environment.ContainsKey)];
            if (given.DistinctBy(variable => ParseVariable(setting, environment[variable]).Value).Count() > 1)
                draft.Mistakes.Add(
                    $"the environment variables {string.Join(" and ", given)} are names of the same setting, but "
                    + "have different values. Keep only one of them.");
        }
    }

    /// <summary>
    /// Strips quotes and comments from an environment variable, because tools such as Docker's --env-file pass them
    /// through, unlike a shell. A secret may legitimately contain a <c>#</c> after a space, so only quotes around its
    /// entire value are stripped.
    /// </summary>
    private static ValueText ParseVariable(Setting setting, string text)
    {
        ValueText read = ValueText.Read(text.Trim());
        bool isEnclosed = read is { IsQuoted: true, Comment: "" };
        return read.Problem.Length > 0 || (setting.IsSecret && !isEnclosed) ? ValueText.Plain(text) : read with { AsWritten = text };
    }

    /// <summary>
    /// Detects the variables that Kubernetes injects into pods for a service whose name begins with torc, such as
    /// TORC_SERVICE_HOST, TORC_PORT=tcp://... and TORC_PORT_6379_TCP. They are not settings.
    /// </summary>
    private static bool IsServiceLink(string variable, string text) =>
        text.StartsWith("tcp://", StringComparison.Ordinal)
        || variable.Contains("_SERVICE_HOST", StringComparison.Ordinal)
        || variable.Contains("_SERVICE_PORT", StringComparison.Ordinal)
        || (variable.Contains("_PORT_", StringComparison.Ordinal) && variable.Contains("_TCP", StringComparison.Ordinal));
}
