using System.Globalization;

namespace Torc.SystemTests.Clients;

/// <summary>
/// Generates random bitmap commands on a few keys, with offsets inside, at the end of and beyond the value.
/// </summary>
internal sealed class RandomBitCommands(int seed)
{
    private static readonly string[] Values =
        ["", "a", "foobar", "\u00ff", "\u00ff\u00ff\u00ff", "\0\0\0\u0001", new('\u00ff', 40),
        new string('\u00ff', 9) + new string('\0', 20)];

    private readonly Random _random = new(seed);

    public string[] Next() => _random.Next(12) switch
    {
        0 => ["SET", Key(), Pick(Values)],
        1 => [Pick("GET", "STRLEN", "BITCOUNT"), Key()],
        2 => ["SETBIT", Key(), Number(0, 300), Pick("0", "1", "1")],
        3 => ["GETBIT", Key(), Number(0, 400)],
        4 => ["BITCOUNT", Key(), Number(-40, 40), Number(-40, 40), .. Unit()],
        5 => ["BITPOS", Key(), Pick("0", "1"), .. Maybe(Number(-20, 20))],
        6 => ["BITPOS", Key(), Pick("0", "1"), Number(-40, 40), Number(-40, 40), .. Unit()],
        7 => ["BITOP", Pick("AND", "OR", "XOR"), Key(), .. Many(() => [Key()])],
        8 => ["BITOP", "NOT", Key(), Key()],
        _ => ["BITFIELD", Key(), .. Many(BitfieldOperation)],
    };

    private string[] BitfieldOperation() => _random.Next(6) switch
    {
        0 => ["OVERFLOW", Pick("WRAP", "SAT", "FAIL")],
        1 or 2 => ["SET", Type(), Offset(), Number(-300, 300)],
        3 => ["INCRBY", Type(), Offset(), Pick(Number(-300, 300), "9223372036854775807", "-4294967296")],
        _ => ["GET", Type(), Offset()],
    };

    private string Type() => Pick("i", "u") + Pick("1", "2", "5", "8", "13", "32", "63");

    private string Offset() => Pick("", "#") + Number(0, 30);

    private string[] Unit() => Pick<string[]>([], ["BYTE"], ["BIT"]);

    private string Key() => Pick("a", "b", "c", "d");

    private string Number(int from, int to) => _random.Next(from, to).ToString(CultureInfo.InvariantCulture);

    private T Pick<T>(params ReadOnlySpan<T> from) => from[_random.Next(from.Length)];

    private string[] Maybe(params string[] words) => _random.Next(2) == 0 ? words : [];

    private string[] Many(Func<string[]> one) => [.. Enumerable.Range(0, 1 + _random.Next(4)).SelectMany(_ => one())];
}
