using System.CommandLine;
using System.Reflection;
using Torc.Cli.Verbs;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Pages;

/// <summary>
/// Writes wrapper scripts for <c>torc</c> and <c>redis-cli</c>, for running the commands in the manual. A command
/// without an address goes to <c>PAGE_PORT</c> instead of the default port, where an unrelated server may be listening.
/// Replies are formatted as on a terminal, unless <c>PAGE_PIPED</c> is set.
/// </summary>
internal static class PagePrograms
{
    private const string AddNoRaw = """[ -n "$PAGE_PIPED" ] || set -- --no-raw "$@" """;

    internal static void WriteTo(string folder)
    {
        var root = (Command)typeof(TorcCommands)
            .GetMethod("Make", BindingFlags.NonPublic | BindingFlags.Static)!.Invoke(null, null)!;
        Write(folder, "torc", $"""
            case " $* " in
                " cli "*) shift; {AddNoRaw}; set -- cli --node "127.0.0.1:$PAGE_PORT" "$@" ;;
                *" --node"[\ =]* | *" --targets"[\ =]*) ;;
                " serve "*) set -- "$@" --stop-with-input ;;
                {string.Join('\n', Cases(root, " "))}
            esac
            exec dotnet '{TorcProcess.Executable}' "$@"
            """);
        Write(folder, "redis-cli", $"""
            {AddNoRaw}
            exec '{Tool.Find("redis-cli")}' -p "$PAGE_PORT" "$@"
            """);
    }

    /// <summary>
    /// Generates the shell <c>case</c> branches that add <c>--node</c>. Subcommands precede their parent, so that the
    /// longest match wins.
    /// </summary>
    private static IEnumerable<string> Cases(Command command, string words, string? inherited = null)
    {
        Option? own = command.Options.FirstOrDefault(static option => option.Name == "--node");
        string? option = own?.Name ?? inherited;
        return command.Subcommands
            .SelectMany(sub => Cases(sub, $"{words}{sub.Name} ", own is { Recursive: true } ? option : inherited))
            .Append(option is null ? $"\"{words}\"*) ;;" : $"\"{words}\"*) set -- \"$@\" \"{option}=127.0.0.1:$PAGE_PORT\" ;;");
    }

    private static void Write(string folder, string name, string script)
    {
        string path = Path.Combine(Directory.CreateDirectory(folder).FullName, name);
        File.WriteAllText(path, $"#!/bin/sh\n{script}\n");
        Tool.Run("chmod", "+x", path).ShouldSucceed();
    }
}
