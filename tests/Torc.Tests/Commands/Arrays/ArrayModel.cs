using System.Globalization;
using Torc.Base;

namespace Torc.Tests.Commands.Arrays;

/// <summary>A naive array, which makes random commands on the key <c>k</c> and their RESP2 replies.</summary>
internal sealed class ArrayModel(SeededRandom random, int span)
{
    private const ulong FarIndex = ulong.MaxValue - 1_000;

    private SortedDictionary<ulong, string> _values = [];
    private ulong _next;

    private ulong Length => _values.Count == 0 ? 0 : _values.Keys.Max() + 1;

    public (string Command, string Reply) Write() => random.Below(40) switch
    {
        < 12 => Set(),
        < 18 => SetMany(),
        < 22 => Insert(),
        < 28 => Ring(random.Chance(0.05) ? 1 + (ulong)random.Below(span) : Math.Max(Length, 1)),
        < 31 => Seek(),
        < 36 => Delete(),
        _ => DeleteRanges(),
    };

    public (string Command, string Reply) Read()
    {
        (ulong from, ulong to, int limit) = (Index(), Index(), 1 + random.Below(2 * span));
        (ulong nearFrom, ulong nearTo) = (from % (ulong)span, to % (ulong)span);
        KeyValuePair<ulong, string>[] range = [.. Between(from, to)];
        long[] numbers = [.. range.Select(static each => each.Value).Where(static v => v[0] != 'v').Select(Number)];
        IEnumerable<KeyValuePair<ulong, string>> matches =
            range.Where(static each => each.Value.Contains('7')).Take(limit);
        return random.Below(10) switch
        {
            0 => ($"ARMGET k {from} {to}", Array([At(from), At(to)])),
            1 => ($"ARGETRANGE k {nearFrom} {nearTo}", Array(Indexes(nearFrom, nearTo).Select(At))),
            2 => ($"ARSCAN k {from} {to} LIMIT {limit}", Array(range.Take(limit).Select(Pair))),
            3 => ($"ARLASTITEMS k {limit} REV", Array(Newest(limit).Select(At))),
            4 => ($"ARLASTITEMS k {limit}", Array(Newest(limit).Reverse().Select(At))),
            5 => ($"AROP k {from} {to} SUM", Bulk(numbers.Length == 0 ? null : $"{numbers.Sum()}")),
            6 => ($"AROP k {from} {to} USED", Integer((ulong)range.Length)),
            7 => ($"ARGREP k {from} {to} RE [7] WITHVALUES LIMIT {limit}", Array(matches.Select(Pair))),
            8 => ($"ARGREP k {from} {to} GLOB *7* LIMIT {limit}", Array(matches.Select(each => Integer(each.Key)))),
            _ => random.Chance(0.5) ? ("ARLEN k", Integer(Length)) : ("ARNEXT k", Integer(_next)),
        };
    }

    public (string Command, string Reply) ReadAll() =>
        ($"ARSCAN k 0 {ulong.MaxValue - 1}", Array(_values.Select(Pair)));

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    private static string Integer(ulong number) => number > long.MaxValue ? Bulk($"{number}") : $":{number}\r\n";

    private static string Bulk(string? text) => text is null ? "$-1\r\n" : $"${text.Length}\r\n{text}\r\n";

    private static string Array(IEnumerable<string> items) =>
        items.ToList() is var all ? $"*{all.Count}\r\n{string.Concat(all)}" : "";

    private static string Pair(KeyValuePair<ulong, string> each) => Array([Integer(each.Key), Bulk(each.Value)]);

    private static IEnumerable<ulong> Indexes(ulong from, ulong to) => from > to
        ? Indexes(to, from).Reverse()
        : Enumerable.Range(0, (int)(to - from + 1)).Select(step => from + (ulong)step);

    private string At(ulong index) => Bulk(_values.GetValueOrDefault(index));

