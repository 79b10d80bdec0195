using System.Collections;
using System.CommandLine;
using Torc.Platform.Settings;

namespace Torc.Cli.Verbs;

/// <summary>
/// Exposes a node's settings as command-line options. The values are read as text, and validated by their definitions
/// in <see cref="SettingTable"/>.
/// </summary>
internal sealed class SettingOptions
{
    private readonly List<(Setting Setting, Option<string> Option)> _options = [];
    private readonly Option<string> _config = new("--config")
    {
        Description = "A file of settings, with one 'name = value' per line. Default TORC_CONFIG.",
        HelpName = "FILE",
    };

    internal SettingOptions(Command command, params ReadOnlySpan<Setting> without)
    {
        command.Add(_config);
        foreach (Setting setting in SettingTable.All)
        {
            if (without.Contains(setting))
                continue;
            var option = new SettingOption(setting);
            foreach (string alias in setting.AcceptedNames.Skip(1))
                option.Aliases.Add("--" + alias);
            command.Add(option);
            _options.Add((setting, option));
        }
    }

    /// <summary>The options that the user gave, by setting name.</summary>
    internal Dictionary<string, string> ExplicitSettings(ParseResult parsed)
    {
        var given = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach ((Setting setting, Option<string> option) in _options)
        {
            if (parsed.GetResult(option) is { Implicit: false })
                given[setting.Name] = parsed.GetValue(option) ?? "";
        }
        return given;
    }

    internal string? ConfigFile(ParseResult parsed) => parsed.GetValue(_config);

    internal SettingValues Read(ParseResult parsed) => SettingSources.Read(ExplicitSettings(parsed), EnvironmentVariables(), ConfigFile(parsed));

    /// <summary>Reads the settings and prints any warnings on standard error, for commands that have no log.</summary>
    internal SettingValues ReadAndWarn(ParseResult parsed)
    {
        SettingValues values = Read(parsed);
        foreach (string warning in values.Warnings)
            parsed.InvocationConfiguration.Error.WriteLine($"torc: warning: {warning}");
        return values;
    }

    private static Dictionary<string, string> EnvironmentVariables()
    {
        var variables = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (DictionaryEntry entry in Environment.GetEnvironmentVariables())
            variables[(string)entry.Key] = (string?)entry.Value ?? "";
        return variables;
    }
}

/// <summary>
/// A command-line option for a node setting. It has its own type, because other commands have unrelated options with
/// the same names.
/// </summary>
internal sealed class SettingOption : Option<string>
{
    internal SettingOption(Setting setting)
        : base(setting.Option)
    {
        Setting = setting;
        Description = setting.Meaning;
        HelpName = "VALUE";
    }

    internal Setting Setting { get; }
}
