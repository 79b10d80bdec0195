using System.Text;
using Torc.Base;
using Torc.Search.Definitions;
using Torc.Search.Documents;
using Torc.Search.Indexing;
using Torc.Search.Running;
using Torc.Search.SqlScans;

namespace Torc.Tests.Search;

/// <summary>
/// Compares ORDER BY with LIMIT through the ordered index with sorting all rows. The index keeps the lowest and highest
/// value of each block of 64 documents, so that a scan can skip most blocks.
/// </summary>
public sealed class OrderedScanTests : IDocumentSource
{
    private const int Documents = 6_000;

    private readonly Dictionary<int, string?> _values = [];
    private readonly IndexPart _part;
    private ulong _version;

    public OrderedScanTests()
    {
        const string Create = "FT.CREATE i SCHEMA n NUMERIC SQLTYPE int n AS t TAG SQLTYPE text";
        IndexDefinition.TryParse(SplitIndex.Line(Create), out IndexDefinition? definition, out _).ShouldBeTrue();
        _part = new IndexPart(definition!, seed: 1);
    }

    [Theory]
    [InlineData(1UL, 0.0, ReadType.Integer)]
    [InlineData(2UL, 0.001, ReadType.Integer)]
    [InlineData(3UL, 0.002, ReadType.Real)]
    [InlineData(4UL, 0.002, ReadType.Time)]
    [InlineData(5UL, 0.002, ReadType.Text)]
    [InlineData(6UL, 0.002, ReadType.Number)]
    [InlineData(7UL, 0.002, ReadType.Decimal)]
    public void The_first_rows_match_those_of_a_full_sort(ulong seed, double edgeCaseRate, ReadType reading)
    {
        var random = new SeededRandom(seed);
        string?[] edgeCases = [null, "", "2.5", "1e300", "-1e300", "1970-01-01T00:00:01Z", "9007199254740993"];
        string? Draw() => random.Chance(edgeCaseRate) ? edgeCases[random.Below(edgeCases.Length)] : $"{random.Between(-9_000, 9_000)}";
        for (int key = 0; key < Documents; key++)
            Put(key, Draw());
        for (int round = 0; round < 30; round++)
        {
            var by = new RowOrder(1, random.Chance(0.5), random.Chance(0.5));
            RowScan scan = ScanOf(reading, by, random.Below(30));
            byte[] bound = CellOf($"{random.Between(-9_000, 9_000)}", reading);
            scan = (round % 5) switch
            {
                0 => scan with { Filters = [new(0, Comparison.Less, [Cell.Of(900L).Encode()])] },
                1 => scan with { Filters = [new(1, (Comparison)random.Between(2, 5), [bound])] },
                2 => scan with { Order = [by with { Column = 0 }] },
                3 => scan with { Order = [by, by with { Column = 0 }] },
                _ => scan,
            };
            List<byte[][]> first = Run(scan, out _);

            IEnumerable<byte[][]> all = _values
                .Select(row => new[] { Cell.Of((long)row.Key).Encode(), CellOf(row.Value, reading) })
                .Where(row => scan.Filters.All(filter => filter.Accepts(Cell.Decode(row[filter.Column]))));
            Sorted(first, scan).ShouldBe(Sorted(all, scan).Take((int)scan.Limit), $"seed {seed}, round {round}");

            // Removing the returned rows is the worst case for the index, because their blocks are left with stale
            // lowest or highest values.
            foreach (int key in first.Select(KeyOf).Append(random.Below(Documents)))
            {
                Remove(key);
                Put(random.Below(Documents), Draw());
            }
        }
    }

    [Theory]
    [InlineData(1_000_000)]
    [InlineData(3)]
    public void The_first_ten_rows_cost_about_ten_blocks_also_after_updates(int distinctValues)
    {
        var random = new SeededRandom(5);
        for (int key = 0; key < Documents; key++)
            Put(key, $"{distinctValues + key}");
        for (int key = 0; key < Documents; key++)
            Put(key, $"{random.Below(distinctValues)}");
        RowScan scan = ScanOf(ReadType.Integer, new RowOrder(1, IsDescending: true, AreNullsFirst: true), 10);
        Run(scan, out _);

        Run(scan, out long read).Count.ShouldBe(10);
        read.ShouldBeLessThanOrEqualTo(11 * 64);
    }

