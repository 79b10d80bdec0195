using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Text;

namespace Torc.Platform.Runtime;

/// <summary>The parts of the Windows console API that .NET does not expose.</summary>
[SupportedOSPlatform("windows")]
internal static partial class WindowsConsole
{
    private const int StandardOutput = -11; // STD_OUTPUT_HANDLE
    private const uint EscapeSequences = 4; // ENABLE_VIRTUAL_TERMINAL_PROCESSING

    internal static nint OutputHandle => GetStdHandle(StandardOutput);

    /// <summary>Selects UTF-8 output and enables ANSI escape sequences, which are the defaults elsewhere.</summary>
    internal static void Configure()
    {
        if (GetConsoleMode(OutputHandle, out uint mode) != 0)
            _ = SetConsoleMode(OutputHandle, mode | EscapeSequences);
        var utf8 = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);
        try
        {
            Console.OutputEncoding = utf8;
        }
        catch (IOException)
        {
            // The process has no console, so its output goes to files or pipes.
            Console.SetOut(new StreamWriter(Console.OpenStandardOutput(), utf8) { AutoFlush = true });
            Console.SetError(new StreamWriter(Console.OpenStandardError(), utf8) { AutoFlush = true });
        }
    }

    [LibraryImport("kernel32")]
    private static partial nint GetStdHandle(int stream);

    [LibraryImport("kernel32")]
    private static partial int GetConsoleMode(nint console, out uint mode);

    [LibraryImport("kernel32")]
    private static partial int SetConsoleMode(nint console, uint mode);
}
