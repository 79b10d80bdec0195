using System.Globalization;
using Torc.Base;

namespace Torc.Tests.Commands.FieldTtls;

/// <summary>
/// A naive hash with field TTLs. It draws a random command for the key <c>h</c>, applies it to itself, and returns it
/// with the reply that <see cref="Node.Feeds.Capture.FeedClient.Text"/> should show.
/// </summary>
internal sealed class HashModel(SeededRandom random, long startMs)
{
    /// <summary>Fields expire only at multiples of this time, which is far longer than any test step.</summary>
    public const long EpochMs = 3_600_000;

    private const int Names = 300;

    public Dictionary<string, (string Value, long ExpiryMs)> Fields { get; } = [];

    public long NowMs { get; private set; } = startMs;

    /// <summary>The share of written fields that get a TTL.</summary>
    public double TtlChance { get; set; } = 0.7;

    public void BeginNextEpoch()
    {
        NowMs += EpochMs;
        foreach (string name in Fields.Keys.Where(name => Fields[name].ExpiryMs == NowMs).ToList())
            Fields.Remove(name);
    }

    public (string Command, string Reply) Next(bool grows)
    {
        string[] names = [.. Enumerable.Range(0, 1 + random.Below(6)).Select(_ => Name())];
        string list = $"FIELDS {names.Length} {string.Join(' ', names)}";
        long expiryMs = NowMs + ((1 + random.Below(3)) * EpochMs);
        return random.Below(grows ? 16 : 24) switch
        {
            < 6 => Set(names, random.Chance(TtlChance) ? expiryMs : 0),
            6 => SetKeepingTtl(names[0]),
            7 when TtlChance > 0 => Expire(names, list, expiryMs),
            8 when TtlChance > 0 => ($"HGETEX h PXAT {expiryMs} {list}", Each(names, name => Get(name, expiryMs))),
            < 10 => ($"HPERSIST h {list}", Each(names, Persist)),
            10 => ($"HPEXPIRETIME h {list}", Each(names, ExpiryOf)),
            11 => ($"HMGET h {string.Join(' ', names)}", Each(names, ValueOf)),
            12 => ($"HGET h {names[0]}", ValueOf(names[0])),
            13 => ("HLEN h", $"{Fields.Count}"),
            14 => ("EXISTS h", Fields.Count > 0 ? "1" : "0"),
            15 => Increment(names[0]),
            < 18 => ($"HGETDEL h {list}", Each(names, name => Fields.Remove(name, out var old) ? old.Value : "nil")),
            _ => Delete([.. Enumerable.Range(0, 40).Select(_ => Name())]),
        };
    }

    private static string Each(string[] names, Func<string, string> reply) =>
        $"[{string.Join(' ', names.Select(reply))}]";

    private string Name() => $"f{random.Below(Names)}";

    /// <summary>Some values need two bytes for their length, like the marks that precede an expiry time.</summary>
    private string Value() => random.Chance(0.03) ? new string('v', 127 + random.Below(4)) : $"{random.Below(100_000)}";

    private string ValueOf(string name) => Fields.TryGetValue(name, out var field) ? field.Value : "nil";

    private string ExpiryOf(string name) =>
        !Fields.TryGetValue(name, out var field) ? "-2" : field.ExpiryMs == 0 ? "-1" : $"{field.ExpiryMs}";

    private (string, string) Set(string[] names, long expiryMs)
    {
        int before = Fields.Count;
        string pairs = string.Join(' ', names.Select(name => $"{name} {(Fields[name] = (Value(), expiryMs)).Value}"));
        return expiryMs == 0
            ? ($"HSET h {pairs}", $"{Fields.Count - before}")
            : ($"HSETEX h PXAT {expiryMs} FIELDS {names.Length} {pairs}", "1");
    }

    private (string, string) SetKeepingTtl(string name)
    {
        Fields[name] = (Value(), Fields.GetValueOrDefault(name).ExpiryMs);
        return ($"HSETEX h KEEPTTL FIELDS 1 {name} {Fields[name].Value}", "1");
    }

    private (string, string) Increment(string name)
    {
        (string? value, long expiryMs) = Fields.GetValueOrDefault(name);
        if (!long.TryParse(value ?? "0", CultureInfo.InvariantCulture, out long number))
            return ($"HSTRLEN h {name}", $"{value!.Length}");
        Fields[name] = ($"{number + 1}", expiryMs);
        return ($"HINCRBY h {name} 1", $"{number + 1}");
    }

    private (string, string) Expire(string[] names, string list, long expiryMs)
    {
        bool onlyShortens = random.Chance(0.5);
        return ($"HPEXPIREAT h {expiryMs} {(onlyShortens ? "LT " : "")}{list}", Each(names, name =>
        {
            if (!Fields.TryGetValue(name, out var field))
                return "-2";
            if (onlyShortens && field.ExpiryMs != 0 && field.ExpiryMs <= expiryMs)
                return "0";
            Get(name, expiryMs);
            return "1";
        }));
    }

    private string Get(string name, long newExpiryMs)
    {
        if (Fields.TryGetValue(name, out var field))
            Fields[name] = (field.Value, newExpiryMs);
        return ValueOf(name);
    }

    private string Persist(string name)
    {
        string expiry = ExpiryOf(name);
        Get(name, newExpiryMs: 0);
        return expiry.StartsWith('-') ? expiry : "1";
    }

    private (string, string) Delete(string[] names) =>
        ($"HDEL h {string.Join(' ', names)}", $"{names.Count(name => Fields.Remove(name))}");
}
