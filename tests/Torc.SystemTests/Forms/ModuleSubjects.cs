using System.Globalization;
using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Forms;

/// <summary>A type that the reference servers lack, because they have no modules.</summary>
internal abstract class ModeledSubject(Twin twin, Random random) : Subject(twin, random)
{
    public override bool IsInRedis => false;

    protected void Expect(string expected, params string[] command) =>
        Twin.ShouldMatch(Twin.TextOf(Twin.Torc(command)), expected, command);

    protected void Write(string expected, params string[] command) =>
        Twin.ShouldMatch(Twin.TextOf(Twin.WriteTorc(command)), expected, command);
}

internal sealed class JsonSubject(Twin twin, Random random) : ModeledSubject(twin, random)
{
    private readonly List<string> _items = [];

    public override void Change()
    {
        int index = Any();
        _items[index] = $"\"{Element(Any())}\"";
        Write("OK", "JSON.SET", Key, $"$.items[{index}]", _items[index]);
        index = Any();
        Expect($"[{_items[index]}]", "JSON.GET", Key, $"$.items[{index}]");
    }

    public override void ReadAll() => Expect($"{{\"items\":[{string.Join(',', _items)}]}}", "JSON.GET", Key);

    protected override void Add(int[] numbers)
    {
        if (numbers[0] == 0)
            Write("OK", "JSON.SET", Key, "$", "{\"items\":[]}");
        _items.AddRange(numbers.Select(static number => $"\"{Element(number)}\""));
        Write($"[{_items.Count}]", ["JSON.ARRAPPEND", Key, "$.items", .. _items[numbers[0]..]]);
    }

    protected override void Remove(int[] numbers)
    {
        _items.RemoveRange(numbers[0], numbers.Length);
        Write($"[{_items.Count}]", "JSON.ARRTRIM", Key, "$.items", "0", $"{_items.Count - 1}");
    }
}

/// <summary>Its writes cannot have request IDs, but may safely be applied twice.</summary>
internal sealed class SeriesSubject(Twin twin, Random random) : ModeledSubject(twin, random)
{
    private const int SamplesPerUnit = 70, BatchSamples = 2_000;

    private readonly List<double> _values = []; // by timestamp

    public override void Change()
    {
        int time = Random.Next(_values.Count);
        _values[time] = Random.NextDouble();
        Expect($"{time}", "TS.ADD", Key, $"{time}", TextOf(_values[time]), "ON_DUPLICATE", "LAST");
        Samples("TS.RANGE", Key, $"{time}", "+", "AGGREGATION", "max", "100000000")
            .ShouldBe([(0, _values.Skip(time).Max())]);
    }

    public override void ReadAll() => Samples("TS.RANGE", Key, "-", "+")
        .SequenceEqual(_values.Select(static (value, time) => ((long)time, value))).ShouldBeTrue();

    protected override void Add(int[] numbers)
    {
        if (numbers[0] == 0)
            Twin.Torc("TS.CREATE", Key, "DUPLICATE_POLICY", "LAST");
        foreach (int[] times in Enumerable.Range(_values.Count, numbers.Length * SamplesPerUnit).Chunk(BatchSamples))
        {
            _values.AddRange(times.Select(_ => Random.NextDouble()));
            string[] command =
                ["TS.MADD", .. times.SelectMany(time => new[] { Key, $"{time}", TextOf(_values[time]) })];
            // Each sample has its own reply, which can be an error while a node fails.
            Wait.UntilHolds(() => Twin.Torc(command).Items.Count(static item => !item.IsError).ShouldBe(times.Length));
        }
    }

    protected override void Remove(int[] numbers)
    {
        int count = numbers.Length * SamplesPerUnit;
        _values.RemoveRange(_values.Count - count, count);
        Twin.Torc("TS.DEL", Key, $"{_values.Count}", "+").IsError.ShouldBeFalse();
    }

    private static string TextOf(double value) => value.ToString("R", CultureInfo.InvariantCulture);

    private IEnumerable<(long Time, double Value)> Samples(params string[] command) => Twin.Torc(command).Items.Select(
        static sample => (sample.Items[0].Integer, double.Parse(sample.Items[1].Text, CultureInfo.InvariantCulture)));
}

/// <summary>The error rate is so low that a false positive is a fault. A filter cannot shrink.</summary>
internal sealed class BloomSubject(Twin twin, Random random) : ModeledSubject(twin, random)
{
    private const int ItemsPerUnit = 40, BatchItems = 250;

    private int _items;

    public override (int Size, string Form)[] Stages => [(6, "packed"), (120, "pages"), (800, "chunks")];

    public override void Change()
    {
        Write("1", "BF.ADD", Key, $"item{_items++}");
        Expect("[1 0]", "BF.MEXISTS", Key, $"item{Random.Next(_items)}", $"item{_items}");
    }

    public override void ReadAll()
    {
        Expect($"{_items}", "BF.CARD", Key);
        Twin.Torc(["BF.MEXISTS", Key, .. Enumerable.Range(0, _items).Select(static item => $"item{item}")]).Items
            .Sum(static item => item.Integer).ShouldBe(_items);
    }

    protected override void Add(int[] numbers)
    {
        if (numbers[0] == 0)
            Write("OK", "BF.RESERVE", Key, "0.000000000001", "1000", "EXPANSION", "1");
        foreach (int[] items in Enumerable.Range(_items, numbers.Length * ItemsPerUnit).Chunk(BatchItems))
        {
            string added = $"[{string.Join(' ', items.Select(static _ => 1))}]";
            Write(added, ["BF.MADD", Key, .. items.Select(static item => $"item{item}")]);
            _items += items.Length;
        }
    }

    protected override void Remove(int[] numbers) => throw new NotSupportedException();
}

/// <summary>A dictionary stores each text twice, so its texts are half as long as other elements.</summary>
internal sealed class SuggestionsSubject(Twin twin, Random random) : ModeledSubject(twin, random)
{
    public override void Change()
    {
        int number = Any();
        Write("1", "FT.SUGDEL", Key, TextOf(number));
        Write($"{Size}", "FT.SUGADD", Key, TextOf(number), $"{number + 1}");
        number = Any();
        Expect($"[{TextOf(number)}]", "FT.SUGGET", Key, $"{number:D6}");
    }

    /// <summary>The score of a text rises with its number.</summary>
    public override void ReadAll() => Expect(
        $"[{string.Join(' ', Enumerable.Range(0, Size).Reverse().Select(TextOf))}]",
        "FT.SUGGET", Key, "0", "MAX", $"{Size + 1}");

    protected override void Add(int[] numbers) => ForEach(numbers, "'FT.SUGADD', KEYS[1], text, text:sub(1, 6) + 1");

    protected override void Remove(int[] numbers) => ForEach(numbers, "'FT.SUGDEL', KEYS[1], text");

    private static string TextOf(int number) => Element(number)[..(ElementBytes / 2)];

    private void ForEach(int[] numbers, string call) => Write(
        "nil", ["EVAL", $"for _, text in ipairs(ARGV) do redis.call({call}) end", "1", Key, .. numbers.Select(TextOf)]);
}
