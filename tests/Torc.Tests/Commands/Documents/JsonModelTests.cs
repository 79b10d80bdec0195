using System.Globalization;
using System.Text.Json.Nodes;
using Json.Path;
using Torc.Base;
using Torc.Tests.Node;

namespace Torc.Tests.Commands.Documents;

/// <summary>
/// Sends random JSON commands through three nodes, and compares the results with a model: a System.Text.Json tree whose
/// paths are evaluated by JsonPath.Net.
/// </summary>
public sealed class JsonModelTests
{
    private static readonly string[] Names = ["a", "b", "c", "d\\\"e"];

    private readonly LoopCluster _cluster = new(3);
    private SeededRandom _random = null!;
    private JsonNode _model = null!;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void The_document_matches_the_model_after_every_update(int seed)
    {
        _random = new SeededRandom((ulong)seed);
        int changes = 0;
        for (int step = 0; step < 500; step++)
        {
            if (step % 5 == 0)
            {
                _model = JsonNode.Parse($"{{\"a\":{RandomValue(4)},\"b\":{RandomValue(4)},\"last\":[]}}")!;
                _cluster[0].Ask("JSON.SET", "k", "$", _model.ToJsonString()).Text.ShouldBe("OK");
            }
            string path = RandomPath(), before = _model.ToJsonString();
            JsonNode?[] found = [.. JsonPath.Parse(path).Evaluate(_model).Matches.Select(static match => match.Value)];
            Normalize(_cluster[_random.Below(3)].Ask("JSON.GET", "k", path).Text).ShouldBe(
                $"[{string.Join(',', found.Select(static value => value!.ToJsonString()))}]",
                $"{path} in {before}");

            (string[] command, Action<JsonNode> change) = RandomChange(path);
            JsonNode[] innerFirst = [.. found.OfType<JsonNode>().Distinct().OrderByDescending(static value => value.GetPath().Length)];
            Array.ForEach(innerFirst, change);
            _cluster[_random.Below(3)].Ask(command).IsError.ShouldBeFalse();

            Normalize(_cluster[_random.Below(3)].Ask("JSON.GET", "k").Text).ShouldBe(_model.ToJsonString(), $"{string.Join(' ', command)} on {before}");
            changes += before == _model.ToJsonString() ? 0 : 1;
        }
        changes.ShouldBeGreaterThan(60);
    }

    private static string Normalize(string json) => JsonNode.Parse(json)!.ToJsonString();

    private static void Trim(JsonArray array, int first, int last)
    {
        array.RemoveRange(Math.Min(last + 1, array.Count), Math.Max(array.Count - last - 1, 0));
        array.RemoveRange(0, Math.Min(first, array.Count));
    }

    private static Action<JsonNode> ForArrays(Action<JsonArray> change) => value =>
    {
        if (value is JsonArray array)
            change(array);
    };

    private static Action<JsonNode> ForScalars<T>(Func<T, JsonNode> change) => value =>
    {
        if (value is JsonValue plain && plain.TryGetValue(out T? old))
            value.ReplaceWith(change(old));
    };

    private static void Remove(JsonNode value) => _ = value.Parent is JsonArray array
        ? array.Remove(value)
        : value.Parent!.AsObject().Remove(value.GetPropertyName());

    private static void Clear(JsonNode value)
    {
        (value as JsonArray)?.Clear();
        (value as JsonObject)?.Clear();
        ForScalars<long>(static _ => 0L)(value);
    }

    private static void Merge(JsonNode value)
    {
        if (value is not JsonObject members)
            value.ReplaceWith(members = []);
        members.Remove("c");
        members["new"] = 1L;
    }

    private (string[] Command, Action<JsonNode> Change) RandomChange(string path)
    {
        string value = RandomValue(2);
        int first = _random.Below(3), last = _random.Below(4);
        return _random.Below(11) switch
        {
            0 => (["JSON.SET", "k", path, value, "XX"], found => found.ReplaceWith(JsonNode.Parse(value))),
            1 => (["JSON.DEL", "k", path], Remove),
            2 => (["JSON.CLEAR", "k", path], Clear),
            3 => (["JSON.TOGGLE", "k", path], ForScalars<bool>(static old => !old)),
            4 => (["JSON.NUMINCRBY", "k", path, "-7"], ForScalars<long>(static old => old - 7)),
            5 => (["JSON.STRAPPEND", "k", path, "\"]\\\\\""], ForScalars<string>(static old => old + "]\\")),
            6 => (["JSON.ARRAPPEND", "k", path, value], ForArrays(array => array.Add(JsonNode.Parse(value)))),
            7 => (["JSON.ARRINSERT", "k", path, "0", value], ForArrays(array => array.Insert(0, JsonNode.Parse(value)))),
            8 => (["JSON.ARRPOP", "k", path], ForArrays(static array => Trim(array, 0, Math.Max(array.Count - 2, -1)))),
            9 when JsonPath.Parse(path).Evaluate(_model).Matches.Count > 0 => (["JSON.MERGE", "k", path, "{\"c\":null,\"new\":1}"], Merge),
            _ => (["JSON.ARRTRIM", "k", path, $"{first}", $"{last}"], ForArrays(array => Trim(array, first, last))),
        };
    }

    private string RandomValue(int depth) => _random.Below(depth == 0 ? 3 : 9) switch
    {
        0 => _random.Below(5).ToString(CultureInfo.InvariantCulture),
        1 => _random.Pick("true", "false"),
        2 => _random.Pick("\"\"", "\"x\"", "\"},\\\"\"", "\"\\\\\"", "\"é\\n\""),
        < 6 => $"[{string.Join(',', Enumerable.Range(0, _random.Below(5)).Select(_ => RandomValue(depth - 1)))}]",
        _ => $"{{{string.Join(',', Names.Where(_ => _random.Chance(0.7)).Select(name => $"\"{name}\":{RandomValue(depth - 1)}"))}}}",
    };

    /// <summary>
    /// Returns a random path. It never selects the member <c>last</c>, so the document cannot become empty, which would
    /// delete the key. Filters test only object members, where RedisJSON and standard JSONPath agree.
    /// </summary>
    private string RandomPath() => _random.Pick("$.a", "$.b", "$['b','a']") + string.Concat(Enumerable.Range(0, _random.Below(3)).Select(_ => _random.Pick(
        ".a", ".*", "[*]", "..a", "..*", "..[0]", "[-1]", "[0,2]", "[1:]", "[::-1]", "[-3:2]", "[::2]",
            "[\"d\\\"e\"]", "[?(@.a)]", "..[?(@.a>1||@.b==true)]", "..[?(@.c=='x'&&!(@.a<2))]")));
}
