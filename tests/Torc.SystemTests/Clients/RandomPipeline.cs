using System.Globalization;

namespace Torc.SystemTests.Clients;

/// <summary>
/// Generates random pipelines on a handful of keys, so that nearly every reply depends on the preceding commands.
/// </summary>
internal sealed class RandomPipeline(int seed)
{
    private const int Keys = 7;
    private const int CommandsMax = 300;
    private readonly Random _random = new(seed);
    private int _generation;

    /// <summary>Switches to new keys. Call this when a command on the current keys had an unknown outcome.</summary>
    internal void SwitchKeys() => _generation++;

    internal string[][] Next() => [.. Enumerable.Range(0, _random.Next(1, CommandsMax)).Select(_ => NextCommand())];

    private string[] NextCommand()
    {
        string key = Key();
        return _random.Next(16) switch
        {
            < 3 => ["SET", key, Value()],
            < 6 => ["GET", key],
            6 => ["INCR", key],
            7 => ["APPEND", key, Value()],
            8 => ["MGET", key, Key(), Key()],
            9 => ["MSET", key, Value(), Key(), Value()],
            10 => ["DEL", key],
            11 => ["RENAME", key, Key()],
            12 => ["SETNX", key, Value()],
            13 => ["GETSET", key, Value()],
            14 => ["EXISTS", key, Key()],
            _ => ["GETDEL", key],
        };
    }

    private string Key() => string.Create(CultureInfo.InvariantCulture, $"twin:{_generation}:{_random.Next(Keys)}");

    /// <summary>Returns a random value, which is usually a number so that INCR can succeed.</summary>
    private string Value() =>
        string.Create(CultureInfo.InvariantCulture, $"{(_random.Next(4) == 0 ? "v" : "")}{_random.Next(100)}");
}
