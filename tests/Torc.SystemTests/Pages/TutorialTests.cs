using System.Diagnostics;
using System.Text.RegularExpressions;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.Tests.Pages;

namespace Torc.SystemTests.Pages;

/// <summary>
/// Follows the tutorial: saves its Python program, runs the commands of its console blocks in order, and compares their
/// output with the page. A command that is added to the page needs no change here.
/// </summary>
public sealed class TutorialTests
{
    /// <summary>Relative to <c>docs/operations</c>, where <see cref="OperatorPage"/> looks for pages.</summary>
    private const string Page = "../start/tutorial.md";

    /// <summary>
    /// Matches the output that varies: the process ID and epoch in the node table, and a TTL of about 30 minutes.
    /// </summary>
    private const string Varies = @"(?<=:83\d\d +)\d+ +\d+|(?<=\(integer\) 1)[78]\d\d";

    [SystemFact]
    public void Sessions_survive_a_killed_node_and_the_node_catches_up()
    {
        var page = new OperatorPage(Checkout.Root, Page);
        OutputSample[] steps = [.. page.Samples];
        int kill = IndexOf(steps, "kill -9 ");
        int restart = IndexOf(steps, "torc serve ");
        using var terminal = new PageTerminal();
        terminal.Port = terminal.ExportDevPorts(3);
        terminal.Alias("python3", Tool.Python);
        string program = Capture(string.Join('\n', page.Lines), "(?s)```python\n(.*?)\n```");
        terminal.Run($"cat > sessions.py <<'END'\n{program}\nEND");

        TorcProcess dev = terminal.Start(Page, steps[0].Command, until: "Ctrl-C stops all nodes", varies: @"(?<= )\d+\b");
        Follow(terminal, steps[1..kill], nodesUp: 3);

        // Like the reader, the test takes the process ID and the restart command from the output of its own torc dev.
        using (Process first = Process.GetProcessById(int.Parse(Capture(dev.Output, $@":{terminal.Port} .* (\d+) +/"))))
            first.Kill();
        string options = "";
        Wait.UntilHolds(() => { options = Capture(dev.Output, " serve (--.*)"); });
        Follow(terminal, steps[(kill + 1)..restart], nodesUp: 2);

        using TorcProcess restarted = TorcProcess.Serve(options.Split(' '));
        Follow(terminal, steps[(restart + 1)..], nodesUp: 3);
    }

    /// <summary>Repeats <c>torc status</c> until every live node has the three sessions. Other commands run once.</summary>
    private static void Follow(PageTerminal terminal, OutputSample[] steps, int nodesUp)
    {
        string settled = $@"(?s)(?:up [^\n]* 3 +[\d.]+ \w*B.*){{{nodesUp}}}";
        foreach (OutputSample step in steps)
        {
            bool isStatus = step.Command.StartsWith("torc status", StringComparison.Ordinal);
            terminal.Verify($"{Page}#{step.Section}", step.Command, until: isStatus ? settled : null, varies: Varies);
        }
    }

    private static int IndexOf(OutputSample[] steps, string beginning)
    {
        int index = Array.FindIndex(steps, step => step.Command.StartsWith(beginning, StringComparison.Ordinal));
        index.ShouldBePositive($"the tutorial has no command that begins with '{beginning}'");
        return index;
    }

    private static string Capture(string text, string pattern)
    {
        text.ShouldMatch(pattern);
        return Regex.Match(text, pattern).Groups[1].Value;
    }
}
