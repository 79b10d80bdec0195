using System.CommandLine;
using System.CommandLine.Help;
using Torc.Cli.Shell;
using Torc.Cli.Terminal;
using Torc.Platform.Disks;
using Torc.Platform.Runtime;
using Torc.Platform.Settings;
using Torc.Storage.Disk;

namespace Torc.Cli.Verbs;

/// <summary>
/// Defines and dispatches all <c>torc</c> subcommands. A usage error prints one line on standard error, which describes
/// the mistake and how to fix it, and exits with code 2.
/// </summary>
public static class TorcCommands
{
    public static async Task<int> Run(IReadOnlyList<string> arguments)
    {
        LibcGuard.Install(Environment.FailFast);
        if (OperatingSystem.IsWindows())
            WindowsConsole.Configure();
        try
        {
            return arguments switch
            {
                [CliCommand.Name, ..] => CliCommand.Run([.. arguments.Skip(1)]),
                [SqlCommand.Name, ..] => SqlCommand.Run([.. arguments.Skip(1)]),
                _ => await ParseAndRun(arguments),
            };
        }
        catch (SettingException error)
        {
            return ReportError(error.Message, error.IsTransient ? ExitCode.Failed : ExitCode.Usage);
        }
        catch (DataDirectoryException error)
        {
            return ReportError(error.Message, ExitCode.BadDataDirectory);
        }
        catch (DiskFailedException error)
        {
            return ReportError(error.Message, ExitCode.DiskFailed);
        }
        catch (ReplyOutputException error)
        {
            return ReportError($"{error.Message}. The commands that were sent have been executed.", ExitCode.Failed);
        }
        catch (IOException error)
        {
            return ReportError($"input or output failed: {error.Message}", ExitCode.Failed);
        }
    }

    private static async Task<int> ParseAndRun(IReadOnlyList<string> arguments)
    {
        ParseResult parsed = Make().Parse(
            arguments.Count == 0 ? ["--help"] : arguments,
            // Response files are disabled for torc config, because a value may begin with @.
            arguments is ["config", ..] ? new ParserConfiguration { ResponseFileTokenReplacer = null } : null);
        if (UsageErrors.Find(parsed) is { } mistake)
            return ReportError($"{mistake} {HelpHint(parsed)}", ExitCode.Usage);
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
            FeedCommand.Make(),
            StatusCommand.Make(),
            RingCommand.Make(),
            BackupCommand.Make(),
            HotKeysCommand.Make(),
            ConflictsCommand.Make(),
            RepairCommand.Make(),
            AutoscaleCommand.Make(),
            RestoreCommand.Make(),
            CheckCommand.Make(),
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

    private static int ReportError(string message, int code)
    {
        Console.Error.WriteLine($"torc: {message}");
        return code;
    }

    private static string HelpHint(ParseResult parsed)
    {
        Command command = parsed.CommandResult.Command;
        return command is RootCommand ? "See 'torc --help'." : $"See 'torc {HelpWriter.FullName(command)} --help'.";
    }
}
