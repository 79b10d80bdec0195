using System.CommandLine;
using System.Globalization;
using Spectre.Console;
using Torc.Cli.Client;
using Torc.Cli.Terminal;
using Torc.Platform.Settings;
using Torc.Protocols.Resp;

namespace Torc.Cli.Verbs;

/// <summary><c>torc conflicts</c>: prints the reply to TORC.CONFLICTS as a table.</summary>
internal static class ConflictsCommand
{
    private const int CountMax = 100_000;

    internal static string[] Examples { get; } =
    [
        "torc conflicts                    the last 100 keys that lost writes to another data center",
        "torc conflicts --count 10000",
    ];

    internal static Command Make()
    {
        Option<string> node = AccessOptions.Node(ConnectionOptions.LocalHttpAddress);
        var count = new Option<int>("--count")
        {
            Description = $"How many keys to list, up to {CountMax}. Default 100.",
            HelpName = "N",
            DefaultValueFactory = static _ => 100,
        };
        var command = new Command("conflicts", "Show the keys that lost writes in active-active databases.")
        {
            node, count,
        };
        var access = new AccessOptions(command);
        command.SetAction(parsed => Run(parsed.GetValue(node)!, access.Read(parsed), parsed.GetValue(count)));
        return command;
    }

    private static int Run(string node, NodeAccess access, int count)
    {
        if (count is < 1 or > CountMax)
            throw new SettingException($"--count must be from 1 to {CountMax}, not {count}.");
        try
        {
            using var connection = NodeConnection.Open(node, access);
            return Print(connection.Call("TORC.CONFLICTS", "COUNT", $"{count}"));
        }
        catch (Exception error) when (error is IOException or RefusedException)
        {
            Console.Error.WriteLine($"torc: {(error as RefusedException)?.Reason ?? error.Message}");
            return ExitCode.Failed;
        }
    }

    private static int Print(RespValue answer)
    {
        Table table = Screen.Table("key", "db", "written in", "lost writes", "last lost write");
        foreach (RespValue key in answer["keys"]!.Items)
        {
            var written = DateTimeOffset.FromUnixTimeMilliseconds(key["last-write-ms"]!.Integer);
            table.AddRow(
                Markup.Escape(HotKeysCommand.NameOf(key)), $"{key["db"]!.Integer}", Markup.Escape(key["dc"]!.Text),
                Screen.FormatCount(key["lost-writes"]!.Integer), written.ToString("u", CultureInfo.InvariantCulture));
        }
        if (table.Rows.Count == 0)
            Screen.Console.WriteLine("No node has recorded a conflict within conflict-retention-hours.");
        else
            Screen.WriteFullWidth(table);
        if (answer["more"]!.Integer == 1)
            Screen.Console.WriteLine("There are more keys. Use --count to list them.");
        if (answer["overflowed"]!.Integer == 1)
            Screen.Console.WriteLine("Some nodes had too many conflicts, and no longer know their oldest keys.");
        IReadOnlyList<RespValue> missing = answer["missing-nodes"]!.Items;
        if (missing.Count == 0)
            return ExitCode.Done;
        Console.Error.WriteLine("torc: the result omits node "
            + $"{string.Join(", ", missing.Select(static id => id.Integer))}, which did not respond. "
            + "See 'torc status'.");
        return ExitCode.Failed;
    }
}
