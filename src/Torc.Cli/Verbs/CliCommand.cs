using System.CommandLine;
using System.Text;
using Torc.Base;
using Torc.Cli.Client;
using Torc.Cli.Shell;
using Torc.Cli.Shell.Editing;
using Torc.Cli.Terminal;
using Torc.Platform.Settings;
using Torc.Platform.Text;
using Torc.Protocols.Resp;

namespace Torc.Cli.Verbs;

/// <summary>
/// <c>torc cli</c>: a shell for any Redis-compatible server. It parses its own arguments, because everything after the
/// options belongs to the Redis command, and because building the full command-line parser takes longer than a GET.
/// </summary>
internal static class CliCommand
{
    internal const string Name = ShellOptions.Verb;

    /// <summary>Builds the command's definition, which is used only for the help text.</summary>
    internal static Command Make() => Describe(Name,
        "Run a command, or an interactive shell, on a node or any Redis server.", "[command...]", ShellOptions.All);

    /// <summary>Builds a help-only definition for a command that parses its own arguments.</summary>
    internal static Command Describe(string name, string summary, string argument, IEnumerable<ShellOption> options)
    {
        var command = new Command(name, summary)
        {
            new Argument<string[]>(argument) { Arity = ArgumentArity.ZeroOrMore, HelpName = argument },
        };
        foreach (ShellOption option in options)
        {
            // The parser reserves -h for help.
            string[] aliases = [.. option.Names[1..].Where(static alias => alias != "-h")];
            command.Add(option.Value is null
                ? new Option<bool>(option.Names[0], aliases) { Description = option.Description }
                : new Option<string>(option.Names[0], aliases)
                {
                    Description = option.Description,
                    HelpName = option.Value,
                });
        }
        return command;
    }

    /// <param name="words">The arguments after <c>torc cli</c>.</param>
    internal static int Run(IReadOnlyList<string> words)
    {
        ShellOptions options = ShellOptions.Read(words, Environment.GetEnvironmentVariable);
        if (options.AsksForHelp)
            return TorcCommands.Make().Parse([Name, "--help"]).Invoke();
        var session = new SessionState(options);
        using var link = new ServerLink(new HostAndPort(options.Host, options.Port), session, static problem => Console.Error.WriteLine($"torc: {problem}"));
        ReplyStyle style = options.Style != ReplyStyle.Auto ? options.Style : Console.IsOutputRedirected ? ReplyStyle.Raw : ReplyStyle.Readable;
        using Stream output = Console.OpenStandardOutput();
        var runner = new CommandRunner(link, style, output);
        try
        {
            if (options.IsScanMode)
                return runner.Scan(options.ScanPattern, options.ScanCount);
            if (options.OptionWordCount < words.Count)
                return RunOnce(runner, words, options);
            if (Console.IsInputRedirected || Console.IsOutputRedirected)
                return PipedCommands.Run(runner, Console.OpenStandardInput(), output);
            var history = new LineHistory(LineHistory.DefaultPath(Environment.GetEnvironmentVariable));
            return new InteractiveShell(link, session, runner, new ConsoleTerminal(), history, Console.Out).Run();
        }
        catch (Exception error) when (error is NoConnectionException or LostReplyException)
        {
            return ReportConnectionError(error);
        }
    }

    /// <summary>Reports a failed or lost connection, and returns the exit code.</summary>
    internal static int ReportConnectionError(Exception error)
    {
        string advice = error is NoConnectionException { InnerException: ConnectFailedException }
            ? " Is it running? Use --node to connect to another server."
            : "";
        Console.Error.WriteLine($"torc: {error.Message}.{advice}");
        return ExitCode.NoConnection;
    }

    private static int RunOnce(CommandRunner runner, IReadOnlyList<string> words, ShellOptions options)
    {
        using var command = new CommandBuffer();
        foreach (byte[] word in CommandLineBytes.Of(words).Skip(options.OptionWordCount))
            command.Add(word);
        if (options.ReadsLastArgumentFromStdin)
        {
            using var input = new MemoryStream();
            using Stream from = Console.OpenStandardInput();
            from.CopyTo(input);
            command.Add(input.GetBuffer().AsSpan(0, (int)input.Length));
        }
        return runner.Run(command);
    }
}

/// <summary>
/// Recovers the raw bytes of command-line arguments. The runtime decodes arguments as text, which loses bytes that are
/// not valid UTF-8. Only Linux has the raw bytes.
/// </summary>
internal static class CommandLineBytes
{
    private const char ReplacementChar = '\uFFFD';
    private const string OwnCommandLine = "/proc/self/cmdline";

    /// <param name="words">The last arguments of this process.</param>
    internal static IEnumerable<byte[]> Of(IReadOnlyList<string> words)
    {
        if (words.Any(static word => word.Contains(ReplacementChar, StringComparison.Ordinal))
            && !PortableMode.IsOn && File.Exists(OwnCommandLine))
        {
            byte[] all = File.ReadAllBytes(OwnCommandLine);
            var given = new List<byte[]>();
            for (int start = 0; start < all.Length;)
            {
                int length = all.AsSpan(start).IndexOf((byte)0);
                given.Add(all.AsSpan(start, length).ToArray());
                start += length + 1;
            }
            return given.TakeLast(words.Count);
        }
        return words.Select(Encoding.UTF8.GetBytes);
    }
}
