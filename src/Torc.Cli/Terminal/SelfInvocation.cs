using System.Text;
using Torc.Base;

namespace Torc.Cli.Terminal;

/// <summary>
/// Determines how to invoke this program again, either as a child process or in a command suggested to the user. The
/// user may have started it as <c>torc</c>, by its path, through <c>dotnet</c>, or from a source checkout.
/// </summary>
internal static class SelfInvocation
{
    private const string Library = "torc.dll";

    /// <summary>The file at the root of a source checkout that runs the local build.</summary>
    private static readonly string Launcher = OperatingSystem.IsWindows() ? "torc.exe" : "torc";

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
        char separator = Path.DirectorySeparatorChar;
        string[] parts = Path.TrimEndingDirectorySeparator(programDirectory).Split('/', separator);
        if (parts is [.. string[] root, "src", "Torc.Server", "bin", "Release", _]
            && Path.Combine(string.Join(separator, root), Launcher) is { } launcher && File.Exists(launcher))
        {
            string relative = Path.GetRelativePath(shellDirectory, launcher);
            if (relative.StartsWith($"..{separator}..", StringComparison.Ordinal))
                return Quoted(launcher);
            return Quoted(relative == Launcher ? Path.Combine(".", Launcher) : relative);
        }
        return start.Count == 0 ? "torc" : string.Join(' ', start.Select(Quoted));
    }

    private static string[] ReadStart()
    {
        if (PortableMode.IsOn || !File.Exists(CommandLineFile))
        {
            (string file, string[] first) = Executable();
            return first.Length == 0 ? [file] : ["dotnet", .. first];
        }
        string[] all = Encoding.UTF8.GetString(File.ReadAllBytes(CommandLineFile)).TrimEnd('\0').Split('\0');
        int own = Environment.GetCommandLineArgs().Length - 1;
        return all[..Math.Max(0, all.Length - own)];
    }

    /// <summary>Quotes text if necessary, so that the system's shell treats it as one word.</summary>
    internal static string Quoted(string word)
    {
        string plain = OperatingSystem.IsWindows() ? @"\/._-+=:~" : "/._-+=:,@%~";
        if (word.Length > 0 && word.All(letter => char.IsLetterOrDigit(letter) || plain.AsSpan().Contains(letter)))
            return word;
        return OperatingSystem.IsWindows()
            ? $"\"{word.Replace("\"", "\"\"", StringComparison.Ordinal)}\""
            : $"'{word.Replace("'", "'\\''", StringComparison.Ordinal)}'";
    }
}
