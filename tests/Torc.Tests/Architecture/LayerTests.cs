using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using System.Text.RegularExpressions;

namespace Torc.Tests.Architecture;

/// <summary>The allowed dependencies between projects and folders. Adding one here makes it visible in review.</summary>
public sealed class LayerTests
{
    private static readonly Dictionary<string, string[]> Layers = new()
    {
        ["Torc.Base"] = [],
        ["Torc.Core"] = ["Torc.Base"],
        ["Torc.Storage"] = ["Torc.Base"],
        ["Torc.Protocols"] = ["Torc.Base"],
        ["Torc.Scripts"] = ["Torc.Base", "Torc.Protocols"],
        ["Torc.Search"] = ["Torc.Base", "Torc.Protocols"],
        ["Torc.Sql"] = ["Torc.Base", "Torc.Protocols", "Torc.Search"],
        ["Torc.Node"] = ["Torc.Base", "Torc.Core", "Torc.Storage", "Torc.Protocols"],
        ["Torc.Commands"] =
            ["Torc.Base", "Torc.Core", "Torc.Storage", "Torc.Protocols", "Torc.Scripts", "Torc.Search", "Torc.Node"],
    };

    private static readonly Dictionary<string, string[]> CoreFolders = new()
    {
        ["Clocks"] = [],
        ["Rows"] = ["Clocks"],
        ["Spooling"] = ["Rows"],
        ["Replication"] = ["Clocks"],
        ["Maps"] = ["Feeds", "Replication"],
        ["Feeds"] = ["Rows", "Clocks", "Maps"], // a cycle: the cluster map lists feeds, and feed keys use slots
        ["Placement"] = ["Maps"],
        ["Topology"] = ["Maps", "Placement", "Replication"],
        ["Membership"] = ["Topology", "Maps", "Placement"],
        ["Scaling"] = ["Topology", "Maps", "Placement"],
        ["Healing"] = ["Topology", "Maps", "Placement", "Scaling"],
        ["Consensus"] = ["Clocks", "Maps"],
        ["Repair"] = ["Rows", "Clocks", "Maps", "Replication"],
    };

    private static readonly Dictionary<string, string[]> ScriptFolders = new()
    {
        ["Values"] = [],
        ["Compiling"] = ["Values"],
        ["Running"] = ["Compiling", "Values"],
        ["Replies"] = ["Values"],
        ["Library"] = ["Compiling", "Replies", "Running", "Values"],
        ["Mapping"] = ["Compiling", "Library", "Values"],
    };

    /// <summary>
    /// Definitions forms cycles with Aggregates and Documents. An index definition contains a filter expression
    /// (Aggregates) and field paths (Documents), and both folders throw the exception declared in Definitions.
    /// </summary>
    private static readonly Dictionary<string, string[]> SearchFolders = new()
    {
        ["Tables"] = [],
        ["Words"] = [],
        ["Json"] = [],
        ["Documents"] = ["Definitions", "Json"],
        ["Definitions"] = ["Aggregates", "Documents", "Words"],
        ["Vectors"] = ["Definitions", "Tables"],
        ["Indexing"] = ["Definitions", "Documents", "Tables", "Vectors", "Words"],
        ["Queries"] = ["Definitions", "Indexing", "Vectors", "Words"],
        ["Matching"] = ["Definitions", "Indexing", "Queries", "Tables", "Vectors", "Words"],
        ["Running"] = ["Definitions", "Documents", "Indexing", "Matching", "Queries", "Tables", "Vectors"],
        ["Requests"] = ["Definitions", "Documents", "Indexing", "Matching", "Queries", "Running", "Words"],
        ["Aggregates"] = ["Definitions", "Documents", "Indexing", "Queries", "Requests", "Running", "Words"],
        ["Hybrid"] = ["Aggregates", "Definitions", "Documents", "Queries", "Requests", "Running", "Vectors"],
        ["SqlScans"] = ["Definitions", "Documents", "Indexing", "Queries", "Running", "Tables", "Words"],
    };

