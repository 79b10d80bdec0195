using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Torc.Tests.Architecture;

/// <summary>Checks the files that repeat Torc's version or its list of dependencies.</summary>
public sealed class ReleaseTests
{
    [Theory]
    [InlineData("deploy/helm/torc/Chart.yaml", "^version: ")]
    [InlineData("deploy/helm/torc/Chart.yaml", "^appVersion: ")]
    [InlineData("deploy/kubernetes/kustomization.yaml", "newTag: ")]
    [InlineData("deploy/container/Dockerfile", "localhost/torc:")]
    [InlineData("docs/reference/releases.md", @"^\| ")]
    [InlineData("CHANGELOG.md", "^## ")]
    public void The_first_version_in_the_file_is_the_version_of_the_build(string path, string prefix)
    {
        string version = XDocument.Parse(Repository.Read("Directory.Build.props"))
            .Descendants("Version").Single().Value;

        Regex.Match(Repository.Read(path), prefix + @"(\d+\.\d+\.\d+)", RegexOptions.Multiline).Groups[1].Value
            .ShouldBe(version, "see 'Making a release' in .github/CONTRIBUTING.md");
    }

    [Fact]
    public void The_third_party_notices_list_exactly_the_packages_of_the_server()
    {
        JsonNode lockFile = JsonNode.Parse(Repository.Read("src/Torc.Server/packages.lock.json"))!;
        string[] locked = [.. lockFile["dependencies"]!.AsObject()
            .SelectMany(static framework => framework.Value!.AsObject())
            .Where(static package => package.Value!["resolved"] is not null)
            .Select(static package => $"{package.Key} {package.Value!["resolved"]}")];
        string[] listed = [.. Regex.Matches(Repository.Read("deploy/THIRD-PARTY-NOTICES.txt"), @"(?m)^  \* (\S+ \S+)")
            .Select(static line => line.Groups[1].Value)];

        locked.ShouldNotBeEmpty();
        locked.Except(listed).ShouldBeEmpty("check their licenses, and add them to deploy/THIRD-PARTY-NOTICES.txt");
        listed.Except(locked).ShouldBeEmpty("remove them from deploy/THIRD-PARTY-NOTICES.txt");
    }
}
