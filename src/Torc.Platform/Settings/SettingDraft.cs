namespace Torc.Platform.Settings;

/// <summary>A parsed value and where the user wrote it, for messages.</summary>
/// <param name="Value">The result of <see cref="Setting.Parse"/>.</param>
/// <param name="Source">The option, environment variable or file line that set the value.</param>
/// <param name="LegacyText">
/// The value as Torc's first version would have read it, including quotes and comments. Null if that makes no
/// difference.
/// </param>
public readonly record struct ConfiguredValue(object Value, string Source, string? LegacyText = null);

/// <summary>Accumulates settings from all sources. A later source overrides an earlier one.</summary>
internal sealed class SettingDraft
{
    private bool _hasSuggestedConversion;

    internal Dictionary<string, ConfiguredValue> Written { get; } = new(StringComparer.Ordinal);

    /// <summary>Problems that are logged, but do not prevent startup.</summary>
    internal List<string> Warnings { get; } = [];

    /// <summary>
    /// The errors found so far. They are collected instead of thrown, so that the user can correct all of them at once.
    /// </summary>
    internal List<string> Mistakes { get; } = [];

    /// <summary>The settings whose values were rejected.</summary>
    internal HashSet<Setting> Invalid { get; } = [];

    internal void Add(string name, ValueText text, string source)
    {
        if (SettingTable.Find(name) is not { } setting)
        {
            Mistakes.Add($"unknown setting {name} ({source}). {AdviceFor(name)}");
            return;
        }
        try
        {
            Parse(setting, name, text, source);
        }
        catch (SettingException mistake)
        {
            Mistakes.Add(mistake.Message);
            Invalid.Add(setting);
        }
    }

    private void Parse(Setting setting, string name, ValueText text, string source)
    {
        string resolved = setting.IsSecret ? ResolveSecret(setting, text, source) : ResolveText(setting, text, source);
        object value = setting.Parse(resolved) ?? throw new SettingException(
            $"{name} ({source}) is '{(setting.IsSecret ? "..." : WithoutLogin(resolved))}'. Expected {setting.Range}.");
        Written[setting.Name] = new ConfiguredValue(value, source, setting.HadLegacyParsing && resolved != text.AsWritten ? text.AsWritten : null);
    }

    private static string ResolveText(Setting setting, ValueText text, string source)
    {
        if (text.Problem.Length > 0)
            throw new SettingException($"{setting.Name} ({source}): {text.Problem}.");
        string resolved = text.IsQuoted ? text.Value : text.Value.Trim();
        return setting.IsPath && (resolved == "~" || resolved.StartsWith("~/", StringComparison.Ordinal)) ? Home(setting, source) + resolved[1..] : resolved;
    }

    /// <summary>
    /// Extracts a secret's value leniently. Torc's first version took secrets verbatim, so malformed quoting is only a
    /// warning, and stripping a comment or line ending never leaves the secret empty.
    /// </summary>
    private string ResolveSecret(Setting setting, ValueText text, string source)
    {
        if (text.Problem.Length > 0)
            Warnings.Add(
                $"{setting.Name} ({source}): {text.Problem}. For now, every character is treated as part of the value");
        string value = text.IsQuoted ? text.Value : text.Value.TrimEnd('\r', '\n');
        if (value.Length > 0 || text.IsQuoted || text.AsWritten.Length == 0)
            return value;
        if (text.Comment.Length > 0)
            Warnings.Add(
                $"{setting.Name} ({source}) begins with #, which is treated as part of the value. Write \"#...\" if "
                + $"that is intended, or put \"\" before the comment to leave {setting.Name} empty");
        return text.AsWritten;
    }

    /// <summary>Masks the user name and password in a URL.</summary>
    private static string WithoutLogin(string text) =>
        text.Split("://", 2) is [string scheme, string rest] && rest.LastIndexOf('@') is >= 0 and int end
        ? $"{scheme}://...{rest[end..]}"
        : text;

    private static string Home(Setting setting, string source) =>
        Environment.GetEnvironmentVariable(OperatingSystem.IsWindows() ? "USERPROFILE" : "HOME") is { Length: > 0 } home
        ? home.TrimEnd('/')
        : throw new SettingException(
            $"{setting.Name} ({source}) begins with ~, but HOME is not set. Write the full path.");

    private string AdviceFor(string unknownName)
    {
        if (unknownName == RedisDirectives.UnresolvedMarker)
            return "It marks a line of redis.conf that could not be converted. Follow its advice, then remove it.";
        if (RedisDirectives.Find(unknownName) is { } directive)
        {
            string hint = _hasSuggestedConversion
                ? ""
                : " To convert a redis.conf, run 'torc settings --from-redis FILE'.";
            _hasSuggestedConversion = true;
            return $"It is a Redis setting. {directive.Advice}{hint}";
        }
        return SettingSuggestion.Of(unknownName) is { } suggestion
            ? $"Did you mean {suggestion.Name}?"
            : "See 'torc serve --help' for all settings.";
    }
}
