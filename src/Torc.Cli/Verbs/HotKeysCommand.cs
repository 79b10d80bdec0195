using System.CommandLine;
using System.Globalization;
using System.Text;
using Spectre.Console;
using Torc.Base;
using Torc.Cli.Client;
using Torc.Cli.Terminal;
using Torc.Platform.Settings;
using Torc.Platform.Text;
using Torc.Protocols.Resp;

namespace Torc.Cli.Verbs;

/// <summary><c>torc hotkeys</c>: prints the reply to TORC.HOTKEYS as a table.</summary>
internal static class HotKeysCommand
{
    private const int CountMax = 64;
    private const double CpuMicrosPerPercent = 10_000;

    internal static string[] Examples { get; } =
    [
        "torc hotkeys                      the ten most requested keys of the last few seconds",
        "torc hotkeys --by bytes --count 3",
    ];

    internal static Command Make()
    {
        Option<string> node = AccessOptions.Node(ConnectionOptions.LocalHttpAddress);
        var count = new Option<int>("--count")
        {
            Description = $"How many keys to list, up to {CountMax}. Default 10.",
            HelpName = "N",
            DefaultValueFactory = static _ => 10,
        };
        var by = new Option<string>("--by")
        {
            Description = "How to rank the keys: by requests, bytes or cpu. Default requests.",
            HelpName = "WHAT",
            DefaultValueFactory = static _ => "requests",
        };
        var command = new Command("hotkeys", "Show the keys that currently cause the most load.") { node, count, by };
        var access = new AccessOptions(command);
        command.SetAction(parsed => Run(parsed.GetValue(node)!, access.Read(parsed), parsed.GetValue(count), parsed.GetValue(by)!));
        return command;
    }

    private static int Run(string node, NodeAccess access, int count, string by)
    {
        if (count is < 1 or > CountMax)
            throw new SettingException($"--count must be from 1 to {CountMax}, not {count}.");
        if (by is not ("requests" or "bytes" or "cpu"))
            throw new SettingException($"--by must be requests, bytes or cpu, not '{by}'.");
        try
        {
            using var connection = NodeConnection.Open(node, access);
            return Print(connection.Call("TORC.HOTKEYS", "COUNT", $"{count}", "BY", by));
        }
        catch (Exception error) when (error is IOException or RefusedException)
        {
            Console.Error.WriteLine($"torc: {(error as RefusedException)?.Reason ?? error.Message}");
            return ExitCode.Failed;
        }
    }

    private static int Print(RespValue answer)
    {
        Table table = Screen.Table("key", "db", "reads/s", "writes/s", "bytes/s", "CPU", "coalesced");
        foreach (RespValue key in answer["keys"]!.Items)
        {
            long Of(string name) => key[name]!.Integer;
            table.AddRow(
                Markup.Escape(NameOf(key)), $"{Of("db")}", Screen.FormatCount(Of("reads")), Screen.FormatCount(Of("writes")),
                ByteSize.Format(Of("read-bytes") + Of("write-bytes")),
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"{(Of("read-cpu-us") + Of("write-cpu-us")) / CpuMicrosPerPercent:0.0} %"),
                Of("tamed") == 1 ? "yes" : "no"); // "tamed" means that the key's requests are coalesced.
        }
        if (table.Rows.Count == 0)
            Screen.Console.WriteLine("No key was used in the last few seconds.");
        else
            Screen.WriteFullWidth(table);
        IReadOnlyList<RespValue> missing = answer["missing-nodes"]!.Items;
        if (missing.Count == 0)
            return ExitCode.Done;
        Console.Error.WriteLine("torc: the result omits node "
            + $"{string.Join(", ", missing.Select(static id => id.Integer))}, which is down or not upgraded yet. "
            + "See 'torc status'.");
        return ExitCode.Failed;
    }

    /// <summary>Formats a key's name. "cut" in the reply means that the node truncated a long name.</summary>
    internal static string NameOf(RespValue key)
    {
        if (key["key"] is not { IsNull: false } name)
            return "(no permission to read)";
        using var quoted = new ByteWriter();
        QuotedText.Write(quoted, name.Bytes.Span);
        return Encoding.UTF8.GetString(quoted.Written) + (key["cut"]!.Integer == 1 ? "…" : "");
    }
}
