using Torc.Base;

namespace Torc.Tests.Commands.Documents;

/// <summary>Generates JSON commands on the key <c>k</c>. Each character of a word stands for one byte.</summary>
internal sealed class RandomJson(SeededRandom random)
{
    private const string Accent = "\u00c3\u00a9"; // the UTF-8 of an accented letter

    private static readonly string[] Steps =
    [
        ".a", ".b", ".c", ".m1", ".m7", "[0]", "[1]", "[-1]", "[9]", "[-14]", ".*", "[*]", "..a", "..*", "..[0]",
        "[0,2,0]", "[3:]", "[::-3]", "[-9:-2]", "['b','a']", "[?(@.a)]", "[?(@>2)]", "[?(@==$.b)]",
        "[?(length(@)>5)]", "[?(@=~'xx')]", "..[?(@.a>1||@.b==@.c)]", "[?(@<'y')]",
    ];

    public string[] NewDocument() => ["JSON.SET", "k", "$", random.Chance(0.1) ? Value(3)
        : $"{{\"a\":{Array(3)},\"b\":{Object(2)},\"c\":{Value(2)},\"m1\":{Text()}}}"];

    public string[] Read() => random.Below(12) switch
    {
        0 => ["JSON.GET", "k", "INDENT", "-", "NEWLINE", "|", "SPACE", "_", Path()],
        1 => ["JSON.GET", "k", Path(), Path()],
        2 => ["JSON.GET", "k", "FORMAT", random.Pick("EXPAND", "EXPAND1"), Path()],
        3 => ["JSON.MGET", "k", "absent", Path()],
        4 => ["JSON.ARRINDEX", "k", Path(), Value(random.Below(2)), Index(), Index()],
        < 9 => [random.Pick("JSON.TYPE", "JSON.STRLEN", "JSON.OBJKEYS", "JSON.OBJLEN", "JSON.ARRLEN"), "k", Path()],
        _ => [random.Pick("JSON.GET", "JSON.RESP"), "k", Path()],
    };

    public string[] Write() => random.Below(20) switch
    {
        0 => ["JSON.SET", "k", Path(), Value(2), random.Pick("NX", "XX")],
        < 4 => ["JSON.SET", "k", $"{Path()}.{Name()}", Value(2)],
        4 => ["JSON.MSET", "k", "$.b.a", Value(2), "k", $"$.b.{Name()}", Value(1), "k", Path(), Value(1)],
        < 8 => ["JSON.MERGE", "k", Path(), random.Chance(0.9) ? Object(2) : Value(1)],
        < 10 => ["JSON.DEL", "k", Path() + random.Pick(Steps)],
        10 => [random.Pick("JSON.CLEAR", "JSON.TOGGLE"), "k", Path() + random.Pick(Steps)],
        11 => [random.Pick("JSON.NUMINCRBY", "JSON.NUMMULTBY"), "k", Path() + "..*", random.Pick("7", "0.5", "1000")],
        < 14 => ["JSON.STRAPPEND", "k", random.Pick(Path(), "$.m1", "$..*"), Text()],
        < 16 => ["JSON.ARRAPPEND", "k", Path(), .. Values()],
        < 18 => ["JSON.ARRINSERT", "k", Path(), Index(), .. Values()],
        18 => ["JSON.ARRPOP", "k", Path(), Index()],
        _ => ["JSON.ARRTRIM", "k", Path(), $"{random.Below(9)}", Index()],
    };

    private string Path() => random.Pick("$", "$.a", "$.a", "$.b", "$.b", ".a", ".b")
        + string.Concat(Enumerable.Range(0, random.Below(3)).Select(_ => random.Pick(Steps)));

    private string Index() => $"{random.Between(-12, 25)}";

    private string Name() => random.Chance(0.4) ? random.Pick("a", "b", "c") : $"m{random.Below(40)}";

    private IEnumerable<string> Values() => Enumerable.Range(0, 1 + random.Below(8)).Select(_ => Value(1));

    private int Length(int depth) => random.Below(random.Chance(0.3) || depth == 3 ? 30 : 4);

    private string Value(int depth) => random.Below(depth == 0 ? 4 : 7) switch
    {
        < 2 => $"{random.Below(5)}",
        2 => random.Pick("true", "false", "null", "null"),
        3 => Text(),
        4 => Array(depth),
        _ => Object(depth),
    };

    private string Text() => $"\"{string.Concat(Enumerable.Range(0, random.Below(random.Chance(0.2) ? 60 : 3))
        .Select(_ => random.Pick("x", "xx", "],", "{", "\\\"", "\\\\", "\\u0001", "\\n", Accent)))}\"";

    private string Array(int depth) =>
        $"[{string.Join(',', Enumerable.Range(0, Length(depth)).Select(_ => Value(random.Below(depth))))}]";

    private string Object(int depth) => "{" + string.Join(
        ',', Enumerable.Range(0, Length(depth)).Select(_ => $"\"{Name()}\":{Value(random.Below(depth))}")) + "}";
}
