using System.CommandLine;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using System.Text.RegularExpressions;

namespace Torc.Tests.Architecture;

/// <summary>
/// Every name that a user's script, program or dashboard can depend on is listed in <c>testdata/frozen</c>, and must
/// keep working. The names are taken from a running node and from the built executable, so they are independent of
/// how the source is organized. <c>TORC_REWRITE_GOLDEN=1</c> adds new names to the lists, but never removes one.
/// </summary>
public sealed partial class FrozenNamesTests(ServingNode node) : IClassFixture<ServingNode>
{
    private static readonly Type[] ServerTypes = [.. new[] { "Platform", "Hosting", "Services", "Cli" }
        .SelectMany(static layer => Assembly.Load($"Torc.{layer}").GetTypes())];

    private static readonly Lazy<string> Source = new(static () => SourceUnder("src/"));

    [Fact]
    public async Task Commands_and_subcommands_are_frozen() =>
        Verify("commands", (await node.Call("COMMAND LIST")).Where(static line => char.IsLetter(line[0])));

    [Fact]
    public async Task Settings_are_frozen()
    {
        string[] reply = await node.Call("CONFIG GET *");
        // Each setting takes four lines after the array's header: the name and the value, each with its length.
        Verify("settings", reply.Where(static (_, line) => line % 4 == 2));
    }

    [Fact]
    public void Verbs_and_options_are_frozen()
    {
        MethodInfo make = ServerTypes
            .SelectMany(static type => type.GetMethods(BindingFlags.Static | BindingFlags.NonPublic))
            .Single(static method => method.ReturnType == typeof(RootCommand) && method.GetParameters().Length == 0);
        Verify("command-line", VerbsAndOptions("torc", (RootCommand)make.Invoke(null, null)!));
    }

    [Fact]
    public async Task Http_routes_are_frozen()
    {
        IEnumerable<string> listed = ListedRoute().Matches(await node.Get("/"))
            .Select(static route => $"GET {route.Groups[1].Value}");
        var served = new List<string>();
        foreach (string route in listed.Union(Frozen("http-routes")))
        {
            if (await node.Serves(HttpMethod.Parse(route.Split(' ')[0]), route.Split(' ')[1]))
                served.Add(route);
        }
        Verify("http-routes", served);
    }

    [Fact]
    public async Task Json_fields_are_frozen()
    {
        using JsonDocument change = JsonDocument.Parse(await node.FirstEvent("/v1/watch?prefix=" + ServingNode.Key));
        Verify("json-fields", [
            .. FieldsOfModel("/v1/node", "NodeStatus"),
            .. FieldsOfModel("/v1/status", "ClusterStatus"),
            .. FieldsOfModel("/v1/ring", "RingStatus"),
            .. FieldsOfModel("torc bench", "BenchResult"),
            .. FieldsOfModel("torc check", "CheckReport"),
            .. FieldsOfValue("/v1/watch ", change.RootElement),
        ]);
    }

    [Fact]
    public async Task Metrics_and_their_labels_are_frozen()
    {
        var names = new List<string>();
        string family = "";
        foreach (string line in (await node.Get("/metrics")).Split('\n'))
        {
            if (line.Split(' ') is ["#", "TYPE", string name, _])
                names.Add(family = name);
            else if (!line.StartsWith('#'))
                names.AddRange(Label().Matches(line).Select(label => $"{family} {label.Groups[1].Value}"));
        }
        Verify("metrics", names.Except(Frozen("conditional")));
    }

    [Fact]
    public async Task Info_sections_and_fields_are_frozen() =>
        Verify("info", (await node.Call("INFO everything"))
            .Where(static line => line.StartsWith('#') || line.Contains(':'))
            .Select(static line => line.Split(':')[0].Replace("# ", "section "))
            .Where(static name => !FieldPerCommand().IsMatch(name) || name.EndsWith("_set", StringComparison.Ordinal)));

    /// <summary>
    /// Some metrics and INFO fields appear only with peers, TLS or encryption, or after some time. Their list is
    /// maintained by hand, and each of their words must be a string literal in the source.
    /// </summary>
    [Fact]
    public void Names_that_a_single_node_does_not_show_are_frozen() =>
        Verify("conditional", Frozen("conditional").Where(static name => name.Split(' ').All(
            static word => Source.Value.Contains($"\"{word}\"", StringComparison.Ordinal))));

