using System.Text.RegularExpressions;

namespace Torc.Tests.Architecture;

/// <summary>
/// The layers of Torc.Node are Clients, Replication and Cluster, and references between them point downward. The files
/// directly in the project are its boundary to the host (<c>TorcNode</c>, <c>Outbox</c>), which every layer may use.
/// </summary>
public sealed class NodeLayerTests
{
    private const string Project = "src/Torc.Node/";

    /// <summary>The layers, from lowest to highest.</summary>
    private static readonly List<string> Layers = ["Cluster", "Replication", "Clients"];

    /// <summary>The files that still refer to a higher layer. This list may only shrink.</summary>
    private static readonly string[] Exceptions =
    [
        // A request refers to the client connection that waits for it, and a command spec has handlers in both
        // Replication and Clients.
        "Replication/Contracts/CommandSpec.cs",
        "Replication/Contracts/CommandTable.cs",
        "Replication/Contracts/Request.cs",
        "Replication/Contracts/SessionContext.cs",

        // These refer to a client's connection so that they can keep that client's requests in order.
        "Replication/HotKeys/Coalescing/KeyLane.cs",
        "Replication/Routing/ForwardOperation.cs",

        // These contain both the sending and the receiving side of an internal command.
        "Replication/Chunks/ChunkCommand.cs",
        "Replication/Chunks/ChunkedGetPlan.cs",
        "Replication/Quorum/ScanOperation.cs",
        "Replication/Transactions/Holds/HoldCommands.cs",

        // Hides hot keys from users who may not read them.
        "Replication/HotKeys/HotKey.cs",
    ];

    private static IEnumerable<string> Files => Repository.CodeFiles
        .Where(path => path.StartsWith(Project, StringComparison.Ordinal))
        .Select(path => path[Project.Length..])
        .Where(path => path.Contains('/'));

    [Fact]
    public void Every_folder_is_a_layer() =>
        Files.Select(path => path.Split('/')[0]).Distinct().ShouldBe(Layers, ignoreOrder: true);

    [Fact]
    public void References_between_layers_point_downward() =>
        Files.Where(PointsUpward).Except(Exceptions).ShouldBeEmpty();

    [Fact]
    public void Exceptions_that_are_no_longer_needed_are_removed() =>
        Exceptions.Except(Files.Where(PointsUpward)).ShouldBeEmpty();

    private static bool PointsUpward(string path)
    {
        string code = CodeText.Blank(Repository.Read(Project + path));
        return Layers.Skip(Layers.IndexOf(path.Split('/')[0]) + 1)
            .Any(higher => Regex.IsMatch(code, $@"(?<![\w.])(Torc\.Node\.)?{higher}\.[A-Z]"));
    }
}
