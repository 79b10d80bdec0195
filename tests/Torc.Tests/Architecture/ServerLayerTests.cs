using System.Text.RegularExpressions;

namespace Torc.Tests.Architecture;

/// <summary>
/// Torc.Server is one assembly, so the compiler does not keep its layers apart. These tests do: references point
/// downward only, and no two folders depend on each other, at any depth.
/// </summary>
public sealed class ServerLayerTests
{
    private const string Project = "src/Torc.Server/";

    /// <summary>The layers, from lowest to highest.</summary>
    private static readonly List<string> Layers = ["Platform", "Hosting", "Services", "Cli"];

    private static readonly Regex Declaration = new(
        @"^(?:internal|public)[a-z ]* (?:class|record|struct|interface|enum) (?!struct\b|class\b)(\w+)",
        RegexOptions.Multiline | RegexOptions.CultureInvariant);

    private static readonly Regex QualifiedName = new(
        $@"(?<![\w.])(?:Torc\.)?(?:Server\.)?((?:{string.Join('|', Layers)})(?:\.\w+)+|(?<=Server\.)\w+)",
        RegexOptions.CultureInvariant);

    private static readonly Regex SimpleName = new(@"(?<![\w.])[A-Z]\w*", RegexOptions.CultureInvariant);

    private static readonly SourceFile[] Server = [.. Repository.CodeFiles
        .Where(path => path.StartsWith(Project, StringComparison.Ordinal) && path != Project + "Program.cs")
        .Select(path => new SourceFile(path[Project.Length..], CodeText.Blank(Repository.Read(path))))];

    [Fact]
    public void Every_file_is_in_a_layer() =>
        Server.Select(file => file.Path.Split('/')[0]).Distinct().ShouldBe(Layers, ignoreOrder: true);

    [Fact]
    public void References_between_layers_point_downward() => Upward(Server).ShouldBeEmpty();

    [Fact]
    public void Folders_form_no_cycle() => Cycles(Server).ShouldBeEmpty();

    [Fact]
    public void An_upward_reference_is_found() =>
        Upward([new("Hosting/A.cs", "using Torc.Server.Cli.Dev;"), new("Cli/Dev/B.cs", "using Torc.Server.Hosting;")])
            .ShouldBe(["Hosting/A.cs refers to Cli/Dev"]);

    [Fact]
    public void A_cycle_through_a_parent_folder_is_found_although_it_needs_no_using() =>
        Cycles(
        [
            new("Hosting/Host.cs", "using Torc.Server.Hosting.Peers;\ninternal sealed class Host;"),
            new("Hosting/Peers/Link.cs", "internal sealed class Link(Host host);"),
        ]).ShouldBe(["Hosting/Host.cs refers to Hosting/Peers", "Hosting/Peers/Link.cs refers to Hosting"]);

    private static string[] Upward(SourceFile[] files) =>
        [.. References(files)
            .Where(reference => LayerOf(reference.Folder) > LayerOf(reference.File.Folder))
            .Select(reference => reference.ToString())];

    private static int LayerOf(string folder) => Layers.IndexOf(folder.Split('/')[0]);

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
