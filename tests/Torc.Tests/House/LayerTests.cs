using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using System.Text.RegularExpressions;

namespace Torc.Tests.House;

/// <summary>Who may know whom. A new edge is a decision: it is made here, where it is seen.</summary>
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
        ["Torc.Node"] = ["Torc.Base", "Torc.Core", "Torc.Storage", "Torc.Protocols", "Torc.Scripts", "Torc.Search"],
    };

    private static readonly Dictionary<string, string[]> CoreAreas = new()
    {
        ["Clocks"] = [],
        ["Cells"] = ["Clocks"],
        ["Replication"] = ["Clocks"],
        ["Maps"] = ["Replication"],
        ["Placement"] = ["Maps"],
        ["Changes"] = ["Maps", "Placement", "Replication"],
        ["Membership"] = ["Changes", "Maps", "Placement"],
        ["Scaling"] = ["Changes", "Maps", "Placement"],
        ["Consensus"] = ["Clocks", "Maps"],
        ["Repair"] = ["Cells", "Clocks", "Maps", "Replication"],
    };

    private static readonly Dictionary<string, string[]> ScriptRooms = new()
    {
        ["Values"] = [],
        ["Compiling"] = ["Values"],
        ["Running"] = ["Compiling", "Values"],
        ["Replies"] = ["Values"],
        ["Library"] = ["Compiling", "Replies", "Running", "Values"],
        ["Mapping"] = ["Compiling", "Library", "Values"],
    };

    /// <summary>A definition holds its filter, an expression of aggregates, and the paths of its fields; both refuse with its exception.</summary>
    private static readonly Dictionary<string, string[]> SearchRooms = new()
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
        ["Questions"] = ["Definitions", "Documents", "Indexing", "Matching", "Queries", "Running", "Words"],
        ["Aggregates"] = ["Definitions", "Documents", "Indexing", "Queries", "Questions", "Running", "Words"],
        ["Rows"] = ["Definitions", "Documents", "Indexing", "Queries", "Running", "Tables", "Words"],
    };

    private static readonly Dictionary<string, string[]> SqlRooms = new()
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

    /// <summary>
    /// Rooms of Node. Shards is the turn: it holds the others together, and they find each other through it. Besides, a room knows only what it builds on.
    /// </summary>
    private static readonly Dictionary<string, string[]> NodeRooms = new()
    {
        ["Access"] = ["Commands", "Monitoring", "Peers", "Sessions"],
        ["ChangeSets"] = ["Commands", "Copies", "Peers", "Requests", "Shards"],
        ["Parts"] = ["Commands", "Copies", "Peers", "Requests", "Shards"],
        ["Peers"] = ["ChangeSets", "Commands", "Control"],
        ["Control"] = ["Peers"],
        ["Monitoring"] = ["Commands"],
        ["Scaling"] = ["Control", "Monitoring", "Peers"],
        ["Commands"] = ["Access", "ChangeSets", "Control", "HotKeys", "Indexes", "Jobs", "Monitoring", "Parts", "Peers", "Repair", "Rosters", "Scaling", "Series", "Sessions", "Shards", "Subscriptions"],
        ["Sessions"] = ["Access", "Commands", "Control", "Subscriptions"],
        ["Memcached"] = ["Commands", "Sessions"],
        ["Subscriptions"] = ["Access", "Commands", "Control", "Peers", "Sessions"],
        ["Copies"] = ["ChangeSets", "Commands", "Control", "Hints", "Indexes", "Parts", "Peers", "Repair", "Rosters", "Shards"],
        ["Eviction"] = ["Commands", "Copies", "Peers", "Shards"],
        ["Hints"] = ["Copies", "Peers", "Shards"],
        ["HotKeys"] = ["Access", "Commands", "Copies", "Peers", "Requests", "Sessions", "Shards", "Subscriptions"],
        ["Indexes"] = ["Jobs", "Parts", "Requests", "Shards", "Subscriptions"],
        ["Jobs"] = ["Commands", "Control", "HotKeys", "Parts", "Peers", "Sessions", "Shards"],
        ["Repair"] = ["Control", "Copies", "Peers", "Shards"],
        ["Rosters"] = ["Copies", "Jobs", "Parts", "Shards", "Subscriptions"],
        ["Series"] = [],
        ["Restoring"] = ["Access", "ChangeSets", "Commands", "Copies", "Hints", "Indexes", "Parts", "Repair"],
        ["Requests"] = ["ChangeSets", "Commands", "Copies", "Jobs", "Parts", "Peers", "Sessions", "Shards", "Subscriptions"],
        ["Shards"] = ["ChangeSets", "Commands", "Control", "Copies", "Eviction", "Hints", "HotKeys", "Indexes", "Monitoring", "Parts", "Peers", "Repair", "Requests", "Rosters", "Subscriptions"],
    };

    private const int FilesInRoomMax = 25;

    public static TheoryData<string> LayerNames => [.. Layers.Keys];

    [Theory]
    [MemberData(nameof(LayerNames))]
    public void A_layer_refers_only_to_layers_below_it(string layer) =>
        Assembly.Load(layer).GetReferencedAssemblies()
            .Select(name => name.Name!)
            .Where(name => name.StartsWith("Torc", StringComparison.OrdinalIgnoreCase))
            .ShouldBeSubsetOf(Layers[layer]);

    /// <summary>Read from what was compiled, so that a suppressed warning of the analyzer is found too.</summary>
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
    public void Every_layer_below_Server_bans_the_same(string layer) =>
        Banned(layer).Order().ShouldBe(Banned("Torc.Base").Order());

    [Fact]
    public void Areas_of_Core_know_only_what_they_build_on() => WrongEdges("Torc.Core", CoreAreas).ShouldBeEmpty();

    [Fact]
    public void Rooms_of_Scripts_know_only_what_they_build_on() => WrongEdges("Torc.Scripts", ScriptRooms).ShouldBeEmpty();

    [Fact]
    public void Rooms_of_Search_know_only_what_they_build_on() => WrongEdges("Torc.Search", SearchRooms).ShouldBeEmpty();

    [Fact]
    public void Rooms_of_Sql_know_only_what_they_build_on() => WrongEdges("Torc.Sql", SqlRooms).ShouldBeEmpty();

    [Fact]
    public void Rooms_of_Node_know_only_what_they_build_on() => WrongEdges("Torc.Node", NodeRooms).ShouldBeEmpty();

    [Fact]
    public void Rooms_have_few_files() =>
        Repository.CodeFiles
            .Where(path => path.StartsWith("src/Torc.Node/", StringComparison.Ordinal) || path.StartsWith("src/Torc.Core/", StringComparison.Ordinal)
                || path.StartsWith("src/Torc.Scripts/", StringComparison.Ordinal) || path.StartsWith("src/Torc.Search/", StringComparison.Ordinal) || path.StartsWith("src/Torc.Sql/", StringComparison.Ordinal))
            .CountBy(path => path[..path.LastIndexOf('/')])
            .ShouldAllBe(room => room.Value <= FilesInRoomMax);

    private static List<string> WrongEdges(string layer, Dictionary<string, string[]> rooms)
    {
        var wrong = new List<string>();
        foreach (string path in Repository.CodeFiles.Where(path => path.StartsWith($"src/{layer}/", StringComparison.Ordinal)))
        {
            string[] parts = path.Split('/');
            if (parts.Length == 3)
                continue;
            rooms.ShouldContainKey(parts[2], $"a new room of {layer}");
            foreach (Match match in Regex.Matches(CodeText.Blank(Repository.Read(path)), $@"\b{Regex.Escape(layer)}\.(\w+)"))
            {
                string room = match.Groups[1].Value;
                if (room != parts[2] && !rooms[parts[2]].Contains(room))
                    wrong.Add($"{path}: {room}");
            }
        }
        return wrong;
    }

    private static string[] Banned(string layer) =>
        [.. Repository.Read($"src/{layer}/BannedSymbols.txt").Split('\n').Select(line => line.Split(';')[0].Trim()).Where(line => line.Length > 0)];

    private static IEnumerable<string> BannedTypes(string layer) =>
        Banned(layer).Where(line => line.StartsWith("T:", StringComparison.Ordinal)).Select(line => line[2..]);
}
