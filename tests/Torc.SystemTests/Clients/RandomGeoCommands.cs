using System.Globalization;

namespace Torc.SystemTests.Clients;

/// <summary>
/// Generates random geo commands with all search options. The points are spread over the globe, clustered, or at the
/// coordinate limits.
/// </summary>
internal sealed class RandomGeoCommands(int seed)
{
    /// <summary>
    /// The destination key for STOREDIST. It is never searched, because distances interpreted as geohashes give
    /// coinciding points, which Redis returns in an unspecified order.
    /// </summary>
    private const string Distances = "d";

    private static readonly string[] Names =
        [.. Enumerable.Range(0, 60).Select(static name => name.ToString(CultureInfo.InvariantCulture))];

    private readonly Random _random = new(seed);

    public string[] Next() => _random.Next(12) switch
    {
        < 3 => ["GEOADD", Key(), .. Maybe(Pick("NX", "XX")), .. Maybe("CH"),
            .. Enumerable.Range(0, 1 + _random.Next(8)).SelectMany(_ => (string[])[.. Point(), Name()])],
        3 => [Pick("GEOPOS", "GEOHASH"), Key(), Name(), Name()],
        4 => ["GEODIST", Key(), Name(), Name(), .. Maybe(Unit())],
        5 => ["GEORADIUS", Key(), .. Point(), Size(), Unit(), .. Limits(), .. WithOptions()],
        6 => ["GEORADIUS", Key(), .. Point(), Size(), Unit(), .. Limits(),
            .. _random.Next(2) == 0 ? ["STORE", Key()] : (string[])["STOREDIST", Distances]],
        7 => ["GEORADIUSBYMEMBER_RO", Key(), Name(), Size(), Unit(), .. Limits(), .. WithOptions()],
        8 => _random.Next(3) > 0
            ? ["GEOSEARCHSTORE", Key(), Key(), .. Area(), .. Limits()]
            : ["GEOSEARCHSTORE", Distances, Key(), .. Area(), .. Limits(), "STOREDIST"],
        9 => ["ZRANGE", Pick(Key(), Key(), Distances), "0", "-1"],
        10 => _random.Next(10) == 0 ? ["DEL", Key()] : ["ZCARD", Key()],
        _ => ["GEOSEARCH", Key(), .. Area(), .. Limits(), .. WithOptions()],
    };

    private string[] Area() =>
    [
        .. _random.Next(2) == 0 ? ["FROMMEMBER", Name()] : (string[])["FROMLONLAT", .. Point()],
        .. _random.Next(2) == 0 ? ["BYRADIUS", Size(), Unit()] : (string[])["BYBOX", Size(), Size(), Unit()],
    ];

    private string[] Limits() =>
        [.. Maybe(["COUNT", _random.Next(1, 9).ToString(CultureInfo.InvariantCulture), .. Maybe("ANY")]),
        .. Maybe(Pick("ASC", "DESC"))];

    private string[] WithOptions() => [.. Maybe("WITHDIST"), .. Maybe("WITHCOORD"), .. Maybe("WITHHASH")];

    private string[] Point() => _random.Next(3) switch
    {
        0 => [Text(_random.NextDouble() * 360 - 180), Text(_random.NextDouble() * 170 - 85)],
        1 => [Text(13 + _random.NextDouble()), Text(52 + _random.NextDouble())],
        // One coordinate is always random, because Redis returns equidistant members in an unspecified order.
        _ => _random.Next(2) == 0
            ? [Pick("180", "-180", "0", "179.9"), Text(_random.NextDouble() * 170 - 85)]
            : [Text(_random.NextDouble() * 360 - 180), Pick("85.05", "-85.05", "0", "66")],
    };

    private string Size() => Text(Math.Pow(10, _random.NextDouble() * 4));

    private string Unit() => Pick("m", "km", "km", "KM", "ft", "mi");

    private string Key() => Pick("g", "h", "i");

    private string Name() => Names[_random.Next(Names.Length)];

    private static string Text(double value) => value.ToString("F6", CultureInfo.InvariantCulture);

    private T Pick<T>(params ReadOnlySpan<T> from) => from[_random.Next(from.Length)];

    private string[] Maybe(params string[] words) => _random.Next(3) == 0 ? words : [];
}
