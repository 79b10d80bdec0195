using System.Text.RegularExpressions;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.Tests.Pages;

namespace Torc.SystemTests.Pages;

/// <summary>
/// Runs the commands from a page of <c>docs/operations</c> in a shell, and compares their output with the page,
/// ignoring the parts that <see cref="VaryingOutput"/> masks. With TORC_REWRITE_GOLDEN=1, it writes the output into the page
/// instead.
/// In the pages, node i has the ports 6379 + i, 7379 + i, 8379 + i and 16379 + i, and its data is in
/// <c>/home/me/torc-data/node-i</c>.
/// </summary>
internal sealed class PageTerminal : IDisposable
{
    private const string Home = "/home/me";
    private readonly TemporaryDirectory _root = new();
    private readonly Dictionary<string, string> _aliases = [];
    private readonly List<TorcProcess> _started = [];

    /// <param name="nodes">The nodes that the page refers to. Commands go to the first node by default.</param>
    internal PageTerminal(params IEnumerable<TorcNode> nodes)
    {
        Folder = Directory.CreateDirectory(_root.Sub("home")).FullName;
        PagePrograms.WriteTo(_root.Sub("bin"));
        Alias(Home, Folder);
        Port = nodes.FirstOrDefault()?.Port ?? FreePorts.Take();
        foreach (TorcNode node in nodes)
            Add(node);
    }

    /// <summary>The working directory of the commands.</summary>
    internal string Folder { get; }

    /// <summary>The Redis port of the node that commands go to by default.</summary>
    internal int Port { get; set; }

    /// <summary>A pattern for progress lines that only a slow run prints, and that pages therefore omit.</summary>
    internal string? ProgressLines { get; init; }

    /// <summary>The environment variables for the commands.</summary>
    internal Dictionary<string, string> Variables { get; } = [];

    /// <summary>Maps the ports and data directory that the page shows for a node to the real ones.</summary>
    /// <param name="number">The node's number in the page, or null to use its ID.</param>
    internal void Add(TorcNode node, int? number = null)
    {
        foreach ((int shown, int real) in
            new[] { (6379, node.Port), (7379, node.PeerPort), (8379, node.HttpPort), (16379, node.ClusterPort) })
            Alias($"{shown + (number ?? node.Id)}", $"{real}");
        Alias($"{Home}/torc-data/node-{number ?? node.Id}", node.Directory);
    }

    /// <summary>Sets environment variables so that a node started by a command uses this node's ports.</summary>
    internal void ExportPortsOf(TorcNode node)
    {
        foreach ((string name, string value) in node.PortVariables)
            Variables[name] = value;
    }

    /// <summary>
    /// Assigns free ports to the given number of <c>torc dev</c> nodes. Returns the first node's Redis port.
    /// </summary>
    internal int ExportDevPorts(int nodes)
    {
        foreach ((string name, int shown) in new[]
        {
            ("PORT", 6379), ("PEER_PORT", 7379), ("HTTP_PORT", 8379), ("CLUSTER_PORT", 16379), ("SQL_PORT", 5433)
        })
        {
            int first = FreePorts.Take(nodes);
            Variables["TORC_" + name] = $"{first}";
            for (int node = 0; node < nodes; node++)
                Alias($"{shown + node}", $"{first + node}");
        }
        return int.Parse(Variables["TORC_PORT"]);
    }

    /// <summary>
    /// Maps a port, path or other word in the page to its real value, for both commands and output. If two words map to
    /// the same value, output uses the later word.
    /// </summary>
    internal void Alias(string shown, string real) => _aliases[shown] = real;

    /// <summary>
    /// Runs a command from a page, and checks its output against the page. Returns the unmodified output.
    /// </summary>
    /// <param name="location"><c>page.md</c> or <c>page.md#section</c>.</param>
    /// <param name="command">The beginning of the command, which identifies it in the page.</param>
    /// <param name="until">
    /// If set, the command is retried until its output matches both this pattern and the page.
    /// </param>
    /// <param name="varies">A pattern for additional text that varies between runs.</param>
    internal string Verify(string location, string command, int exitCode = 0, string? until = null, string? varies = null)
    {
        string line = new OperatorPage(Checkout.Root, location).Find(location, command).Command, output = "";
        Wait.UntilHolds(
            () =>
            {
                output = Run(line, exitCode);
                output.ShouldMatch(until ?? "");
                CompareWithPage(location, command, output, varies);
            },
            until is null ? TimeSpan.Zero : Wait.Timeout);
        return output;
    }

