using System.Text.RegularExpressions;
using Torc.Tests.Architecture;

namespace Torc.Tests.Pages;

/// <summary>
/// Checks that every output sample in <c>docs/operations</c> is covered by a system test. Those tests then compare the
/// samples with the real output.
/// </summary>
public sealed class OperatorPageTests
{
    /// <summary>
    /// Matches the calls with which system tests capture a sample. The page location is a string literal, or a constant
    /// in the same file.
    /// </summary>
    private static readonly Regex CaptureCall = new(
        """\.(?:(?:Verify|Start)\(\s*(?<place>"[^"]*"|\w+),\s*"(?<command>(?:[^"\\]|\\.)*)"|VerifyLog\(\s*(?<place>"[^"]*"|\w+))""",
        RegexOptions.CultureInvariant);

    private static readonly Dictionary<string, OperatorPage> Pages = Directory.GetFiles(Path.Combine(Repository.Root, "docs", "operations"), "*.md")
        .Select(static path => Path.GetFileName(path)).ToDictionary(static name => name, static name => new OperatorPage(Repository.Root, name));

    [Fact]
    public void Every_code_block_declares_its_language() =>
        Pages.SelectMany(static page => page.Value.Unmarked.Select(line => $"{page.Key}:{line + 1}"))
            .ShouldBeEmpty("a block is 'console' and begins with '$ ', or 'log', or names the language of what a reader types: sh, ini, yaml");

    /// <summary>The settings page is the exception, because <c>SettingsPageTests</c> generates all of it.</summary>
    [Fact]
    public void Each_page_shows_output() =>
        Pages.Where(static page => page.Value.Samples.Count == 0).Select(static page => page.Key)
        .ShouldBe(["settings.md"]);

    [Fact]
    public void Every_torc_command_that_a_page_mentions_has_an_output_sample()
    {
        static IEnumerable<string> CommandsIn(string text) =>
            Regex.Matches(text, @"(?:^|`|^    |=\S+ )torc ([a-z][a-z-]*)")
            .Select(static command => command.Groups[1].Value);

        Pages.Values.SelectMany(static page => page.Lines).SelectMany(CommandsIn)
            .Except(Pages.Values.SelectMany(static page => page.Samples).SelectMany(static sample => CommandsIn(sample.Command))).ShouldBeEmpty();
    }

    [Fact]
    public void Every_output_sample_is_covered_by_a_system_test()
    {
        var covered = new HashSet<(string Page, OutputSample Shown)>();
        foreach (string path in Repository.CodeFiles.Where(static path => path.StartsWith("tests/Torc.SystemTests/", StringComparison.Ordinal)))
        {
            string source = Repository.Read(path);
            foreach (Match call in CaptureCall.Matches(source))
            {
                string given = call.Groups["place"].Value;
                string location = given.StartsWith('"')
                        ? given.Trim('"')
                        : Regex.Match(source, $"\\b{given} = \"([^\"]*)").Groups[1].Value,
                    page = location.Split('#')[0];
                if (page.EndsWith(".md", StringComparison.Ordinal))
                    covered.Add((page, Pages[page].Find(location, Regex.Unescape(call.Groups["command"].Value))));
            }
        }

        Pages.SelectMany(page => page.Value.Samples.Where(sample => !covered.Contains((page.Key, sample)))
            .Select(sample => $"{page.Key}#{sample.Section}: {sample.Command}"))
            .ShouldBeEmpty("a system test has to call PageTerminal's Verify, Start or VerifyLog for each, with the command as a literal");
    }
}
