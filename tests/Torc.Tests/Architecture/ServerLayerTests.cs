using System.Text.RegularExpressions;

namespace Torc.Tests.Architecture;

/// <summary>
/// Checks that no two folders of the projects that perform I/O depend on each other, at any depth. The compiler
/// enforces that only between projects.
/// </summary>
public sealed class ServerLayerTests
{
    private const string Project = "src/Torc.";

    /// <summary>The layers, from lowest to highest.</summary>
    private static readonly List<string> Layers = ["Platform", "Hosting", "Services", "Cli"];

    private static readonly Regex Declaration = new(
        @"^(?:internal|public)[a-z ]* (?:class|record|struct|interface|enum) (?!struct\b|class\b)(\w+)",
        RegexOptions.Multiline | RegexOptions.CultureInvariant);

    private static readonly Regex QualifiedName = new(
        $@"(?<![\w.])(?:Torc\.)?((?:{string.Join('|', Layers)})(?:\.\w+)+|(?<=Torc\.)\w+)",
        RegexOptions.CultureInvariant);

    private static readonly Regex SimpleName = new(@"(?<![\w.])[A-Z]\w*", RegexOptions.CultureInvariant);

    private static readonly SourceFile[] Server = [.. Repository.CodeFiles
        .Where(path => Layers.Any(layer => path.StartsWith($"{Project}{layer}/", StringComparison.Ordinal)))
        .Select(path => new SourceFile(path[Project.Length..], CodeText.Blank(Repository.Read(path))))];

    [Fact]
    public void Every_project_is_checked() =>
        Server.Select(file => file.Path.Split('/')[0]).Distinct().ShouldBe(Layers, ignoreOrder: true);

    [Fact]
    public void Folders_form_no_cycle() => Cycles(Server).ShouldBeEmpty();

    [Fact]
    public void A_cycle_through_a_parent_folder_is_found_although_it_needs_no_using() =>
        Cycles(
        [
            new("Hosting/Host.cs", "using Torc.Hosting.Peers;\ninternal sealed class Host;"),
            new("Hosting/Peers/Link.cs", "internal sealed class Link(Host host);"),
        ]).ShouldBe(["Hosting/Host.cs refers to Hosting/Peers", "Hosting/Peers/Link.cs refers to Hosting"]);

    /// <summary>The references that are part of a cycle.</summary>
    private static string[] Cycles(SourceFile[] files)
    {
        Reference[] references = [.. References(files)];
        ILookup<string, string> edges = references
            .Select(reference => reference.Edge)
            .Distinct()
            .ToLookup(edge => edge.From, edge => edge.To);
        return [.. references
            .Where(reference => Reaches(reference.Edge.To, reference.Edge.From, []))
            .Select(reference => reference.ToString())];

        bool Reaches(string from, string to, HashSet<string> seen) =>
            from == to || (seen.Add(from) && edges[from].Any(next => Reaches(next, to, seen)));
    }

    private static IEnumerable<Reference> References(SourceFile[] files)
    {
        HashSet<string> folders = [.. files.Select(file => file.Folder)];
        ILookup<string, string> foldersOfType = files
            .SelectMany(file => Declaration.Matches(file.Code), (file, match) => (match.Groups[1].Value, file.Folder))
            .ToLookup(type => type.Value, type => type.Folder);
        return files.SelectMany(file => Named(file).Concat(Inherited(file))
            .Where(folder => folder != file.Folder)
            .Distinct()
            .Select(folder => new Reference(file, folder)));

        IEnumerable<string> Named(SourceFile file) => QualifiedName.Matches(file.Code)
            .Select(match => match.Groups[1].Value.Replace('.', '/'))
            .Select(name => folders.Where(folder => IsWithin(name, folder)).MaxBy(folder => folder.Length))
            .OfType<string>();

        // The types of an enclosing namespace are visible without a using directive.
        IEnumerable<string> Inherited(SourceFile file) => SimpleName.Matches(file.Code)
            .SelectMany(match => foldersOfType[match.Value])
            .Where(folder => IsWithin(file.Folder, folder));
    }

    private static bool IsWithin(string path, string folder) =>
        (path + "/").StartsWith(folder + "/", StringComparison.Ordinal);

    private sealed record SourceFile(string Path, string Code)
    {
        public string Folder { get; } = Path[..Math.Max(Path.LastIndexOf('/'), 0)];
    }

    private sealed record Reference(SourceFile File, string Folder)
    {
        /// <summary>
        /// The reference as an edge between two children of the closest folder that contains both its source and its
        /// target. The files directly in that folder count as one more child, named <c>.</c>.
        /// </summary>
        public (string From, string To) Edge
        {
            get
            {
                string[] from = [.. File.Folder.Split('/'), "."];
                string[] to = [.. Folder.Split('/'), "."];
                int length = from.AsSpan().CommonPrefixLength(to) + 1;
                return (string.Join('/', from[..length]), string.Join('/', to[..length]));
            }
        }

        public override string ToString() => $"{File.Path} refers to {Folder}";
    }
}
