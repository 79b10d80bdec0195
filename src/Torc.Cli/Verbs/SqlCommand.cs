using System.CommandLine;
using System.Text;
using Torc.Cli.Client;
using Torc.Cli.Shell;
using Torc.Cli.Shell.Editing;
using Torc.Cli.Shell.Sql;
using Torc.Cli.Terminal;
using Torc.Platform.Settings;
using Torc.Platform.Text;

namespace Torc.Cli.Verbs;

/// <summary>
/// <c>torc sql</c>: runs SQL statements through <c>TORC.SQL</c>. It connects and authenticates like <c>torc cli</c>.
/// </summary>
internal static class SqlCommand
{
    internal const string Name = "sql";

    private static readonly ShellOption[] Options =
    [
        new(["--file", "-f"], "FILE", "Run the statements in a file, and stop at the first error.",
            static (options, value) => options with { ScriptPath = value }),
        new(["--csv"], null, "Print rows as CSV, with a header line.", static (options, _) => options with
        {
            Style = ReplyStyle.Csv,
        }),
        new(["--json"], null, "Print rows as JSON, one object per line.", static (options, _) => options with
        {
            Style = ReplyStyle.Json,
        }),
        .. ShellOptions.All.Where(static option => option.Names[0] is "--node" or "--host" or "--port" or "--timeout"
            or "--password" or "--user" || ClientTlsOptions.Options.Any(tls => tls.Name == option.Names[0])),
    ];

    internal static Command Make() => CliCommand.Describe(Name,
        "Run SQL on a node: one statement, a file, or an interactive shell.", "[statement]", Options);

    /// <summary>Parses the command line. Options may appear before or after the statement.</summary>
    internal static (ShellOptions Options, string? Statement) Read(IReadOnlyList<string> words, Func<string, string?> variable)
    {
        ShellOptions options = ShellOptions.Read(words, variable, Name, Options);
        int at = options.OptionWordCount;
        if (options.AsksForHelp || at == words.Count)
            return (options, null);
        options = ShellOptions.Read([.. words.Take(at), .. words.Skip(at + 1)], variable, Name, Options);
        if (!options.AsksForHelp && options.OptionWordCount < words.Count - 1)
            throw new SettingException("the statement must be one argument. Put it in quotes: torc sql 'SELECT 1'.");
        return options.ScriptPath is null
            ? (options, words[at])
            : throw new SettingException("a statement and --file cannot be used together.");
    }

    /// <param name="words">The arguments after <c>torc sql</c>.</param>
    internal static int Run(IReadOnlyList<string> words)
    {
        (ShellOptions options, string? statement) = Read(words, Environment.GetEnvironmentVariable);
        if (options.AsksForHelp)
            return TorcCommands.Make().Parse([Name, "--help"]).Invoke();
        using TextReader? script = statement is not null ? new StringReader(statement) : Script(options.ScriptPath);
        using var client = new SqlClient(options, Console.IsErrorRedirected ? null : Console.Error);
        using var output = new StreamWriter(Console.OpenStandardOutput());
        var terminal = new ConsoleTerminal();
        var runner = new SqlRunner(client, options.Style, output, Console.Error, Console.IsOutputRedirected ? null : terminal);
        try
        {
            client.Connect();
            if (script is not null)
                return runner.RunScript(script, options.ScriptPath);
            var history = new LineHistory(LineHistory.DefaultPath(Environment.GetEnvironmentVariable) is { } path ? path + "-sql" : null);
            return new SqlShell(client, runner, terminal, history).Run();
        }
        catch (Exception error) when (error is NoConnectionException or LostReplyException)
        {
            return CliCommand.ReportConnectionError(error);
        }
        catch (DecoderFallbackException)
        {
            Console.Error.WriteLine($"torc: {options.ScriptPath ?? "the input"} is not UTF-8. "
                + "Statements before the invalid bytes may have been executed.");
            return ExitCode.Failed;
        }
    }

    /// <summary>Opens the script file or standard input. Returns null if the session is interactive.</summary>
    private static StreamReader? Script(string? path)
    {
        if (path is null && !Console.IsInputRedirected && !Console.IsOutputRedirected)
            return null;
        try
        {
            return new StreamReader(path is null or "-" ? Console.OpenStandardInput() : File.OpenRead(path),
                new UTF8Encoding(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true));
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new SettingException($"--file '{path}' cannot be read: {error.Message}");
        }
    }
}
