using System.Globalization;
using Torc.Base;
using Torc.Protocols.Resp;
using Row = System.Collections.Generic.Dictionary<string, object?>;

namespace Torc.Tests.Search.Aggregates;

/// <summary>
/// Runs random FT.AGGREGATE pipelines on an index of several parts (one for each shard), and compares the results with
/// a LINQ model.
/// </summary>
public sealed class AggregateModelTests
{
    private const int Queries = 120;

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 2)]
    [InlineData(3, 5)]
    [InlineData(4, 9)]
    public void Generated_pipelines_match_the_model(ulong seed, int parts)
    {
        var random = new SeededRandom(seed);
        var bench = new AggregateBench("SCHEMA shop TAG price NUMERIC count NUMERIC city TEXT SORTABLE note TEXT", parts);
        var documents = new List<Row>();
        for (int number = 0; number < 120; number++)
        {
            var row = new Row
            {
                ["price"] = (double)random.Between(-20, 80),
                ["count"] = (double)random.Below(4),
                ["shop"] = $"s{random.Below(6)}",
                ["city"] = $"c{random.Below(3)}",
                ["note"] = $"n{random.Below(20)}"
            };
            if (random.Chance(0.3))
                row.Remove(((string[])["count", "shop", "city", "note"])[random.Below(4)]);
            bench.Put($"k{number}", [.. row.SelectMany(pair => (string[])[pair.Key, Show(pair.Value)])]);
            documents.Add(row);
        }
        for (int query = 0; query < Queries; query++)
        {
            var model = new ModelPipeline(random, documents);
            bench.WorkPerStep = 1 + random.Below(2_000);
            RespValue reply = bench.Reply(AggregateBench.Words(model.Line));
            reply.IsError.ShouldBeFalse($"{model.Line}: {reply}");
            reply.Items.Skip(1).Select(row => Show(row.Items.Chunk(2).Select(pair => (pair[0].Text, Show(pair[1])))))
                .ShouldBe(model.Rows.Select(row => Show(row.Select(pair => (pair.Key, Show(pair.Value))))), model.Line);
            reply.Items[0].Integer.ShouldBe(model.Total, model.Line);
        }
    }

    private static string Show(IEnumerable<(string Name, string Value)> pairs) => string.Join(' ', pairs.OrderBy(pair => pair.Name, StringComparer.Ordinal));

    private static string Show(object? value) => value switch
    {
        null or RespValue { IsNull: true } => "null",
        RespValue { Kind: RespKind.Array } list => Show(list.Items.ToList<object>()),
        RespValue text => RespDouble.TryParse(text.Bytes.Span, out double number) ? Show(number) : text.Text,
        List<object> list => string.Join('|', list.Select(Show).Order(StringComparer.Ordinal)),
        double number => (Math.Round(number + 1e-9, 5) + 0.0).ToString(CultureInfo.InvariantCulture),
        _ => (string)value,
    };

    /// <summary>
    /// Generates a random pipeline, and computes its expected rows by applying each step as it is generated.
    /// </summary>
    private sealed class ModelPipeline
    {
        private readonly SeededRandom _random;
        private List<string> _numbers = ["price", "count"], _texts = ["shop", "city", "note"];
        private int _names;

        public ModelPipeline(SeededRandom random, List<Row> documents)
        {
            _random = random;
            long least = random.Between(-60, 90);
            Line = $"{(least < -20 ? "*" : $"@price:[{least}~+inf]")} LOAD 5 price count shop city note";
            Rows = [.. documents.Where(row => (double)row["price"]! >= least).Select(row => new Row(row))];
            for (int groups = random.Below(3); groups >= 0; groups--)
            {
                AddFilterAndApplySteps();
                Total = Rows.Count;
                if (random.Chance(0.5))
                {
                    AddSortAndLimit();
                    int before = Rows.Count;
                    AddFilterAndApplySteps();
                    Total -= before - Rows.Count;
                }
                if (groups > 0)
                    Group();
            }
        }

        public string Line { get; private set; }

        public List<Row> Rows { get; private set; }

        public int Total { get; }

        private static int Compare(object? left, object? right, bool isDescending) => (left, right) switch
        {
            (null, _) or (_, null) => (left is null ? 1 : 0) - (right is null ? 1 : 0),
            (double one, double other) => one.CompareTo(other) * (isDescending ? -1 : 1),
            _ => string.CompareOrdinal((string)left, (string)right) * (isDescending ? -1 : 1),
        };

        private static List<Row> Sorted(IEnumerable<Row> rows, IEnumerable<(string Name, bool IsDescending)> keys) =>
            [.. rows.Order(Comparer<Row>.Create((left, right) => keys
                .Select(key =>
                    Compare(left.GetValueOrDefault(key.Name), right.GetValueOrDefault(key.Name), key.IsDescending))
                .FirstOrDefault(order => order != 0)))];

        private string Pick(IEnumerable<string> names) => names.ElementAt(_random.Below(names.Count()));

        private string PickProperty() => Pick([.. _numbers, .. _texts]);

        private void AddFilterAndApplySteps()
        {
            while (_random.Chance(0.4))
            {
                (string number, int constant) = (Pick(_numbers), 1 + _random.Below(5));
                if (_random.Chance(0.5))
                {
                    Line += $" FILTER exists(@{number})&&@{number}%{constant + 1}!=1";
                    Rows.RemoveAll(row => row.GetValueOrDefault(number) is not double value || value % (constant + 1) == 1);
                    continue;
                }
                string name = _random.Chance(0.3) ? Pick(_numbers) : $"x{_names++}";
                Line += $" APPLY case(exists(@{number}),floor(@{number}/{constant})-1,7) AS {name}";
                Rows.ForEach(row => row[name] = row.GetValueOrDefault(number) is double value ? Math.Floor(value / constant) - 1 : 7.0);
                _numbers.Add(name);
            }
        }

        private void AddSortAndLimit()
        {
            (string Name, bool IsDescending)[] keys = [.. Enumerable.Range(0, _random.Below(3)).Select(_ => (PickProperty(), _random.Chance(0.5)))];
            (int offset, int count) = (0, 10);
            if (keys.Length > 0)
                Line += $" SORTBY {keys.Length * 2} {string.Join(' ', keys.Select(key => $"@{key.Name} {(key.IsDescending ? "DESC" : "ASC")}"))}";
            if (keys.Length == 0 || _random.Chance(0.5))
                Line += $" LIMIT {offset = _random.Below(4)} {count = 1 + _random.Below(100)}";
            else if (_random.Chance(0.5))
                Line += $" MAX {count = 1 + _random.Below(100)}";
            Rows = [.. Sorted(Rows, keys).Skip(offset).Take(count)];
        }

        private void Group()
        {
            string[] properties = [.. Enumerable.Range(0, _random.Below(3)).Select(_ => PickProperty()).Distinct()];
            string counted = $"x{_names++}";
            Line += $" GROUPBY {properties.Length} {string.Join(' ', properties.Select(name => "@" + name))} REDUCE COUNT 0 AS {counted}";
            List<Row>[] groups = [.. Rows
                .GroupBy(row => string.Join(' ', properties.Select(name => Show(row.GetValueOrDefault(name)))))
                .Select(group => group.ToList())];
            Rows = [.. groups.Select(group =>
                new Row(properties.ToDictionary(name => name, name => group[0].GetValueOrDefault(name)))
                {
                    [counted] = (double)group.Count
                })];
            for (int left = _random.Below(4); left > 0; left--)
            {
                (string words, Func<List<Row>, object?> reduce) = Reducer();
                string name = $"x{_names++}";
                Line += $" REDUCE {words} AS {name}";
                for (int at = 0; at < groups.Length; at++)
                    Rows[at][name] = reduce(groups[at]);
            }
            Rows = Sorted(Rows, properties.Select(name => (name, false)));
            (_numbers, _texts) = ([counted, .. _numbers.Intersect(properties)], [.. _texts.Intersect(properties)]);
        }

        private (string, Func<List<Row>, object?>) Reducer()
        {
            (string number, string any, string by) = (Pick(_numbers), PickProperty(), PickProperty());
            double[] Numbers(List<Row> rows) => [.. rows.Select(row => row.GetValueOrDefault(number)).OfType<double>().Order()];
            List<object> Distinct(List<Row> rows) => [.. rows.Select(row => row.GetValueOrDefault(any)).OfType<object>().Distinct()];
            return _random.Below(11) switch
            {
                0 => ($"SUM 1 @{number}", rows => Numbers(rows).DefaultIfEmpty(double.NaN).Sum()),
                1 => ($"AVG 1 @{number}", rows => Numbers(rows).DefaultIfEmpty(double.NaN).Average()),
                2 => ($"MIN 1 @{number}", rows => Numbers(rows).DefaultIfEmpty(double.PositiveInfinity).Min()),
                3 => ($"MAX 1 @{number}", rows => Numbers(rows).DefaultIfEmpty(double.NegativeInfinity).Max()),
                4 => ($"STDDEV 1 @{number}", rows => Numbers(rows) is { Length: > 1 } all
                    ? Math.Sqrt(all.Sum(one => Math.Pow(one - all.Average(), 2)) / (all.Length - 1))
                    : 0.0),
                5 => ($"QUANTILE 2 @{number} 0.75", rows => Numbers(rows) is { Length: > 0 } all ? all[(int)Math.Ceiling(0.75 * all.Length) - 1] : double.NaN),
                6 => ($"COUNT_DISTINCT 1 @{any}", rows => (double)Distinct(rows).Count),
                7 => ($"COUNT_DISTINCTISH 1 @{any}", rows => (double)Distinct(rows).Count),
                8 => ($"TOLIST 1 @{any}", Distinct),
                9 => ($"FIRST_VALUE 1 @{any}", rows => rows[0].GetValueOrDefault(any)),
                _ => ($"FIRST_VALUE 4 @{any} BY @{by} DESC", rows => Sorted(rows, [(by, true)])[0].GetValueOrDefault(any)),
            };
        }
    }
}
