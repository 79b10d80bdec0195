namespace Torc.Cli.Shell.Editing;

/// <summary>The terminal that this process was started on.</summary>
internal sealed class ConsoleTerminal : ITerminal
{
    private const int ColumnsWhenUnknown = 80;

    public int Columns => Console.WindowWidth is > 0 and int columns ? columns : ColumnsWhenUnknown;

    public ConsoleKeyInfo ReadKey() => Console.ReadKey(intercept: true);

    public void Write(string text)
    {
        Console.Out.Write(text);
        Console.Out.Flush();
    }
}
