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
    private static readonly Regex Taking = new(
        """\.(?:(?:Take|Start)\(\s*(?<place>"[^"]*"|\w+),\s*"(?<command>(?:[^"\\]|\\.)*)"|TakeLog\(\s*(?<place>"[^"]*"|\w+))""",
        RegexOptions.CultureInvariant);

    private static readonly Dictionary<string, OperatorPage> Pages = Directory.GetFiles(Path.Combine(Repository.Root, "docs", "operations"), "*.md")
        .Select(static path => Path.GetFileName(path)).ToDictionary(static name => name, static name => new OperatorPage(Repository.Root, name));

    [Fact]
    public void Each_block_says_what_it_is() =>
        Pages.SelectMany(static page => page.Value.Unmarked.Select(line => $"{page.Key}:{line + 1}"))
            .ShouldBeEmpty("a block is 'console' and begins with '$ ', or 'log', or names the language of what a reader types: sh, ini, yaml");

    /// <summary>The settings page is the exception, because <c>SettingsPageTests</c> generates all of it.</summary>
    [Fact]
    public void Each_page_shows_output() =>
        Pages.Where(static page => page.Value.AllShown.Count == 0).Select(static page => page.Key)
        .ShouldBe(["settings.md"]);

    [Fact]
    public void Each_command_of_torc_that_a_page_names_is_shown_on_one()
    {
        static IEnumerable<string> Named(string text) =>
            Regex.Matches(text, @"(?:^|`|^    |=\S+ )torc ([a-z][a-z-]*)")
            .Select(static command => command.Groups[1].Value);

        Pages.Values.SelectMany(static page => page.Lines).SelectMany(Named)
            .Except(Pages.Values.SelectMany(static page => page.AllShown).SelectMany(static shown => Named(shown.Command))).ShouldBeEmpty();
    }

    [Fact]
    public void A_test_takes_each_output()
    {
        var taken = new HashSet<(string Page, Shown Shown)>();
        foreach (string path in Repository.CodeFiles.Where(static path => path.StartsWith("tests/Torc.SystemTests/", StringComparison.Ordinal)))
        {
            string source = Repository.Read(path);
            foreach (Match call in Taking.Matches(source))
            {
                string given = call.Groups["place"].Value;
                string place = given.StartsWith('"')
                        ? given.Trim('"')
                        : Regex.Match(source, $"\\b{given} = \"([^\"]*)").Groups[1].Value,
                    page = place.Split('#')[0];
                if (page.EndsWith(".md", StringComparison.Ordinal))
                    taken.Add((page, Pages[page].Find(place, Regex.Unescape(call.Groups["command"].Value))));
            }
        }

        Pages.SelectMany(page => page.Value.AllShown.Where(shown => !taken.Contains((page.Key, shown)))
            .Select(shown => $"{page.Key}#{shown.Section}: {shown.Command}"))
            .ShouldBeEmpty("a system test has to call PageTerminal's Take, Start or TakeLog for each, with the command as a literal");
    }
}
