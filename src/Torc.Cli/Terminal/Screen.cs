using System.Globalization;
using Spectre.Console;

namespace Torc.Cli.Terminal;

/// <summary>
/// Helpers for human-readable output. When the output is redirected, tables have no colors and are not limited to a
/// terminal's width.
/// </summary>
internal static class Screen
{
    private const int WidthWithoutTerminal = 200;

    internal static IAnsiConsole Console { get; } = Make();

    internal static Table Table(params ReadOnlySpan<string> columns)
    {
        var table = new Table().Border(TableBorder.Simple);
        foreach (string column in columns)
            table.AddColumn(new TableColumn(Markup.Escape(column)).NoWrap());
        return table;
    }

    /// <summary>
    /// Prints a table at full width, even on a narrower terminal, because a truncated address is useless.
    /// </summary>
    internal static void WriteFullWidth(Table table)
    {
        int width = Console.Profile.Width;
        Console.Profile.Width = Math.Max(width, WidthWithoutTerminal);
        Console.Write(table);
        Console.Profile.Width = width;
    }

    internal static string FormatCount(long value) => value.ToString("N0", CultureInfo.InvariantCulture);

    /// <summary>
    /// Returns the suffix that breaks the replication factor down by data center, such as <c> (dc1:3,dc2:2)</c>, or an
    /// empty string if it is a single number.
    /// </summary>
    internal static string ReplicationSuffix(string replication) => replication.Contains(':', StringComparison.Ordinal) ? $" ({replication})" : "";

    internal static string ColorState(string state) => state switch
    {
        "up" => "[green]up[/]",
        "down" => "[red]down[/]",
        _ => $"[yellow]{Markup.Escape(state)}[/]",
    };

    private static IAnsiConsole Make()
    {
        if (!System.Console.IsOutputRedirected)
            return AnsiConsole.Create(new AnsiConsoleSettings());
        IAnsiConsole plain = AnsiConsole.Create(new AnsiConsoleSettings
        {
            Ansi = AnsiSupport.No,
            ColorSystem = ColorSystemSupport.NoColors,
            Interactive = InteractionSupport.No,
        });
        plain.Profile.Width = WidthWithoutTerminal;
        return plain;
    }
}