    [Fact]
    public void A_page_of_primary_keys_costs_a_few_blocks()
    {
        for (int key = 0; key < Documents; key++)
            Put(key, "1");
        RowScan scan = ScanOf(ReadType.Integer, new RowOrder(0, IsDescending: false, AreNullsFirst: false), 3);

        Run(scan with { Filters = [new(0, Comparison.Greater, [Cell.Of(3_000L).Encode()])] }, out long read)
            .Select(KeyOf).Order().ShouldBe([3_001, 3_002, 3_003]);
        read.ShouldBeLessThanOrEqualTo(2 * 64);
    }

    [Fact]
    public void Changes_between_steps_neither_hide_nor_repeat_an_unchanged_row()
    {
        var random = new SeededRandom(6);
        for (int key = 0; key < Documents; key++)
            Put(key, $"{key * 7_919 % Documents}");
        RowScan scan = ScanOf(ReadType.Integer, new RowOrder(1, IsDescending: false, AreNullsFirst: false), 50);
        void Change()
        {
            int odd = 1 + (2 * random.Below(Documents / 2));
            Put(odd, $"{random.Below(Documents)}");
            IEnumerable<int> winners = Run(scan with { Limit = 3 }, out _).Select(KeyOf);
            Remove(winners.FirstOrDefault(int.IsOddInteger, 1));
        }

        List<byte[][]> first = Run(scan, out _, Change);

        long last = first.Max(static row => Cell.Decode(row[1]).Integer);
        first.Select(KeyOf).Distinct().Count().ShouldBe(50);
        _values.Where(row => row.Key % 2 == 0 && int.Parse(row.Value!) < last)
            .Select(static row => row.Key).ShouldBeSubsetOf(first.Select(KeyOf));
    }

    DocumentRead IDocumentSource.Read(ReadOnlySpan<byte> key, out Document document)
    {
        document = DocumentOf(_values[int.Parse(key)]);
        return DocumentRead.Found;
    }

    private static Document DocumentOf(string? value) => SplitIndex.Pairs(value is null ? "other" : "n", value ?? "");

    private static RowScan ScanOf(ReadType reading, RowOrder by, int limit) =>
        new([new(Origin.KeyWithoutPrefix, ReadType.Integer), new(Origin.Field, reading, "n")], 2) { Order = [by], Limit = limit };

    private static int KeyOf(byte[][] row) => (int)Cell.Decode(row[0]).Integer;

    private static byte[] CellOf(string? stored, ReadType reading) => stored is null ? default(Cell).Encode()
        : StoredValues.Read(Encoding.UTF8.GetBytes(stored), new RowColumn(Origin.Field, reading)).Encode();

    /// <summary>
    /// Sorts the rows and formats only their ORDER BY columns, because a scan may return any of several rows that tie.
    /// </summary>
    private static string[] Sorted(IEnumerable<byte[][]> rows, RowScan scan)
    {
        var byValue = Comparer<byte[]>.Create(static (one, other) => Cell.Compare(Cell.Decode(one), Cell.Decode(other)));
        foreach (RowOrder by in scan.Order.Reverse())
        {
            rows = by.IsDescending
                ? rows.OrderByDescending(row => row[by.Column], byValue)
                : rows.OrderBy(row => row[by.Column], byValue);
            rows = rows.OrderBy(row => Cell.Decode(row[by.Column]).IsNull != by.AreNullsFirst);
        }
        return [.. rows.Select(row => string.Join(' ', scan.Order.Select(by => Convert.ToHexString(row[by.Column]))))];
    }

    private void Put(int key, string? value)
    {
        _values[key] = value;
        var version = new DocumentVersion(++_version, 0);
        _part.Put(0, Encoding.UTF8.GetBytes($"{key}"), version, 0, DocumentOf(value)).ShouldBeTrue();
    }

    private void Remove(int key)
    {
        _values.Remove(key);
        _part.Remove(Encoding.UTF8.GetBytes($"{key}"));
    }

    private List<byte[][]> Run(RowScan scan, out long read, Action? betweenSteps = null)
    {
        var scope = new RunScope(PartitionSet.All, 1, SearchLimits.Default);
        QueryRun run = new RowsQuery(_part.Definition, scan).Start(_part, scope);
        while (run.Step(this, work: 100) == StepOutcome.More)
            betweenSteps?.Invoke();
        (run.Error, run.UsesOrderedIndex).ShouldBe((null, true));
        using var partial = new ByteWriter();
        run.Result.Encode(partial);
        var cells = new ByteReader(partial.Written);
        read = cells.ReadInt64();
        List<byte[][]> rows = [];
        while (cells.Remaining > 0)
            rows.Add([Cell.Read(ref cells).Encode(), Cell.Read(ref cells).Encode()]);
        return rows;
    }
}
