using Spectre.Console;
using Torc.Base;
using Torc.Cli.Client;
using Torc.Cli.Terminal;
using Torc.Node.Replication.Feeds;
using Torc.Platform.Text;
using Torc.Protocols.Resp;
using Torc.Services.Backups.Repository;

namespace Torc.Cli.Feeds;

/// <summary>Prints the feeds and their consumer groups. A feed that cannot be read does not hide the others.</summary>
internal static class FeedList
{
    internal static int Print(NodeConnection node, bool asJson)
    {
        if (asJson)
            node.Call("HELLO", "3");
        IReadOnlyList<RespValue> names = node.Call("TORC.FEED", "LIST").Items;
        List<RespValue> feeds = [];
        foreach (RespValue name in names)
        {
            try
            {
                feeds.Add(node.Call("TORC.FEED", "INFO", name.Text));
            }
            catch (RefusedException error)
            {
                Console.Error.WriteLine($"torc: feed {name.Text}: {error.Reason}");
            }
        }
        if (asJson)
            PrintJson(feeds);
        else if (names.Count == 0)
            Screen.Console.WriteLine("There are no feeds. Use 'torc feed create' to add one.");
        else
            PrintTables(feeds);
        return feeds.Count == names.Count ? ExitCode.Done : ExitCode.Failed;
    }

    private static void PrintJson(List<RespValue> feeds)
    {
        using var lines = new ByteWriter();
        foreach (RespValue info in feeds)
            ReplyText.Write(lines, info, ReplyStyle.Json, isMultilineText: false);
        using Stream output = Console.OpenStandardOutput();
        output.Write(lines.Written);
    }

    private static void PrintTables(List<RespValue> feeds)
    {
        Table sizes = Screen.Table("feed", "db", "keys", "values", "state", "streams", "entries", "size", "retention");
        Table groups = Screen.Table("feed", "consumer group", "unread", "lag", "pending", "lost entries");
        foreach (RespValue info in feeds)
        {
            var feed = FeedReport.Of(info);
            sizes.AddRow(
                feed.Name, $"{info["db"]!.Integer}", Escaped($"{info["prefix"]!.Text}*"), info["values"]!.Text,
                info["state"]!.Text, $"{info["streams"]!.Items.Count}", Screen.FormatCount(feed.Entries),
                ByteSize.Format(feed.Bytes),
                $"{TimeFormat.Duration(info["max-age"]!.Integer * 1000)}, {ByteSize.Format(feed.MaxBytes)}");
            foreach (FeedGroupReport group in feed.Groups)
            {
                groups.AddRow(
                    feed.Name, Escaped(group.Name), Screen.FormatCount(group.Lag), $"{Screen.FormatCount(group.LagMs / 1000)} s",
                    Screen.FormatCount(group.Pending), group.HasGap ? "[red]yes[/]" : "no");
            }
        }
        Screen.WriteFullWidth(sizes);
        if (groups.Rows.Count > 0)
            Screen.WriteFullWidth(groups);
    }

    private static string Escaped(string text) => Markup.Escape(TerminalEscaping.Text(text));
}
