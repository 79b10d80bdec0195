using System.Text;
using System.Text.RegularExpressions;
using Torc.Platform.Settings;
using Torc.Tests.Architecture;

namespace Torc.Tests.Platform.Settings;

/// <summary>
/// Generates docs/operations/settings.md from the table of settings. Set TORC_REWRITE_GOLDEN=1 to update the page.
/// </summary>
public sealed class SettingsPageTests
{
    private const string Introduction = """
        # Settings

        You can give each setting in three ways. In order of precedence, they are:

        1. A command-line option: `--peer-port 7379`.
        2. An environment variable: `TORC_PEER_PORT=7379`. Quotes around the value are removed.
        3. A line in the file that `--config` or `TORC_CONFIG` names: `peer-port = 7379`.

        Sizes accept `kb`, `mb` and `gb`, which are powers of 1,024. `CONFIG GET` shows the value that is in effect.

        A node does not start if a setting is invalid. To check your settings first, run `torc settings` with the
        options that you would give to `torc serve`. It prints each value and its source.

        ## The settings file

        Write one setting per line, as `name = value` or, as in redis.conf, `name value`. Names are case-insensitive,
        and each setting may appear only once. `#` starts a comment at the start of a line or after white space. The
        file must be UTF-8, or UTF-16 with a byte-order mark.

        | Line | Value |
        | --- | --- |
        | `requirepass = a#1 #2` | `a#1` |
        | `requirepass = 'a #1'` | `a #1` |
        | `requirepass = "say \"a\\b\""` | `say "a\b"`. Double quotes also allow `\n`, `\r`, `\t` and `\xHH` |
        | `requirepass = ""` | Empty |
        | `data = ~/db` | `db` in your home directory |

        ## Changing a setting

        The last column of each table says when a new value takes effect:

        - **Immediately.** `CONFIG SET name value` changes one node until it stops, and `CONFIG REWRITE` saves the
          change to its file. You can also edit the file and send the node `SIGHUP`. The node then logs which settings
          changed and which need a restart. If the file has an error, nothing changes.
        - **On restart.** Change the option, variable or line, and restart the node.
        - **At creation.** The value is stored when the cluster or the data directory is created. If you configure
          another value later, the node logs the stored value at startup, and how to change it.

        You can [change passwords and secrets](secrets.md) without an outage.

        """;

    private const string OldNamesIntroduction = """

        ## Old names

        Torc 0.1 used other names for these settings. The old names work everywhere, and `CONFIG GET` reports both.
        Keep the old names for as long as you may roll back, because Torc 0.1 rejects the new names in options and
        files, and can ignore them in environment variables. For the same reason, `CONFIG REWRITE` uses the old name
        when it adds a line.

        | Setting | Old name |
        | --- | --- |

        """;

    [Fact]
    public void The_settings_page_matches_the_settings_table()
    {
        string path = Path.Combine(Repository.Root, "docs", "operations", "settings.md");
        string page = Page();
        if (Environment.GetEnvironmentVariable("TORC_REWRITE_GOLDEN") == "1")
            File.WriteAllText(path, page);
        File.ReadAllText(path).ShouldBe(page);
    }

    private static string Page()
    {
        var page = new StringBuilder(Unwrap(Introduction));
        foreach (IGrouping<string, Setting> group in SettingTable.All.GroupBy(static setting => setting.Group))
        {
            page.Append($"\n## {group.Key}\n\n| Setting | Default | Values | Description | Takes effect |\n");
            page.Append("| --- | --- | --- | --- | --- |\n");
            foreach (Setting setting in group)
                page.Append(
                    $"| `{setting.Name}` | {Code(setting.Default)} | {setting.Range.Replace("|", "\\|")} | "
                    + $"{setting.Meaning} | {TakesEffect(setting)} |\n");
        }
        page.Append(Unwrap(OldNamesIntroduction));
        foreach (Setting setting in SettingTable.All.Where(static setting => setting.OldName is not null))
            page.Append($"| `{setting.Name}` | `{setting.OldName}` |\n");
        return page.ToString();
    }

    /// <summary>Joins the lines of each paragraph and list item, because the manual is not hard-wrapped.</summary>
    private static string Unwrap(string text) => Regex.Replace(text, @"(?<=\S)\n *(?=[A-Za-z])", " ");

    private static string TakesEffect(Setting setting) =>
        setting.IsRuntimeMutable ? "Immediately" : setting.IsFixedAtCreation ? "At creation" : "On restart";

    private static string Code(string text) => text.Length == 0 ? "" : $"`{text}`";
}
