using System.Text;
using Torc.Platform.Settings;
using Torc.Tests.Architecture;

namespace Torc.Tests.Platform.Settings;

/// <summary>
/// Generates docs/operations/settings.md from the table of settings. Set TORC_REWRITE_GOLDEN=1 to update the page.
/// </summary>
public sealed class SettingsPageTests
{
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
        var page = new StringBuilder();
        page.Append(
            """
            # Settings of a node

            What counts is an option (`--peer-port 7379`), else an environment variable (`TORC_PEER_PORT=7379`), else a line of the
            file that `--config` or `TORC_CONFIG` names (`peer-port = 7379`), else the default.
            Sizes take `kb`, `mb`, `gb` (powers of 1,024). `CONFIG GET` shows what counts.
            A mistake stops the start. `torc settings` with the options of `torc serve` looks for mistakes, and shows what each setting is and where it was given.

            ## The file

            The file is UTF-8, or UTF-16 with a byte-order mark. A line is `name = value` or, as in redis.conf, `name value`, with the name in any letter case.
            A setting that is given twice is a mistake. `#` begins a comment at the beginning of a line and after white space. Quotes enclose a value:

            | line | value |
            | --- | --- |
            | `requirepass = a#1 #2` | `a#1` |
            | `requirepass = 'a #1'` | `a #1` |
            | `requirepass = "say \"a\\b\""` | `say "a\b"`; in double quotes also `\n`, `\r`, `\t`, `\xHH` |
            | `requirepass = ""` | none |
            | `data = ~/db` | `db` in the home directory |

            A variable may have quotes around its value too, since some programs leave them there.
            The first version took quotes and comments as part of a value. A password or secret written so still counts as that version read it, too, and the log says so:
            change the line when all nodes run a later version. Where that version made a data directory with quotes or a comment in its name, the node does not start, and says how to move it.

            ## Changing them

            | counts | what to do |
            | --- | --- |
            | at once | `CONFIG SET name value`, for one node until it stops; `CONFIG REWRITE` writes it into the file. Or change the file and send the node `SIGHUP` |
            | start | change it where it was given, and restart the node |
            | made | the cluster or the data directory has it from when it was made. The node says at its start what counts and which command changes it |

            After `SIGHUP` the log says what changed and what needs a restart. A file with a mistake changes nothing.
            [secrets.md](secrets.md) says how to change passwords and secrets without an outage.

            """);
        foreach (IGrouping<string, Setting> group in SettingTable.All.GroupBy(static setting => setting.Group))
        {
            page.Append($"\n## {group.Key}\n\n| setting | default | range | meaning | counts |\n| --- | --- | --- | --- | --- |\n");
            foreach (Setting setting in group)
                page.Append(
                    $"| `{setting.Name}` | {Code(setting.Default)} | {setting.Range.Replace("|", "\\|")} | "
                    + $"{setting.Meaning} | {(setting.IsLive ? "at once" : setting.IsFixed ? "made" : "start")} |\n");
        }
        return page.ToString();
    }

    private static string Code(string text) => text.Length == 0 ? "" : $"`{text}`";
}
