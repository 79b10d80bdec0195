using System.Globalization;

namespace Torc.SystemTests.Clients;

/// <summary>Generates random commands on a few HyperLogLogs, some of which grow into the dense encoding.</summary>
internal sealed class RandomHyperLogLogCommands(int seed)
{
    private readonly Random _random = new(seed);

    public string[] Next() => _random.Next(20) switch
    {
        < 8 => ["PFADD", Key(), .. Elements(_random.Next(4))],
        8 or 9 => ["PFADD", Key(), .. Elements(_random.Next(400))],
        < 14 => ["PFCOUNT", Key()],
        < 17 => ["PFCOUNT", Key(), Key(), Key()],
        17 => ["PFMERGE", Key(), Key(), Key()],
        18 => ["EXISTS", Key()],
        _ => _random.Next(10) == 0 ? ["DEL", Key()] : ["PFMERGE", Key()],
    };

    private string Key() => "h" + _random.Next(5).ToString(CultureInfo.InvariantCulture);

    private string[] Elements(int count) => [.. Enumerable.Range(0, count)
        .Select(_ => new string('x', _random.Next(3)) + _random.Next(30_000).ToString(CultureInfo.InvariantCulture))];
}
