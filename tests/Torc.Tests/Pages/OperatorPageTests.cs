using System.Text.RegularExpressions;
using Torc.Tests.House;

namespace Torc.Tests.Pages;

/// <summary>What pages for operators show as output is taken by a system test. That it is what the programs say is for those tests to find.</summary>
public sealed class OperatorPageTests
{
    private static readonly Regex Taking = new("""\.(?:(?:Take|Start)\(\s*"([\w-]+\.md[^"]*)",\s*"((?:[^"\\]|\\.)*)"|TakeLog\(\s*"([\w-]+\.md[^"]*)")""", RegexOptions.CultureInvariant);

    private static readonly Dictionary<string, OperatorPage> Pages = Directory.GetFiles(Path.Combine(Repository.Root, "docs", "operations"), "*.md")
        .Select(static path => Path.GetFileName(path)).ToDictionary(static name => name, static name => new OperatorPage(Repository.Root, name));

    [Fact]
    public void Each_block_says_what_it_is() =>
        Pages.SelectMany(static page => page.Value.Unmarked.Select(line => $"{page.Key}:{line + 1}"))
            .ShouldBeEmpty("a block is 'console' and begins with '$ ', or 'log', or names the language of what a reader types: sh, ini, yaml");

    [Fact]
    public void A_test_takes_each_output()
    {
        var taken = new HashSet<(string Page, Shown Shown)>();
        foreach (string path in Repository.CodeFiles.Where(static path => path.StartsWith("tests/Torc.SystemTests/", StringComparison.Ordinal)))
        {
            foreach (Match call in Taking.Matches(Repository.Read(path)))
            {
                string place = call.Groups[1].Value + call.Groups[3].Value, page = place.Split('#')[0];
                taken.Add((page, Pages[page].Find(place, Regex.Unescape(call.Groups[2].Value))));
            }
        }

        Pages.SelectMany(page => page.Value.AllShown.Where(shown => !taken.Contains((page.Key, shown))).Select(shown => $"{page.Key}#{shown.Section}: {shown.Command}"))
            .ShouldBeEmpty("a system test has to call PageTerminal's Take, Start or TakeLog for each, with the place and the command as literals");
    }
}
