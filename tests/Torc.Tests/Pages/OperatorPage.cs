using System.Text.RegularExpressions;

namespace Torc.Tests.Pages;

/// <summary>A sample of program output in a documentation page.</summary>
/// <param name="Section">The anchor of the heading above the sample.</param>
/// <param name="Command">The command after the <c>$ </c> prompt, or empty for log output.</param>
/// <param name="Start">The index of the first line of the output.</param>
/// <param name="End">The index of the first line after the output.</param>
internal sealed record OutputSample(string Section, string Command, int Start, int End);

/// <summary>
/// A parsed page of <c>docs/operations</c>. A code block marked <c>console</c> has commands after a <c>$ </c> prompt,
/// each followed by its output. A block marked <c>log</c> has log output.
/// System tests capture both from real nodes (<c>PageTerminal</c>), and give a sample's location as <c>page.md</c> or
/// <c>page.md#section</c>.
/// </summary>
internal sealed class OperatorPage
{
    internal const string Fence = "```";
    internal const string Prompt = "$ ";
    private readonly string _path;
    private readonly List<OutputSample> _samples = [];
    private readonly List<int> _unmarked = [];

    internal OperatorPage(string checkout, string location)
    {
        _path = Path.Combine(checkout, "docs", "operations", location.Split('#')[0]);
        Lines = File.ReadAllLines(_path);
        string section = "";
        for (int line = 0; line < Lines.Length; line++)
        {
            if (Lines[line].StartsWith('#'))
                section = Regex.Replace(Lines[line].TrimStart('#', ' ').ToLowerInvariant(), @"[^\w -]", "").Replace(' ', '-');
            else if (Lines[line].StartsWith(Fence, StringComparison.Ordinal))
                line = ReadBlock(section, line);
            else if (Lines[line].TrimStart().StartsWith(Prompt, StringComparison.Ordinal))
                _unmarked.Add(line);
        }
    }

    internal string[] Lines { get; }

    internal IReadOnlyList<OutputSample> Samples => _samples;

    /// <summary>
    /// The indexes of lines that look like output but that no test can check: a block without a language, a prompt
    /// outside a <c>console</c> block, or a block with output before its first prompt.
    /// </summary>
    internal IReadOnlyList<int> Unmarked => _unmarked;

    /// <summary>
    /// Finds the sample at a location whose command equals <paramref name="prefix"/>, or else the only one that
    /// starts with it. An empty prefix selects the log sample.
    /// </summary>
    internal OutputSample Find(string location, string prefix)
    {
        OutputSample[] here = [.. _samples.Where(sample =>
            location.Split('#') is not [_, string section] || sample.Section == section)];
        OutputSample[] found = [.. here.Where(sample => sample.Command == prefix)];
        if (found.Length == 0 && prefix.Length > 0)
            found = [.. here.Where(sample => sample.Command.StartsWith(prefix, StringComparison.Ordinal))];
        return found is [OutputSample only]
            ? only
            : throw new InvalidOperationException(
                $"{location} has {found.Length} of '{(prefix.Length > 0 ? Prompt + prefix : Fence + "log")}', "
                + "but a test needs exactly one; use page.md#section to choose between duplicates");
    }

    internal void Rewrite(OutputSample sample, IEnumerable<string> output) =>
        File.WriteAllLines(_path, [.. Lines[..sample.Start], .. output, .. Lines[sample.End..]]);

    /// <summary>Parses a code block, and returns the index of its closing fence.</summary>
    private int ReadBlock(string section, int opening)
    {
        int closing = Array.IndexOf(Lines, Fence, opening + 1);
        if (closing < 0)
            throw new InvalidOperationException($"{_path}: the block of line {opening + 1} has no end");
        int[] prompts = [.. Enumerable.Range(opening, closing - opening)
            .Where(line => Lines[line].StartsWith(Prompt, StringComparison.Ordinal))];
        string kind = Lines[opening][Fence.Length..];
        if (kind == "log")
            _samples.Add(new OutputSample(section, "", opening + 1, closing));
        else if (kind == "console" && prompts.FirstOrDefault() == opening + 1)
            _samples.AddRange(prompts.Select((line, i) => new OutputSample(
                section, Lines[line][Prompt.Length..], line + 1,
                prompts.ElementAtOrDefault(i + 1) is > 0 and int next ? next : closing)));
        else if (kind is "" or "text" or "console" || prompts.Length > 0)
            _unmarked.Add(opening);
        return closing;
    }
}
