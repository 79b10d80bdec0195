using Torc.Platform.Settings;

namespace Torc.Cli.RedisConf;

/// <summary>An active line of a redis.conf.</summary>
/// <param name="Location">The file and line number.</param>
/// <param name="Name">The normalized directive.</param>
/// <param name="Arguments">The arguments, with quotes and escapes resolved.</param>
internal sealed record ConfLine(string Location, string Name, string[] Arguments)
{
    /// <summary>Why the line cannot be used, or null.</summary>
    internal string? Problem { get; init; }

    internal string Value => string.Join(' ', Arguments);

    /// <summary>The line for a report. Arguments are left out wherever they could contain a secret.</summary>
    internal string Redacted
    {
        get
        {
            bool isKnown = SettingTable.Find(Name) is { IsSecret: false } || RedisDirectives.Find(Name) is not null;
            int shown = Name switch
            {
                "user" or "rename-command" or "loadmodule" or "sentinel" => 1,
                "masterauth" or "primaryauth" or "tls-key-file-pass" or "tls-client-key-file-pass" => 0,
                _ => isKnown ? Arguments.Length : 0,
            };
            string text = string.Join(' ', Arguments.Take(shown).Prepend(Name).Select(ValueText.Write));
            return shown < Arguments.Length ? text + " ..." : text;
        }
    }
}

/// <summary>The result of converting a line.</summary>
/// <param name="Status">Whether the operator has to act.</param>
/// <param name="Explanation">The Torc equivalent, or why there is none. It contains no secrets.</param>
internal sealed record Outcome(DirectiveStatus Status, string Explanation)
{
    internal static Outcome Unresolved(string explanation) => new(DirectiveStatus.Unresolved, explanation);

    /// <summary>Adds a difference that the operator should review.</summary>
    internal Outcome WithCaveat(string caveat) =>
        Status == DirectiveStatus.Unresolved ? this : new(DirectiveStatus.Review, $"{Explanation}. {caveat}");
}
