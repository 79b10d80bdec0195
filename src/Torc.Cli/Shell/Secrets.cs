using System.Text;
using Torc.Protocols.Resp;

namespace Torc.Cli.Shell;

/// <summary>Detects commands that may contain credentials, so that they are not saved in the history.</summary>
internal static class Secrets
{
    private static readonly string[] Keywords = ["auth", "pass", "secret"];

    /// <summary>
    /// A conservative check for a line that cannot be split into arguments, because its quotes are unbalanced.
    /// </summary>
    internal static bool MayAppearIn(string line) =>
        Keywords.Any(keyword => line.Contains(keyword, StringComparison.OrdinalIgnoreCase))
        || line.Contains("acl", StringComparison.OrdinalIgnoreCase);

    internal static bool AppearIn(CommandBuffer command)
    {
        string[] words = [.. Enumerable.Range(0, command.Count).Select(index => Encoding.UTF8.GetString(command[index]).ToLowerInvariant())];
        return words switch
        {
            ["auth", ..] => true,
            ["hello" or "migrate", ..] => words.Any(static word => word.StartsWith("auth", StringComparison.Ordinal)),
            ["acl", "setuser", ..] => true,
            ["config", "set", ..] => words.Any(static word => Keywords.Any(keyword => word.Contains(keyword, StringComparison.Ordinal))),
            _ => false,
        };
    }
}
