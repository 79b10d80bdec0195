namespace Torc.Cli.Shell.Editing;

/// <summary>The terminal operations that the line editor uses.</summary>
internal interface ITerminal
{
    int Columns { get; }

    ConsoleKeyInfo ReadKey();

    void Write(string text);
}
