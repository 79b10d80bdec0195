using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Torc.Base;
using Torc.Search.Documents;

namespace Torc.Tests.Search;

/// <summary>A document in the reference model. <c>Written</c> is the sequence number of its last write.</summary>
internal sealed record Item(
    string Key, int Written, long ExpiresAtMs, string[] Tags, double[] Prices, string[] Title, string[] Body,
    (double Longitude, double Latitude)[] Places);

/// <summary>A query's text, and the equivalent predicate on the reference model.</summary>
internal sealed record Condition(string Text, Func<Item, bool> Matches);

/// <summary>
/// Generates random documents and queries. Each document is stored both in a search index and in a naive reference
/// model, so that tests can compare their results.
/// </summary>
internal sealed class Items(ulong seed, bool isJson)
{
    /// <summary>Groups of words that share a stem.</summary>
    private static readonly string[][] Families =
    [
        ["run", "runs", "running"], ["cat", "cats"], ["connect", "connected", "connection"], ["blue"], ["glue"],
        ["green"], ["queen", "queens"], ["zürich"], ["x_1"], ["42"],
    ];

    private static readonly string[] Words = [.. Families.SelectMany(family => family)];
    private static readonly string[] Tags =
    [
        "red", "Red", "dark red", "green", "a-b", "über", "x", .. Enumerable.Range(0, 40).Select(number => $"u{number}")
    ];

    private int _written;

    public SeededRandom Random { get; } = new(seed);

    public Dictionary<string, Item> All { get; } = [];

    public SplitIndex Index { get; } = new(isJson
        ? "FT.CREATE i ON JSON SCHEMA $.tags[*] AS tags TAG INDEXMISSING $.offer.prices AS price NUMERIC INDEXMISSING "
            + "$.title AS title TEXT WEIGHT 2 SORTABLE \"$['body']\" AS body TEXT $.places AS place GEO"
        : "FT.CREATE i SCHEMA tags TAG INDEXMISSING price NUMERIC INDEXMISSING title TEXT WEIGHT 2 SORTABLE body TEXT place GEO");

    public IEnumerable<Item> Live => All.Values.Where(item => item.ExpiresAtMs == 0 || item.ExpiresAtMs > Index.NowMs);

    public void Put(string key)
    {
        int maxCount = isJson ? 3 : 1;
        Item item = All[key] = new Item(
            key, ++_written, Random.Chance(0.1) ? Index.NowMs + Random.Below(300) : 0,
            RandomArray(3, () => Pick(Tags)), RandomArray(maxCount, () => (Random.Below(80) - 20) / 2.0),
            RandomArray(4, () => Pick(Words)), RandomArray(9, () => Pick(Words)),
            RandomArray(maxCount, () => (Random.Below(100) / 10.0, 45 + Random.Below(100) / 10.0)));
        string title = Prose(item.Title), body = Prose(item.Body);
        string[] places = [.. item.Places.Select(place => FormattableString.Invariant($"{place.Longitude},{place.Latitude}"))];
        (string Name, object? Value)[] pairs =
        [
            ("title", title), ("body", body), ("tags", item.Tags.Length > 0 ? string.Join(" , ", item.Tags) : null),
            ("price", item.Prices.Length > 0 ? item.Prices[0] : null), ("place", places.FirstOrDefault()),
        ];
        Document document = isJson
            ? Document.OfJson(JsonSerializer.SerializeToUtf8Bytes(
                new { body, tags = item.Tags, offer = new { title = "no", prices = item.Prices }, title, places }))
            : SplitIndex.Pairs([.. pairs.Where(pair => pair.Value is not null)
                .SelectMany(pair => new[] { pair.Name, pair.Value! })]);
        Index.Put(key, document, item.ExpiresAtMs).ShouldBeTrue();
    }

    public void Change(string key)
    {
        if (Random.Chance(0.7))
        {
            Put(key);
            return;
        }
        All.Remove(key);
        Index.Delete(key);
    }

    public Condition Query(int depth = 3)
    {
        if (depth == 0 || Random.Chance(0.3))
            return Leaf();
        Condition first = Query(depth - 1), second = Query(depth - 1), third = Leaf();
        return Random.Below(6) switch
        {
            0 => new($"({first.Text} {second.Text})", item => first.Matches(item) && second.Matches(item)),
            1 or 2 => new($"({first.Text}|{second.Text})", item => first.Matches(item) || second.Matches(item)),
            3 => new($"({first.Text} {second.Text} | {third.Text})",
                item => (first.Matches(item) && second.Matches(item)) || third.Matches(item)),
            4 => new($"({first.Text} ~{second.Text})", first.Matches),
            _ => new($"-{first.Text}", item => !first.Matches(item)),
        };
    }

    private static int EditDistance(string x, string y) => x.Length == 0 || y.Length == 0
        ? x.Length + y.Length
        : x[0] == y[0]
            ? EditDistance(x[1..], y[1..])
            : 1 + Math.Min(EditDistance(x[1..], y[1..]), Math.Min(EditDistance(x[1..], y), EditDistance(x, y[1..])));

