using System.CommandLine;
using System.CommandLine.Help;
using Torc.Server.Cli.Shell;
using Torc.Server.Cli.Terminal;
using Torc.Server.Platform.Disks;
using Torc.Server.Platform.Settings;
using Torc.Storage.Disk;

namespace Torc.Server.Cli.Verbs;

/// <summary>
/// The command line: what `torc` can be told, in one tree. Every mistake of the caller ends in one line on standard
/// error that names it and says what to do, and exit code 2.
/// </summary>
public static class TorcCommands
{
    public static async Task<int> Run(IReadOnlyList<string> arguments)
    {
        try
        {
            return arguments switch
            {
                [CliCommand.Name, ..] => CliCommand.Run([.. arguments.Skip(1)]),
                [SqlCommand.Name, ..] => SqlCommand.Run([.. arguments.Skip(1)]),
                _ => await RunInTree(arguments),
            };
        }
        catch (SettingException error)
        {
            return Complain(error.Message, error.IsTransient ? ExitCode.Failed : ExitCode.Usage);
        }
        catch (DataDirectoryException error)
        {
            return Complain(error.Message, ExitCode.Data);
        }
        catch (DiskFailedException error)
        {
            return Complain(error.Message, ExitCode.DiskFailed);
        }
        catch (UnwrittenReplyException error)
        {
            return Complain($"{error.Message}. The commands that were sent have been executed.", ExitCode.Failed);
        }
        catch (IOException error)
        {
            return Complain($"input or output failed: {error.Message}", ExitCode.Failed);
        }
    }

    private static async Task<int> RunInTree(IReadOnlyList<string> arguments)
    {
        ParseResult parsed = Make().Parse(
            arguments.Count == 0 ? ["--help"] : arguments, arguments is ["config", ..] ? new ParserConfiguration { ResponseFileTokenReplacer = null } : null); // a value may begin with @
        if ((FindMisspelledOption(parsed) ?? (parsed.Errors.Count > 0 ? Explain(parsed) : null)) is { } mistake)
            return Complain($"{mistake} {Where(parsed)}", ExitCode.Usage);
        return await parsed.InvokeAsync(new InvocationConfiguration { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null });
    }

    internal static RootCommand Make()
    {
        var root = new RootCommand("Torc: a distributed key-value store that works with any Redis client.")
        {
            ServeCommand.Make(),
            DevCommand.Make(),
            SettingsCommand.Make(),
            CertificatesCommand.Make(),
            CliCommand.Make(),
            SqlCommand.Make(),
            ConfigurationCommand.Make(),
            StatusCommand.Make(),
            RingCommand.Make(),
            BackupCommand.Make(),
            HotKeysCommand.Make(),
            RepairCommand.Make(),
            AutoscaleCommand.Make(),
            RestoreCommand.Make(),
            ImportCommand.Make(),
            ExportCommand.Make(),
            InspectCommand.Make(),
            BenchCommand.Make(),
        };
        foreach (Command change in ClusterChangeCommands.Make())
            root.Add(change);
        UseOwnHelp(root);
        return root;
    }

    private static void UseOwnHelp(RootCommand root)
    {
        foreach (Option option in root.Options)
        {
            if (option is HelpOption help)
                help.Action = new HelpWriter();
        }
    }

    private static int Complain(string message, int code)
    {
        Console.Error.WriteLine($"torc: {message}");
        return code;
    }

    /// <summary>
    /// Recognizes the names that redis-cli has for <c>--node</c> and <c>--db</c>. A command that takes a list of words
    /// would otherwise accept them as words, and send them to the default node.
    /// </summary>
    private static string? FindMisspelledOption(ParseResult parsed)
    {
        Command command = parsed.CommandResult.Command;
        IEnumerable<string> suspects = parsed.Errors.Count > 0
            ? parsed.Tokens.Select(static token => token.Value)
            : command.Arguments.Where(static argument => argument.Arity.MaximumNumberOfValues > 1)
                .SelectMany(argument => parsed.GetResult(argument)?.Tokens ?? []).Select(static token => token.Value);
        foreach (string name in suspects.Select(static word => word.Split('=')[0]))
        {
            string? meant = name switch
            {
                "-p" or "--port" or "--host" or "-u" or "--uri" => "--node",
                "-n" or "--database" => "--db",
                _ => null,
            };
            if (command.Options.Any(option => option.Name == meant))
                return $"unknown option {name}. Did you mean {meant}?";
        }
        return null;
    }

    private static string Explain(ParseResult parsed)
    {
        if (parsed.UnmatchedTokens.Count == 0)
            return parsed.Errors[0].Message;
        string unknown = parsed.UnmatchedTokens[0];
        string kind = unknown.StartsWith('-') ? "option" : "command or argument";
        string text = $"unknown {kind} {unknown}.";
        Command command = parsed.CommandResult.Command;
        IEnumerable<string> known = command.Options.Where(static option => !option.Hidden).Select(static option => option.Name)
            .Concat(command.Subcommands.Select(static sub => sub.Name));
        string name = unknown.Split('=')[0];
        string? meant = command.Options.Any(static option => option is SettingOption) ? SettingSuggestion.Of(name.TrimStart('-'))?.Option : null;
        string? nearest = known.Contains(meant) ? meant : NearestName.Of(name, known);
        return nearest is null ? text : $"{text} Did you mean {nearest}?";
    }

    private static string Where(ParseResult parsed)
    {
        Command command = parsed.CommandResult.Command;
        return command is RootCommand ? "See 'torc --help'." : $"See 'torc {HelpWriter.FullName(command)} --help'.";
    }
}
