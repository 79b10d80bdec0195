using System.Reflection;
using System.Text.RegularExpressions;
using Torc.Node;
using Torc.Node.Replication.Shards;

namespace Torc.Tests.Architecture;

/// <summary>
/// Each protocol in Torc.Node/Replication, such as hinted handoff, may access its shard only through a narrow wrapper,
/// called its interface here: <see cref="ShardCore"/> or the subclass in its own folder, such as <c>ShardForHints</c>.
/// Only the Shards folder, which connects the protocols, may use the Shard class directly.
/// </summary>
public sealed class ProtocolInterfaceTests
{
    private const string Replication = "src/Torc.Node/Replication/";

    private static readonly Type[] Interfaces =
        [.. typeof(ShardCore).Assembly.GetTypes().Where(static type => type.IsAssignableTo(typeof(ShardCore)))];

    private static readonly Dictionary<string, string> CodeByPath = Repository.CodeFiles
        .Where(static path => path.StartsWith(Replication, StringComparison.Ordinal))
        .Where(static path => !Regex.IsMatch(path, "/Shards/|/ShardFor[A-Z]"))
        .ToDictionary(static path => path[Replication.Length..], static path => CodeText.Blank(Repository.Read(path)));

    [Fact]
    public void Protocols_do_not_name_the_shard_or_the_node()
    {
        // Many properties are called Shard too, so this matches the word only where it is a type.
        const string ShardAsType = @"\bShard(\??(\[\])? (?!is\b)\w|\??>|, \w+>)";
        string[] exceptions =
        [
            "Contracts/CommandFamily.cs", // passes the shard or node to higher layers, which create their state for it
            "HotKeys/NodeHotKeys.cs", // adds up the statistics of all shards
        ];

        FilesMatching($@"{ShardAsType}|\bTorcNode\b|\bShardInterfaces\b|\bNode\.Shards\b")
            .ShouldBe(exceptions, ignoreOrder: true);
    }

    [Fact]
    public void Protocols_pass_on_the_interfaces_of_others_without_using_them()
    {
        string properties = string.Join('|', Interfaces.Select(static type => type.Name[nameof(Shard).Length..]));

        FilesMatching($@"[sS]hard!?\.({properties})\s*[.;]").ShouldBeEmpty();
    }

    [Fact]
    public void Protocols_name_only_their_own_interface()
    {
        IEnumerable<string> borrowed =
            from type in Interfaces
            where type != typeof(ShardCore)
            from path in FilesMatching($@"\b{type.Name}\b")
            let user = "Torc.Node.Replication." + path.Replace('/', '.')
            where !user.StartsWith(type.Namespace + ".", StringComparison.Ordinal)
            select $"{path[..path.LastIndexOf('/')]} uses {type.Name}";
        string[] exceptions =
        [
            "Paging uses ShardForChunks", // paging builds on the code that stores large values in chunks
            "Contracts uses ShardForExecution", // IShardWork, which starts a transaction's work on a shard
            "Transactions/Commits uses ShardForExecution", // WatchClaim, which implements IShardWork
        ];

        borrowed.Distinct().ShouldBe(exceptions, ignoreOrder: true);
    }

    [Fact]
    public void Interfaces_do_not_return_the_shard_or_the_node() =>
        Members().Where(static method => GivesFullAccess(method.ReturnType)).ShouldBeEmpty();

    [Fact]
    public void Interfaces_have_no_virtual_members_so_that_calls_are_inlined() =>
        Members().Where(static method => method.IsVirtual).ShouldBeEmpty();

    private static IEnumerable<string> FilesMatching(string pattern) =>
        CodeByPath.Where(file => Regex.IsMatch(file.Value, pattern)).Select(static file => file.Key);

    private static IEnumerable<MethodInfo> Members() => Interfaces
        .SelectMany(static type => type.GetTypeInfo().DeclaredMethods)
        .Where(static method => !method.IsPrivate && !method.IsFamily);

    private static bool GivesFullAccess(Type type) =>
        type == typeof(Shard) || type == typeof(TorcNode) || type == typeof(ShardInterfaces)
        || type.GenericTypeArguments.Any(GivesFullAccess)
        || (type.GetElementType() is { } element && GivesFullAccess(element));
}
