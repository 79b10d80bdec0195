using System.Text;

namespace Torc.Cli.Terminal;

/// <summary>
/// Determines how to invoke this program again, either as a child process or in a command suggested to the user. The
/// user may have started it as <c>torc</c>, by its path, through <c>dotnet</c>, or from a source checkout.
/// </summary>
internal static class SelfInvocation
{
    private const string Library = "torc.dll";

    /// <summary>The script at the root of a source checkout that runs the local build.</summary>
    private const string Launcher = "torc";

    private const string CommandLineFile = "/proc/self/cmdline";

    /// <summary>
    /// Returns the executable and the arguments that precede torc's own: either <c>torc</c> alone, or <c>dotnet
    /// torc.dll</c>.
    /// </summary>
    internal static (string File, string[] First) Executable()
    {
        string self = Environment.ProcessPath ?? throw new InvalidOperationException("the path of this executable is unknown");
        bool isHost = Path.GetFileNameWithoutExtension(self).Equals("dotnet", StringComparison.OrdinalIgnoreCase);
        return (self, isHost ? [Path.Combine(AppContext.BaseDirectory, Library)] : []);
    }

    /// <summary>The shell command that runs <c>torc</c> from the user's current directory.</summary>
    internal static string ShellCommand { get; } = Find(AppContext.BaseDirectory,
        Environment.GetEnvironmentVariable("PWD") ?? Environment.CurrentDirectory, ReadStart());

    /// <param name="programDirectory">Where the program's files are.</param>
    /// <param name="shellDirectory">
    /// The user's working directory. Under <c>dotnet run</c>, it differs from that of the process.
    /// </param>
    /// <param name="start">The command line up to torc's own arguments.</param>
    internal static string Find(string programDirectory, string shellDirectory, IReadOnlyList<string> start)
    {
        // A checkout's Release build is in src/Torc.Server/bin/Release/net10.0.
        string[] parts = programDirectory.TrimEnd('/').Split('/');
        if (parts is [.. string[] root, "src", "Torc.Server", "bin", "Release", _]
            && Path.Combine(string.Join('/', root), Launcher) is { } launcher && File.Exists(launcher))
        {
            string relative = Path.GetRelativePath(shellDirectory, launcher);
            return Quoted(relative.StartsWith("../..", StringComparison.Ordinal) ? launcher : relative.Contains('/', StringComparison.Ordinal) ? relative : "./" + relative);
        }
        return start.Count == 0 ? "torc" : string.Join(' ', start.Select(Quoted));
    }

    private static string[] ReadStart()
    {
        if (!File.Exists(CommandLineFile))
            return [];
        string[] all = Encoding.UTF8.GetString(File.ReadAllBytes(CommandLineFile)).TrimEnd('\0').Split('\0');
        int own = Environment.GetCommandLineArgs().Length - 1;
        return all[..Math.Max(0, all.Length - own)];
    }

    /// <summary>Quotes text if necessary, so that a POSIX shell treats it as one word.</summary>
    internal static string Quoted(string word) =>
        word.Length > 0 && word.All(static letter => char.IsLetterOrDigit(letter) || "/._-+=:,@%~".Contains(letter, StringComparison.Ordinal))
            ? word
            : $"'{word.Replace("'", "'\\''", StringComparison.Ordinal)}'";
}
