using System.Text;

namespace Torc.SystemTests.Memcached;

/// <summary>
/// Generates random memcached requests (text and meta protocol) on a few keys, some of them malformed. It avoids the
/// known differences listed in docs/operations/memcached.md. <see cref="CasPlaceholder"/> stands for the CAS value that
/// the server last returned for the key.
/// </summary>
internal sealed class RandomMemcachedRequests(int seed)
{
    internal const string CasPlaceholder = "<cas>";

    private static readonly string[] Malformed =
    [
        "", "bogus", "GET K", "get", "gat", "gat 100", "gat soon K", "set K 0 0", "set K 0 0 1 2 3", "set K 0 0 x",
        "set K 0 0 -1", "set K 0 0 1\r\nxy", "cas K 0 0 1",
        "delete", "delete K 5", "delete K 0 0", "delete K 5 noreply", "delete K 0 noreply x", "incr K", "incr K x",
        "incr K -1", "decr K 18446744073709551616", "incr K x noreply",
        "touch K", "touch K x", "flush_all x", "verbosity", "verbosity 0", "verbosity 0 noreply", "stats bogus",
        "mg", "mg K v v", "mg K !", "mg K Tx", "mg K T", "mg ! b", "mg K O" + new string('o', 32), "ms K", "ms K x",
        "ms K 1 MX\r\nx", "ms K 1 MSS\r\nx", "ms K 1 Fx\r\nx", "ms K 1 !\r\nx",
        "ms K 1\r\nxy", "md", "md K !", "md K Cx", "ma", "ma K MX", "ma K Dx", "ma K q q", "me", "me none", "mx K",
        "get " + new string('k', 251), "incr " + new string('k', 251) + " 1", "mg " + new string('k', 251),
        "get " + new string('k', 250),
    ];

    private readonly Random _random = new(seed);

    internal (string Key, string Lines) Next()
    {
        string key = $"key{_random.Next(6)}",
            value = Pick(
            "", "5", "100", "18446744073709551615", "text", "7 days", "+3", "-3", "ÿ\0", new string('v', 5_000));
        string quiet = _random.Next(8) == 0 ? " noreply" : "";
        string storeArguments = $"{key} {Pick("0", "1", "4294967295")} {Expiry()} {value.Length}";
        return (key, _random.Next(200) == 0 ? Pick("flush_all", "flush_all 0", "flush_all noreply") : _random.Next(16) switch
        {
            0 or 1 => $"{Pick("set", "set", "add", "replace", "append", "prepend")} {storeArguments}{quiet}\r\n{value}",
            2 => $"cas {storeArguments} {Cas()}{quiet}\r\n{value}",
            3 => $"{Pick("get", "gets")} {key} none key{_random.Next(6)}",
            4 => $"{Pick("gat", "gats")} {Expiry()} none {key}",
            5 => $"touch {key} {Expiry()}{quiet}",
            6 => $"{Pick("incr", "decr")} {key} {Pick("0", "1", "96", "18446744073709551615")}{quiet}{AfterArithmetic(key)}",
            7 => $"delete {key}{Pick("", " 0")}{quiet}",
            8 or 9 => $"mg {MetaKey(key)}{MaybeFlag("R5000")}{MaybeFlag($"T{Ttl()}")}"
                + $"{Shuffled("v", "c", "f", "s", "t", "k", "q", "u", "Oab")}",
            10 or 11 => $"ms {MetaKey(key, $" {value.Length}")}{Shuffled(
                $"T{Expiry()}", "F77", $"C{Cas()}", $"M{Pick("S", "E", "R", "A", "P")}", "c", "k", "q", "O1")}\r\n{value}",
            12 => $"md {MetaKey(key)}{Shuffled($"C{Cas()}", Pick("I", $"I T{Ttl()}"), "k", "q", "O2")}",
            13 => $"ma {key}{MaybeFlag("N1000")}"
                + $"{Shuffled("J40", "D12", $"M{Pick("I", "+", "D", "-")}", $"C{Cas()}", "v", "c", "t", "k", "O3")}"
                + $"{AfterArithmetic(key)}",
            14 => Pick($"gets {key}", $"mg {key} N1000{Shuffled("v", "c", "t", "k", "q")}"),
            _ => Pick(Malformed).Replace(" K", $" {key}"),
        });
    }

    /// <summary>
    /// Returns the requests that follow an increment or decrement. memcached pads a number that became shorter, so they
    /// read only the item's metadata and then replace its value.
    /// </summary>
    private string AfterArithmetic(string key) => $"\r\nmg {key} f t c\r\nreplace {key} 3 {Ttl()} 2\r\n{_random.Next(10, 100)}";

    private string Pick(params string[] choices) => choices[_random.Next(choices.Length)];

    private string Expiry() => _random.Next(12) == 0 ? Pick("-1", "2592001") : Ttl();

    /// <summary>
    /// Returns a TTL in whole thousands of seconds, so that the time that passes during a test can be rounded away.
    /// </summary>
    private string Ttl() => Pick("0", "0", "1000", "9000", "2592000");

    private string Cas() => _random.Next(5) == 0 ? "123456789" : CasPlaceholder;

    /// <summary>
    /// Returns the key, or occasionally a different, Base64-encoded key. The two forms never name the same item,
    /// because memcached returns a key in the encoding with which the item was created.
    /// </summary>
    private string MetaKey(string key, string suffix = "") => _random.Next(6) == 0
        ? $"{Convert.ToBase64String(Encoding.ASCII.GetBytes("\0 " + key))}{suffix} b"
        : key + suffix;

    private string MaybeFlag(string flag) => _random.Next(4) == 0 ? " " + flag : "";

    private string Shuffled(params string[] flags)
    {
        _random.Shuffle(flags);
        return string.Concat(flags.Where(_ => _random.Next(3) == 0).Select(static flag => " " + flag));
    }
}