    private static double Kilometers((double Longitude, double Latitude) from, (double Longitude, double Latitude) to)
    {
        (double a, double b, double between) = (
            double.DegreesToRadians(from.Latitude),
            double.DegreesToRadians(to.Latitude),
            double.DegreesToRadians(from.Longitude - to.Longitude));
        return 6372.797560856 * Math.Acos(Math.Min(1, Math.Sin(a) * Math.Sin(b) + Math.Cos(a) * Math.Cos(b) * Math.Cos(between)));
    }

    private static bool HaveSameStem(string x, string y) =>
        Array.Exists(Families, family => family.Contains(x) && family.Contains(y));

    private static string Number(double value) => value.ToString(CultureInfo.InvariantCulture);

    private T Pick<T>(T[] values) => values[Random.Below(values.Length)];

    private T[] RandomArray<T>(int maxCount, Func<T> make) =>
        [.. Enumerable.Range(0, Random.Below(maxCount + 1)).Select(_ => make())];

    private string Prose(string[] words)
    {
        var text = new StringBuilder();
        foreach (string word in words)
            text.Append(Random.Chance(0.2) ? word.ToUpperInvariant() : word).Append(Pick([" ", ", ", " the ", "-", ".\n\""]));
        return text.ToString();
    }

    private Condition Leaf()
    {
        double low = Random.Below(40) - 10, high = low + Random.Below(20);
        string tag = Pick(Tags), other = Pick(Tags);
        (double, double) center = (Random.Below(10), 45 + Random.Below(10));
        bool Has(Item item, Func<string, bool> matches) => item.Tags.Any(found => matches(found.ToLowerInvariant()));
        return Random.Below(16) switch
        {
            0 or 1 => new(
                $"@tags:{{{tag.Replace("-", "\\-")} | \"{other}\"}}",
                item => Has(item, found => found == tag.ToLowerInvariant() || found == other.ToLowerInvariant())),
            2 => Random.Chance(0.5)
                ? new("@tags:{u1*}", item => Has(item, found => found.StartsWith("u1")))
                : new("@tags:{*RED}", item => Has(item, found => found.EndsWith("red"))),
            3 => new($"@price:[{Number(low)} ({Number(high)}]", item => item.Prices.Any(price => price >= low && price < high)),
            4 => new($"@price:[({Number(low)} +inf]", item => item.Prices.Any(price => price > low)),
            5 => Random.Chance(0.5)
                ? new($"@price!={Number(low)}", item => item.Prices.Any(price => price != low))
                : new($"@price<={Number(low)}", item => item.Prices.Any(price => price <= low)),
            6 => new($"@place:[{center.Item1} {center.Item2} 333 km]",
                item => item.Places.Any(place => Kilometers(place, center) <= 333)),
            7 => Random.Chance(0.5)
                ? new("ismissing(@tags)", item => item.Tags.Length == 0)
                : new("ismissing(@price)", item => item.Prices.Length == 0),
            _ => TextCondition(),
        };
    }

    private Condition TextCondition()
    {
        (string field, Func<Item, string[][]> texts) = Pick<(string, Func<Item, string[][]>)>(
            [("", item => [item.Title, item.Body]), ("@title:", item => [item.Title]), ("@body:", item => [item.Body]),
                ("@title|body:", item => [item.Title, item.Body])]);
        string word = Pick(Words), next = Pick(Words), part = word[..2];
        int slop = Random.Below(3);
        bool isInOrder = Random.Chance(0.5);
        Condition Any(string text, Func<string, bool> matches)
        {
            HashSet<string> matching = [.. Words.Where(matches)];
            return new(field + text, item => texts(item).Any(found => found.Any(matching.Contains)));
        }
        string[][] Parts(Item item, bool joins) => joins ? [[.. texts(item).SelectMany(words => words)]] : texts(item);
        Condition Pair(string text, bool joinsFields, Func<string[], int, int, bool> matches) => new(
            field + text, item => Parts(item, joinsFields)
                .Any(found => Enumerable.Range(0, found.Length * found.Length)
                .Any(both => matches(found, both / found.Length, both % found.Length))));
        return Random.Below(9) switch
        {
            0 => Any($"{part}*", found => found.StartsWith(part, StringComparison.Ordinal)),
            1 => Any($"*{word[^2..]}", found => found.EndsWith(word[^2..], StringComparison.Ordinal)),
            2 => Any($"*{word[1]}*", found => found.Contains(word[1])),
            3 => Any($"w'?{word[1]}*{word[^1]}'", found => Regex.IsMatch(found, $"^.{word[1]}.*{word[^1]}$")),
            4 when word.Length < 6 => Any($"%{word}%", found => found.Length < 7 && EditDistance(word, found) <= 1),
            5 => Pair($"\"{word} the {next}\"", false,
                (found, first, second) => second == first + 1 && found[first] == word && found[second] == next),
            6 when !HaveSameStem(word, next) => Pair(
                $"({word} {next})=>{{$slop: {slop}; $inorder: {isInOrder}}}",
                true,
                (found, first, second) => Math.Abs(second - first) <= slop + 1 && (second > first || !isInOrder)
                    && HaveSameStem(found[first], word) && HaveSameStem(found[second], next)),
            _ => Any(word.ToUpperInvariant(), found => HaveSameStem(found, word)),
        };
    }
}