    private static readonly Dictionary<string, string[]> SqlFolders = new()
    {
        ["Syntax"] = [],
        ["Values"] = ["Syntax"],
        ["Sqlite"] = ["Values"],
        ["Tables"] = ["Sqlite", "Syntax", "Values"],
        ["Functions"] = ["Sqlite", "Syntax", "Tables", "Values"],
        ["Catalog"] = ["Functions", "Syntax", "Tables", "Values"],
        ["Binding"] = ["Catalog", "Functions", "Sqlite", "Syntax", "Tables", "Values"],
        ["Running"] = ["Binding", "Functions", "Sqlite", "Syntax", "Tables", "Values"],
        ["Wire"] = ["Running", "Syntax", "Values"],
    };

    public static TheoryData<string> LayerNames => [.. Layers.Keys];

    [Theory]
    [MemberData(nameof(LayerNames))]
    public void A_layer_refers_only_to_layers_below_it(string layer) =>
        Assembly.Load(layer).GetReferencedAssemblies()
            .Select(name => name.Name!)
            .Where(name => name.StartsWith("Torc", StringComparison.OrdinalIgnoreCase))
            .ShouldBeSubsetOf(Layers[layer]);

    /// <summary>
    /// Inspects the compiled assembly, so that suppressing the analyzer's warning does not hide a use.
    /// </summary>
    [Theory]
    [MemberData(nameof(LayerNames))]
    public void A_layer_below_Server_uses_no_banned_type(string layer)
    {
        using FileStream file = File.OpenRead(Assembly.Load(layer).Location);
        using var image = new PEReader(file);
        MetadataReader metadata = image.GetMetadataReader();
        string[] used = [.. metadata.TypeReferences
            .Select(handle => metadata.GetTypeReference(handle))
            .Select(type => $"{metadata.GetString(type.Namespace)}.{metadata.GetString(type.Name)}")];
        used.Intersect(BannedTypes(layer)).ShouldBeEmpty();
    }

    [Theory]
    [MemberData(nameof(LayerNames))]
    public void Every_layer_below_Server_bans_the_same_symbols(string layer) =>
        Banned(layer).Order().ShouldBe(Banned("Torc.Base").Order());

    [Fact]
    public void Folders_of_Core_have_only_the_allowed_dependencies() => WrongEdges("Torc.Core", CoreFolders).ShouldBeEmpty();

    [Fact]
    public void Folders_of_Scripts_have_only_the_allowed_dependencies() => WrongEdges("Torc.Scripts", ScriptFolders).ShouldBeEmpty();

    [Fact]
    public void Folders_of_Search_have_only_the_allowed_dependencies() => WrongEdges("Torc.Search", SearchFolders).ShouldBeEmpty();

    [Fact]
    public void Folders_of_Sql_have_only_the_allowed_dependencies() => WrongEdges("Torc.Sql", SqlFolders).ShouldBeEmpty();

    private static List<string> WrongEdges(string layer, Dictionary<string, string[]> folders)
    {
        var wrong = new List<string>();
        foreach (string path in Repository.CodeFiles.Where(path => path.StartsWith($"src/{layer}/", StringComparison.Ordinal)))
        {
            string[] parts = path.Split('/');
            if (parts.Length == 3)
                continue;
            folders.ShouldContainKey(parts[2], $"a new folder of {layer}");
            foreach (Match match in Regex.Matches(CodeText.Blank(Repository.Read(path)), $@"\b{Regex.Escape(layer)}\.(\w+)"))
            {
                string folder = match.Groups[1].Value;
                if (folder != parts[2] && !folders[parts[2]].Contains(folder))
                    wrong.Add($"{path}: {folder}");
            }
        }
        return wrong;
    }

    private static string[] Banned(string layer) =>
        [.. Repository.Read($"src/{layer}/BannedSymbols.txt").Split('\n').Select(line => line.Split(';')[0].Trim()).Where(line => line.Length > 0)];

    private static IEnumerable<string> BannedTypes(string layer) =>
        Banned(layer).Where(line => line.StartsWith("T:", StringComparison.Ordinal)).Select(line => line[2..]);
}
