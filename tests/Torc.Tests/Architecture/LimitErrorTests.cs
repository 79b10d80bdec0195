using System.Text.RegularExpressions;

namespace Torc.Tests.Architecture;

/// <summary>
/// A command that reports a limit as an ordinary error lets the rest of its transaction commit. This test finds errors
/// whose text or arguments mention a limit, and that are not written with <c>LimitErrors</c>.
/// </summary>
public sealed partial class LimitErrorTests
{
    /// <summary>Where the code that runs inside transactions is.</summary>
    private static readonly string[] Checked =
        ["src/Torc.Commands/", "src/Torc.Search/Json/", "src/Torc.Node/Replication/Contracts/"];

    /// <summary>Commands that share no transaction with others, and errors that fail a script anyway.</summary>
    private static readonly string[] Exempt =
    [
        "/ConflictPolicies/", "/HotKeys/", "/Memcached/", "/Migration/", "/Restore/", "/Sentinel/", "/Users/",
        "/ScriptPlan.cs",
    ];

    [Fact]
    public void An_error_about_a_limit_is_written_as_a_limit_error()
    {
        IEnumerable<string> files = Repository.CodeFiles.Where(static path =>
            Checked.Any(folder => path.StartsWith(folder, StringComparison.Ordinal)) && !Exempt.Any(path.Contains));

        files.SelectMany(static path => OrdinaryErrorsAboutLimits(Repository.Read(path))
                .Select(call => $"{path}: {call}"))
            .ShouldBeEmpty("use reply.LimitError or JsonRefusalException.Limit, unless Redis has the same limit");
    }

    [Theory]
    [InlineData("reply.Error($\"ERR a set can have {MembersMax} members; split it\");", 1)]
    [InlineData("throw new JsonRefusalException(\"ERR the path is too long\");", 1)]
    [InlineData("reply.LimitError($\"ERR a set can have {MembersMax} members\");", 0)]
    [InlineData("reply.Error(\"ERR no such key\"u8);", 0)]
    public void The_check_recognizes_limits(string code, int found) =>
        OrdinaryErrorsAboutLimits(code).Count().ShouldBe(found);

    private static IEnumerable<string> OrdinaryErrorsAboutLimits(string code) =>
        OrdinaryError().Matches(code).Select(static match => match.Value)
            .Where(static call => AboutLimit().IsMatch(call) && !IsClassified().IsMatch(call));

    [GeneratedRegex("""(\.Error|new JsonRefusalException)\((?>"(?:[^"\\]|\\.)*"|[^";])*;""")]
    private static partial Regex OrdinaryError();

    [GeneratedRegex(@"Max\b|\blimit|at most|[Tt]oo ?([Ll]arge|[Ll]ong|[Mm]any)|cluster level")]
    private static partial Regex AboutLimit();

    /// <summary>The call decides for itself, has the code of a store failure, or reports Redis's own limit.</summary>
    [GeneratedRegex("""sLimit\b|"(TIMEOUT|UNAVAILABLE|BUSY|OOM) |CommandErrors\.StringTooLong""")]
    private static partial Regex IsClassified();
}
