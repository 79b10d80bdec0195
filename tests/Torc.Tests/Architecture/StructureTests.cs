using System.Text.RegularExpressions;

namespace Torc.Tests.Architecture;

public sealed class StructureTests
{
    private static readonly Regex Namespace = new(@"^namespace\s+([\w.]+)\s*[;{]", RegexOptions.Multiline | RegexOptions.CultureInvariant);
    private static readonly Regex Partial = new(@"\bpartial\s+(?:class|struct|record|interface)\s+(?:struct\s+|class\s+)?(\w+)", RegexOptions.CultureInvariant);

    /// <summary>The attributes that require a partial type, because a source generator writes the other part.</summary>
    private static readonly string[] Generators = ["[LibraryImport", "[LoggerMessage", "[GeneratedRegex", "[JsonSerializable"];

    [Fact]
    public void Namespaces_match_folders()
    {
        var wrong = new List<string>();
        foreach (string path in Repository.CodeFiles)
        {
            Match found = Namespace.Match(CodeText.Blank(Repository.Read(path)));
            string expected = string.Join('.', path.Split('/')[1..^1]);
            if (found.Success && found.Groups[1].Value != expected)
                wrong.Add($"{path}: {found.Groups[1].Value}");
        }
        wrong.ShouldBeEmpty();
    }

    [Fact]
    public void Only_entry_points_and_global_usings_have_no_namespace() =>
        Repository.CodeFiles
            .Where(path => !Namespace.IsMatch(CodeText.Blank(Repository.Read(path))))
            .ShouldAllBe(path => path.EndsWith("/Program.cs") || path.EndsWith("/GlobalUsings.cs") || path.EndsWith("/AssemblyInfo.cs"));

    [Fact]
    public void Types_are_partial_only_for_source_generators()
    {
        var seen = new Dictionary<string, string>();
        foreach (string path in Repository.CodeFiles)
        {
            string source = Repository.Read(path);
            foreach (Match match in Partial.Matches(CodeText.Blank(source)))
            {
                Generators.ShouldContain(generator => source.Contains(generator), $"{path}: partial {match.Groups[1].Value}");
                string name = $"{Namespace.Match(source).Groups[1].Value}.{match.Groups[1].Value}";
                seen.TryAdd(name, path).ShouldBeTrue($"{name} is in {path} and {seen[name]}");
            }
        }
    }

    [Fact]
    public void Documents_have_no_broken_links()
    {
        string[] documents = [.. Directory.EnumerateFiles(Repository.Root, "*.md")
            .Concat(Directory.EnumerateFiles(Path.Combine(Repository.Root, ".github"), "*.md"))
            .Concat(Directory.Exists(Path.Combine(Repository.Root, "docs"))
                ? Directory.EnumerateFiles(Path.Combine(Repository.Root, "docs"), "*.md", SearchOption.AllDirectories)
                : [])];
        var broken = new List<string>();
        foreach (string document in documents)
        {
            foreach (Match link in Regex.Matches(File.ReadAllText(document), @"\]\(([^)#\s]*)(?:#([^)]*))?\)"))
            {
                if (!TargetExists(document, link.Groups[1].Value, link.Groups[2].Value))
                    broken.Add($"{Path.GetRelativePath(Repository.Root, document)}: {link.Value}");
            }
        }
        broken.ShouldBeEmpty();
    }

    private static bool TargetExists(string document, string target, string anchor)
    {
        if (target.Contains("://") || target.StartsWith("mailto:", StringComparison.Ordinal))
            return true;
        string path = target.Length == 0 ? document : Path.Combine(Path.GetDirectoryName(document)!, target);
        return Path.Exists(path) && (anchor.Length == 0 || File.ReadLines(path).Any(line => AnchorOf(line) == anchor));
    }

    /// <summary>The anchor that GitHub gives a heading; null for any other line.</summary>
    private static string? AnchorOf(string line) => line.StartsWith('#')
        ? Regex.Replace(line.TrimStart('#', ' ').ToLowerInvariant(), @"[^\w -]", "").Replace(' ', '-')
        : null;
}