    /// <summary>
    /// Starts a long-running command, and checks its output up to the line that matches <paramref name="until"/>. The
    /// process is stopped when the terminal is disposed.
    /// </summary>
    internal TorcProcess Start(string location, string command, string until, string? varies = null)
    {
        TorcProcess process = Shell("exec " + new OperatorPage(Checkout.Root, location).Find(location, command).Command);
        _started.Add(process);
        Wait.Until($"'{until}' from {command}", () => process.HasExited || Regex.IsMatch(process.Output, until),
            TimeSpan.FromMinutes(2), () => process.Output);
        process.Output.ShouldMatch(until);
        CompareWithPage(location, command, Regex.Match(process.Output, $@"\A(?s:.*?)(?:{until}).*").Value, varies);
        return process;
    }

    /// <summary>Waits for a log line that matches <paramref name="line"/>, and checks it against the page.</summary>
    internal void VerifyLog(string location, Func<string> log, string line, string? varies = null)
    {
        Wait.UntilHolds(() => log().ShouldMatch(line));
        CompareWithPage(location, "", Regex.Match(log(), $".*(?:{line}).*").Value, varies);
    }

    /// <summary>Runs a command line without comparing its output with a page.</summary>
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

    private TorcProcess Shell(string line) => TorcProcess.StartProgram("env", Folder,
    [
        $"PATH={_root.Sub("bin")}:{Tool.SearchPath}", $"PAGE_PORT={Port}",
        $"PAGE_PIPED={(Regex.IsMatch(line, " [|>] ") ? "1" : "")}", "no_proxy=*", "TERM=dumb", "KUBECONFIG=/dev/null",
        .. Variables.Select(static pair => $"{pair.Key}={pair.Value}"),
        "bash", "-o", "pipefail", "-c", "exec 2>&1; " + Translate(line, _aliases, keepsColumns: false),
    ]);

    private void CompareWithPage(string location, string command, string output, string? varies)
    {
        var page = new OperatorPage(Checkout.Root, location);
        OutputSample shown = page.Find(location, command);
        Dictionary<string, string> reverseAliases = _aliases.Reverse().DistinctBy(static pair => pair.Value)
            .ToDictionary(static pair => pair.Value, static pair => pair.Key);
        reverseAliases[$"dotnet {TorcProcess.Executable}"] = "torc";
        string[] lines = [.. Regex.Matches(Translate(output, reverseAliases, keepsColumns: true), @"(?m)^.*\S")
            .Select(static line => line.Value)];
        lines = [.. lines.Where(line => ProgressLines is null || !Regex.IsMatch(line, ProgressLines))];
        if (Environment.GetEnvironmentVariable("TORC_REWRITE_GOLDEN") == "1")
            page.Rewrite(shown, lines);
        else
            VaryingOutput.Mask(lines, varies).ShouldBe(VaryingOutput.Mask(page.Lines[shown.Start..shown.End], varies),
                $"{location}: the output of '{shown.Command}' has changed. "
                + $"TORC_REWRITE_GOLDEN=1 writes it into the page:\n{output}");
    }

    /// <summary>
    /// Replaces whole words. In a table, a shorter replacement is padded to keep the columns aligned.
    /// </summary>
    private static string Translate(string text, Dictionary<string, string> words, bool keepsColumns) => Regex.Replace(
        text,
        $@"(?<![\w.])(?:{string.Join(
            '|', words.Keys.OrderByDescending(static word => word.Length).Select(Regex.Escape))})(?!\w)(?=(  )?)",
        found => keepsColumns && found.Groups[1].Success ? words[found.Value].PadRight(found.Length) : words[found.Value]);
}
