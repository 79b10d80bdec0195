using System.Text.RegularExpressions;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.Tests.Pages;

namespace Torc.SystemTests.Pages;

/// <summary>
/// The terminal of somebody who follows a page of <c>docs/operations</c>: it gives the page's commands to a shell, and holds their output against the page,
/// apart from what is <see cref="Varying"/>. With TORC_REWRITE_GOLDEN=1 it writes the output into the page instead.
/// On a page node i has the ports 6379 + i, 7379 + i, 8379 + i and 16379 + i, and its data in <c>/home/me/torc-data/node-i</c>.
/// </summary>
internal sealed class PageTerminal : IDisposable
{
    private const string Home = "/home/me";
    private readonly TemporaryDirectory _root = new();
    private readonly Dictionary<string, string> _realOf = [];
    private readonly List<TorcProcess> _started = [];

    /// <param name="nodes">Commands go to the first, unless they name another.</param>
    internal PageTerminal(params IEnumerable<TorcNode> nodes)
    {
        Folder = Directory.CreateDirectory(_root.Sub("home")).FullName;
        PagePrograms.WriteTo(_root.Sub("bin"));
        Alias(Home, Folder);
        Port = nodes.FirstOrDefault()?.Port ?? FreePorts.Take();
        foreach (TorcNode node in nodes)
            Add(node);
    }

    /// <summary>Where commands run.</summary>
    internal string Folder { get; }

    /// <summary>The port for Redis clients of the node that commands go to.</summary>
    internal int Port { get; set; }

    /// <summary>A pattern for progress lines that only a slow run prints, and that pages therefore omit.</summary>
    internal string? ProgressLines { get; init; }

    /// <summary>What is exported in this terminal.</summary>
    internal Dictionary<string, string> Variables { get; } = [];

    /// <param name="number">Which node it is on the page; null: its own.</param>
    internal void Add(TorcNode node, int? number = null)
    {
        foreach ((int shown, int real) in new[] { (6379, node.Port), (7379, node.PeerPort), (8379, node.HttpPort), (16379, node.ClusterPort) })
            Alias($"{shown + (number ?? node.Id)}", $"{real}");
        Alias($"{Home}/torc-data/node-{number ?? node.Id}", node.Directory);
    }

    /// <summary>A node that a command starts gets the ports of this one.</summary>
    internal void ExportPortsOf(TorcNode node)
    {
        foreach ((string name, string value) in node.PortVariables)
            Variables[name] = value;
    }

    /// <summary>So many nodes of <c>torc dev</c> get free ports. Returns the first one's for Redis clients.</summary>
    internal int ExportDevPorts(int nodes)
    {
        foreach ((string name, int shown) in new[] { ("PORT", 6379), ("PEER_PORT", 7379), ("HTTP_PORT", 8379), ("CLUSTER_PORT", 16379), ("SQL_PORT", 5433) })
        {
            int first = FreePorts.Take(nodes);
            Variables["TORC_" + name] = $"{first}";
            for (int node = 0; node < nodes; node++)
                Alias($"{shown + node}", $"{first + node}");
        }
        return int.Parse(Variables["TORC_PORT"]);
    }

    /// <summary>A port, a path or another word of pages stands for one of this run, in commands and in output. Of two for the same, output gets the later one.</summary>
    internal void Alias(string shown, string real) => _realOf[shown] = real;

    /// <summary>Runs a command of a page to its end. Returns the output as it was written.</summary>
    /// <param name="place"><c>page.md</c> or <c>page.md#section</c>.</param>
    /// <param name="command">Its beginning.</param>
    /// <param name="until">A pattern: the command is repeated until its output has it, and is what the page shows.</param>
    /// <param name="varies">A pattern for what else differs from run to run.</param>
    internal string Take(string place, string command, int exitCode = 0, string? until = null, string? varies = null)
    {
        string line = new OperatorPage(Checkout.Root, place).Find(place, command).Command, output = "";
        Wait.UntilHolds(
            () =>
            {
                output = Run(line, exitCode);
                output.ShouldMatch(until ?? "");
                Hold(place, command, output, varies);
            },
            until is null ? TimeSpan.Zero : Wait.Patience);
        return output;
    }

