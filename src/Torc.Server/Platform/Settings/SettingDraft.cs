namespace Torc.Server.Platform.Settings;

/// <summary>A parsed value and where the user wrote it, for messages.</summary>
/// <param name="Value">As <see cref="Setting.Parse"/> gave it.</param>
/// <param name="Place">An option, a variable or a line.</param>
/// <param name="Earlier">What the first version took for the value, when that is something else; or null.</param>
public readonly record struct WrittenValue(object Value, string Place, string? Earlier = null);

/// <summary>What was read so far, of all places; a later one overrules an earlier one.</summary>
internal sealed class SettingDraft
{
    private bool _hasSuggestedConversion;

    internal Dictionary<string, WrittenValue> Written { get; } = new(StringComparer.Ordinal);

    /// <summary>For the log: what is not wrong enough to refuse.</summary>
    internal List<string> Warnings { get; } = [];

    /// <summary>Collected instead of thrown, so that the user can correct all of them at once.</summary>
    internal List<string> Mistakes { get; } = [];

    /// <summary>The settings whose values were rejected.</summary>
    internal HashSet<Setting> Invalid { get; } = [];

    internal void Add(string name, ValueText text, string place)
    {
        if (SettingTable.Find(name) is not { } setting)
        {
            Mistakes.Add($"unknown setting {name} ({place}). {AdviceFor(name)}");
            return;
        }
        try
        {
            Parse(setting, name, text, place);
        }
        catch (SettingException mistake)
        {
            Mistakes.Add(mistake.Message);
            Invalid.Add(setting);
        }
    }

    private void Parse(Setting setting, string name, ValueText text, string place)
    {
        string meant = setting.IsSecret ? MeantSecret(setting, text, place) : MeantText(setting, text, place);
        object value = setting.Parse(meant) ?? throw new SettingException(
            $"{name} ({place}) is '{(setting.IsSecret ? "..." : WithoutLogin(meant))}'. Expected {setting.Range}.");
        Written[setting.Name] = new WrittenValue(value, place, setting.WasReadWhole && meant != text.AsWritten ? text.AsWritten : null);
    }

    private static string MeantText(Setting setting, ValueText text, string place)
    {
        if (text.Problem.Length > 0)
            throw new SettingException($"{setting.Name} ({place}): {text.Problem}.");
        string meant = text.IsQuoted ? text.Value : text.Value.Trim();
        return setting.IsPath && (meant == "~" || meant.StartsWith("~/", StringComparison.Ordinal)) ? Home(setting, place) + meant[1..] : meant;
    }

    /// <summary>A secret that the first version took as it stands is never refused, and never becomes none because of a comment or a line's end.</summary>
    private string MeantSecret(Setting setting, ValueText text, string place)
    {
        if (text.Problem.Length > 0)
            Warnings.Add(
                $"{setting.Name} ({place}): {text.Problem}. For now, every character is treated as part of the value");
        string value = text.IsQuoted ? text.Value : text.Value.TrimEnd('\r', '\n');
        if (value.Length > 0 || text.IsQuoted || text.AsWritten.Length == 0)
            return value;
        if (text.Comment.Length > 0)
            Warnings.Add(
                $"{setting.Name} ({place}) begins with #, which is treated as part of the value. Write \"#...\" if "
                + $"that is intended, or put \"\" before the comment to leave {setting.Name} empty");
        return text.AsWritten;
    }

    /// <summary>An address may have a name and a password in front of its host.</summary>
    private static string WithoutLogin(string text) => text.Split("://", 2) is [string scheme, string rest] && rest.LastIndexOf('@') is >= 0 and int end ? $"{scheme}://...{rest[end..]}" : text;

    private static string Home(Setting setting, string place) => Environment.GetEnvironmentVariable("HOME") is { Length: > 0 } home
        ? home.TrimEnd('/')
        : throw new SettingException(
            $"{setting.Name} ({place}) begins with ~, but HOME is not set. Write the full path.");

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
        return SettingSuggestion.Of(unknownName) is { } meant
            ? $"Did you mean {meant.Name}?"
            : "See 'torc serve --help' for all settings.";
    }
}