    /// <summary>No test can provoke every error, so a code exists if a message in the source starts with it.</summary>
    [Fact]
    public void Error_codes_are_frozen()
    {
        IEnumerable<string> documented = Repository.Read("docs/reference/errors.md").Split('\n')
            .Where(static line => line.StartsWith("| `", StringComparison.Ordinal))
            .SelectMany(static line => DocumentedCode().Matches(line.Split(" | ")[0]))
            .Select(static code => code.Groups[1].Value);
        IEnumerable<string> sent = CodeInLiteral().Matches(Source.Value).Select(static code => code.Groups[1].Value);
        IEnumerable<string> sqlStates = SqlState().Matches(SourceUnder("src/Torc.Sql/"))
            .Select(static state => $"SQLSTATE {state.Groups[1].Value}");
        Verify("error-codes", documented.Union(Frozen("error-codes")).Intersect(sent).Concat(sqlStates));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_removed_name_fails_even_when_the_list_is_rewritten(bool rewrite)
    {
        using var directory = new Torc.Tests.TemporaryDirectory();
        string path = directory.File("names.txt");
        File.WriteAllLines(path, ["kept", "removed"]);

        Problem(path, ["added", "kept"], rewrite).ShouldNotBeNull().ShouldContain("no longer exist: removed.");
        File.ReadAllLines(path).ShouldContain("removed");
    }

    [Fact]
    public void A_new_name_fails_until_the_list_is_rewritten()
    {
        using var directory = new Torc.Tests.TemporaryDirectory();
        string path = directory.File("names.txt");
        File.WriteAllLines(path, ["kept"]);

        Problem(path, ["kept", "added"], rewrite: false).ShouldNotBeNull().ShouldContain("not listed yet: added.");
        Problem(path, ["kept", "added"], rewrite: true).ShouldBeNull();
        File.ReadAllLines(path).ShouldBe(["added", "kept"]);
    }

    private static string SourceUnder(string folder) => string.Concat(
        Repository.CodeFiles.Where(path => path.StartsWith(folder, StringComparison.Ordinal)).Select(Repository.Read));

    private static string PathOf(string list) =>
        Path.Combine(Repository.Root, "tests", "Torc.Tests", "testdata", "frozen", list + ".txt");

    private static string[] Frozen(string list) => File.ReadAllLines(PathOf(list));

    private static void Verify(string list, IEnumerable<string> names)
    {
        bool rewrite = Environment.GetEnvironmentVariable("TORC_REWRITE_GOLDEN") == "1";
        if (Problem(PathOf(list), [.. names], rewrite) is { } problem)
            Assert.Fail(problem);
    }

    private static string? Problem(string path, string[] names, bool rewrite)
    {
        string[] frozen = File.ReadAllLines(path);
        string[] removed = [.. frozen.Except(names)];
        string[] added = [.. names.Except(frozen)];
        if (removed.Length > 0)
        {
            return $"These names in {path} no longer exist: {string.Join(", ", removed)}. Users depend on them, "
                + "so restore them. To rename one, add the new name and keep the old one as an alias.";
        }
        if (added.Length == 0)
            return null;
        if (!rewrite)
        {
            return $"These names are not listed yet: {string.Join(", ", added)}. If they are meant to be supported "
                + $"permanently, run this test with TORC_REWRITE_GOLDEN=1 to add them to {path}.";
        }
        File.WriteAllLines(path, frozen.Concat(added).Order(StringComparer.Ordinal));
        return null;
    }

    private static IEnumerable<string> VerbsAndOptions(string verb, Command command) =>
    [
        verb,
        .. command.Options.SelectMany(static option => option.Aliases.Prepend(option.Name))
            .Select(name => $"{verb} {name}"),
        .. command.Subcommands.SelectMany(sub => sub.Aliases.Prepend(sub.Name)
            .SelectMany(name => VerbsAndOptions($"{verb} {name}", sub))),
    ];

    /// <param name="model">The name of a type that one of the executable's JSON serializer contexts writes.</param>
    private static IEnumerable<string> FieldsOfModel(string source, string model)
    {
        JsonTypeInfo? found = ServerTypes
            .Where(static type => type.IsAssignableTo(typeof(IJsonTypeInfoResolver)))
            .Select(type => type.GetProperty(model)?.GetValue(type.GetProperty("Default")!.GetValue(null)))
            .OfType<JsonTypeInfo>().FirstOrDefault();
        return FieldsOfType($"{source} ", found.ShouldNotBeNull($"If {model} was renamed, update its name here."));
    }

    private static IEnumerable<string> FieldsOfType(string path, JsonTypeInfo type)
    {
        if ((Nullable.GetUnderlyingType(type.Type) ?? type.ElementType) is { } inner)
            return FieldsOfType(path, type.Options.GetTypeInfo(inner));
        return type.Properties.Where(static field => field.Get is not null).SelectMany(field =>
            FieldsOfType($"{path}{field.Name}.", type.Options.GetTypeInfo(field.PropertyType))
                .Prepend(path + field.Name));
    }

    private static IEnumerable<string> FieldsOfValue(string path, JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Array => value.EnumerateArray().SelectMany(item => FieldsOfValue(path, item)),
        JsonValueKind.Object => value.EnumerateObject()
            .SelectMany(field => FieldsOfValue($"{path}{field.Name}.", field.Value).Prepend(path + field.Name)),
        _ => [],
    };

    [GeneratedRegex(@"^  (/\S*)", RegexOptions.Multiline)]
    private static partial Regex ListedRoute();

    [GeneratedRegex("[{,](\\w+)=\"")]
    private static partial Regex Label();

    [GeneratedRegex("^(cmdstat|latency_percentiles_usec|errorstat)_")]
    private static partial Regex FieldPerCommand();

    [GeneratedRegex("`([A-Z]{3,}) ")]
    private static partial Regex DocumentedCode();

    [GeneratedRegex("\"-?([A-Z]{3,})[ \"]")]
    private static partial Regex CodeInLiteral();

    [GeneratedRegex("\"([0-9][0-9A-Z]{4}|XX[0-9]{3})\"")]
    private static partial Regex SqlState();
}