    private ulong Index() => (ulong)random.Below(span) + (random.Chance(0.05) ? FarIndex - (ulong)span : 0);

    private string[] Values() =>
    [
        .. Enumerable.Range(0, 1 + random.Below(2 + (span / 8)))
            .Select(_ => random.Chance(0.5) ? $"{random.Below(999)}" : $"v{random.Next()}"),
    ];

    private IEnumerable<KeyValuePair<ulong, string>> Between(ulong from, ulong to) =>
        from > to ? Between(to, from).Reverse() : _values.Where(each => each.Key >= from && each.Key <= to);

    private IEnumerable<ulong> Newest(int count) => Backward((_next == 0 ? Length : _next) - 1, count);

    private IEnumerable<ulong> Backward(ulong index, int count)
    {
        for (int step = 0; step < Math.Min(count, _values.Count); step++, index = (index == 0 ? Length : index) - 1)
            yield return index;
    }

    private string Store(IEnumerable<(ulong Index, string Value)> elements)
    {
        int before = _values.Count;
        foreach ((ulong index, string value) in elements)
            _values[index] = value;
        return Integer((ulong)(_values.Count - before));
    }

    private string Remove(ulong[] indexes)
    {
        int removed = indexes.Count(_values.Remove);
        _next = _values.Count == 0 ? 0 : _next;
        return Integer((ulong)removed);
    }

    private (string, string) Set()
    {
        (ulong index, string[] values) = (Index(), Values());
        return ($"ARSET k {index} {string.Join(' ', values)}", Store(values.Select((v, at) => (index + (ulong)at, v))));
    }

    private (string, string) SetMany()
    {
        (ulong Index, string Value)[] pairs = [.. Values().Select(value => (Index(), value))];
        return ($"ARMSET k{string.Concat(pairs.Select(static pair => $" {pair.Index} {pair.Value}"))}", Store(pairs));
    }

    private (string, string) Insert()
    {
        string[] values = Values();
        Store(values.Select(value => (_next++, value)));
        return ($"ARINSERT k {string.Join(' ', values)}", Integer(_next - 1));
    }

    private (string, string) Ring(ulong size)
    {
        if (size > long.MaxValue)
            return ($"ARRING k {size} v", "-ERR invalid size\r\n");
        if (size < Length || (size > Length && _next != 0 && _next < Length))
        {
            string[] kept =
            [
                .. Backward(_next == 0 ? Length - 1 : (_next - 1) % Length, (int)Math.Min(size, int.MaxValue))
                    .TakeWhile(_values.ContainsKey).Select(index => _values[index]).Reverse(),
            ];
            _values = new(kept.Index().ToDictionary(static each => (ulong)each.Index, static each => each.Item));
            _next = (ulong)kept.Length;
        }
        string[] values = Values();
        foreach (string value in values)
        {
            _next %= size;
            _values[_next++] = value;
        }
        return ($"ARRING k {size} {string.Join(' ', values)}", Integer(_next - 1));
    }

    private (string, string) Seek()
    {
        ulong index = (ulong)random.Below(2 * span);
        _next = _values.Count == 0 ? 0 : index;
        return ($"ARSEEK k {index}", Integer(_values.Count == 0 ? 0u : 1u));
    }

    private (string, string) Delete()
    {
        ulong[] indexes = [Index(), Index(), Index()];
        return ($"ARDEL k {string.Join(' ', indexes)}", Remove(indexes));
    }

    private (string, string) DeleteRanges()
    {
        ulong from = Index(), to = from + (ulong)random.Below(span / 4), other = Index();
        (ulong otherFrom, ulong otherTo) = random.Chance(0.7) ? (FarIndex + 900, (ulong)span) : (other, from);
        return ($"ARDELRANGE k {from} {to} {otherFrom} {otherTo}",
            Remove([.. Between(from, to).Concat(Between(otherFrom, otherTo)).Select(static each => each.Key)]));
    }
}
