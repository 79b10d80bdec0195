using System.Text.RegularExpressions;
using Torc.Platform.Settings;
using Torc.Tests.Architecture;

namespace Torc.Tests.Platform.Settings;

public sealed class SettingSuggestionTests
{
    private static readonly Dictionary<string, string> None = [];

    [Theory]
    [InlineData("TORC_PASSWORD", "TORC_REQUIREPASS")]
    [InlineData("TORC_DATA_DIR", "TORC_DATA")]
    [InlineData("TORC_REDIS_PORT", "TORC_PORT")]
    [InlineData("TORC_SECRET", "TORC_CLUSTER_SECRET")]
    [InlineData("TORC_MEMORY", "TORC_MAXMEMORY")]
    public void A_misnamed_environment_variable_gives_a_warning_with_the_right_name(string variable, string suggested) =>
        SettingSources.Read(None, new Dictionary<string, string> { [variable] = "1" }, null).Warnings
            .ShouldBe([$"the environment variable {variable} is not a setting and is ignored. Did you mean {suggested}?"]);

    /// <summary>The names are collected from the source files, so that newly added variables are checked too.</summary>
    [Fact]
    public void Variables_used_by_tests_and_tools_cause_no_warning()
    {
        IEnumerable<string> files = new[] { "tests", "bench", "sim", ".ci" }
            .SelectMany(folder => Directory.EnumerateFiles(Path.Combine(Repository.Root, folder), "*", SearchOption.AllDirectories))
            .Where(static file => !Regex.IsMatch(file, "/(bin|obj|node_modules|Settings)/") && new FileInfo(file).Length < 1 << 20);
        var variables = files.SelectMany(static file => Regex.Matches(File.ReadAllText(file), @"\bTORC_[A-Z]+(_[A-Z]+)*\b")).Select(static match => match.Value)
            .Where(static name => name != SettingSources.ConfigFileVariable && SettingTable.Find(name["TORC_".Length..]) is null)
            .ToHashSet();
        variables.Count.ShouldBeGreaterThan(3);
        SettingSources.Read(None, variables.ToDictionary(static name => name, static _ => "1"), null).Warnings.ShouldBeEmpty();
    }
}