    /// <summary>Starts a command that goes on, and takes its output up to the line that has the pattern <paramref name="until"/>. It ends with the terminal.</summary>
    internal TorcProcess Start(string place, string command, string until, string? varies = null)
    {
        TorcProcess process = Shell("exec " + new OperatorPage(Checkout.Root, place).Find(place, command).Command);
        _started.Add(process);
        Wait.Until($"'{until}' from {command}", () => process.HasExited || Regex.IsMatch(process.Output, until), TimeSpan.FromMinutes(2), () => process.Output);
        process.Output.ShouldMatch(until);
        Hold(place, command, Regex.Match(process.Output, $@"\A(?s:.*?)(?:{until}).*").Value, varies);
        return process;
    }

    /// <summary>Takes the first line of a log that has the pattern <paramref name="line"/>, once there is one.</summary>
    internal void TakeLog(string place, Func<string> log, string line, string? varies = null)
    {
        Wait.UntilHolds(() => log().ShouldMatch(line));
        Hold(place, "", Regex.Match(log(), $".*(?:{line}).*").Value, varies);
    }

    /// <summary>Runs a line that no page shows.</summary>
    internal string Run(string line, int exitCode = 0)
    {
        using TorcProcess process = Shell(line);
        process.WaitForExit(TimeSpan.FromMinutes(2)).ShouldBe(exitCode, $"{line}\n{process.Output}");
        return process.Output;
    }

    public void Dispose()
    {
        foreach (TorcProcess process in Enumerable.Reverse(_started))
        {
            using (process)
            {
                if (!process.HasExited)
                    process.Stop();
            }
        }
        _root.Dispose();
    }

    private TorcProcess Shell(string line) => TorcProcess.StartOther("env", Folder,
    [
        $"PATH={_root.Sub("bin")}:{Tool.SearchPath}", $"PAGE_PORT={Port}", $"PAGE_PIPED={(Regex.IsMatch(line, " [|>] ") ? "1" : "")}", "no_proxy=*", "TERM=dumb", "KUBECONFIG=/dev/null",
        .. Variables.Select(static pair => $"{pair.Key}={pair.Value}"),
        "bash", "-o", "pipefail", "-c", "exec 2>&1; " + Translate(line, _realOf, keepsColumns: false),
    ]);

    private void Hold(string place, string command, string output, string? varies)
    {
        var page = new OperatorPage(Checkout.Root, place);
        Shown shown = page.Find(place, command);
        Dictionary<string, string> shownOf = _realOf.Reverse().DistinctBy(static pair => pair.Value).ToDictionary(static pair => pair.Value, static pair => pair.Key);
        shownOf[$"dotnet {TorcProcess.Executable}"] = "torc";
        string[] lines = [.. Regex.Matches(Translate(output, shownOf, keepsColumns: true), @"(?m)^.*\S").Select(static line => line.Value)];
        lines = [.. lines.Where(line => ProgressLines is null || !Regex.IsMatch(line, ProgressLines))];
        if (Environment.GetEnvironmentVariable("TORC_REWRITE_GOLDEN") == "1")
            page.Rewrite(shown, lines);
        else
            Varying.Mask(lines, varies).ShouldBe(Varying.Mask(page.Lines[shown.Start..shown.End], varies), $"{place}: '{shown.Command}' says something else now. TORC_REWRITE_GOLDEN=1 writes it into the page:\n{output}");
    }

    /// <summary>Replaces whole words. In a table a shorter one is filled up, so that the next column stays where it is.</summary>
    private static string Translate(string text, Dictionary<string, string> words, bool keepsColumns) => Regex.Replace(
        text,
        $@"(?<![\w.])(?:{string.Join('|', words.Keys.OrderByDescending(static word => word.Length).Select(Regex.Escape))})(?!\w)(?=(  )?)",
        found => keepsColumns && found.Groups[1].Success ? words[found.Value].PadRight(found.Length) : words[found.Value]);
}
