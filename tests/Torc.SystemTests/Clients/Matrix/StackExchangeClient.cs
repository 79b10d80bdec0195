using System.Globalization;
using System.Net;
using StackExchange.Redis;

namespace Torc.SystemTests.Clients.Matrix;

/// <summary>Runs the checks of the client compatibility matrix with StackExchange.Redis, in this process.</summary>
internal sealed class StackExchangeClient(string mode, string name, IEnumerable<int> ports) : IMatrixClient
{
    private const int Keys = 300;
    private const int Slots = 100;
    private const int MultiGetKeys = 20;
    private const int Counters = 50;
    private const int PageSize = 7;
    private static readonly RedisKey[] AllKeys = [.. Enumerable.Range(0, Keys)
        .Select(static index => (RedisKey)string.Create(CultureInfo.InvariantCulture, $"matrix:{{{index % Slots}}}:{index}"))];
    private ConnectionMultiplexer? _connection;

    private CommandFlags ReadFlags => mode == "replicas" ? CommandFlags.PreferReplica : CommandFlags.None;

    private IDatabase Database => _connection!.GetDatabase();

    private IEnumerable<IServer> Masters =>
        _connection!.GetServers().Where(static server => server is { IsConnected: true, IsReplica: false });

    public async Task<string> AskAsync(string check)
    {
        try
        {
            return $"{await AnswerAsync(check)}";
        }
        catch (Exception error) when (error is RedisException or RedisCommandException or TimeoutException)
        {
            return $"error: {error.Message}";
        }
    }

    public void Dispose() => _connection?.Dispose();

    private async Task<object> AnswerAsync(string check) => check switch
    {
        "connect" => await ConnectAsync(),
        "write" => (await Task.WhenAll(AllKeys.Select(key => Database.StringSetAsync(key, ValueOf(key)))))
            .Count(static done => done),
        "read" => CountCorrect(AllKeys, await Task.WhenAll(AllKeys.Select(key => Database.StringGetAsync(key, ReadFlags)))),
        "dbsize" => await SizeAsync(),
        "scan" => await ScanAsync(),
        "keys" => (await Task.WhenAll(Masters.Select(static server => server.ExecuteAsync("KEYS", "matrix:*"))))
            .Sum(static found => found.Length),
        "mget" => await ReadAtOnceAsync(AllKeys[..MultiGetKeys]),
        "mget-slot" => await ReadAtOnceAsync([AllKeys[0], AllKeys[Slots], AllKeys[2 * Slots]]),
        "pipeline" => await CountAsync($"{name}:pipeline"),
        "pipeline-slot" => await CountAsync($"{name}:{{pipeline}}"),
        "expire" => await ExpireAsync(),
        "ttl" => Math.Ceiling((await Database.KeyTimeToLiveAsync($"{name}:mortal", ReadFlags))?.TotalSeconds ?? -1),
        "gone" => await CheckExpiredAsync(),
        "error" => await IncrementNonNumberAsync(),
        "flush" => await FlushAsync(),
        _ => "no such check",
    };

    private async Task<string> ConnectAsync()
    {
        _connection?.Dispose();
        var options = new ConfigurationOptions { AllowAdmin = true, AbortOnConnectFail = true };
        foreach (int port in mode == "plain" ? ports.Take(1) : ports)
            options.EndPoints.Add(IPAddress.Loopback, port);
        _connection = await ConnectionMultiplexer.ConnectAsync(options);
        return "connected";
    }

    private async Task<long> SizeAsync() =>
        (await Task.WhenAll(Masters.Select(static server => server.DatabaseSizeAsync()))).Sum();

    private async Task<string> ScanAsync()
    {
        var found = new List<RedisKey>();
        foreach (IServer server in Masters)
        {
            await foreach (RedisKey key in server.KeysAsync(pageSize: PageSize))
                found.Add(key);
        }
        return $"{found.Count} {found.Distinct().Count()}";
    }

    private async Task<int> ReadAtOnceAsync(RedisKey[] keys) =>
        CountCorrect(keys, await Database.StringGetAsync(keys, ReadFlags));

    /// <summary>
    /// Increments counters in a pipeline, by awaiting all calls together. Returns the number of correct replies.
    /// </summary>
    private async Task<int> CountAsync(string prefix)
    {
        RedisKey[] counters = [.. Enumerable.Range(0, Counters).Select(index => (RedisKey)$"{prefix}:{index}")];
        Task<long>[] increments = [.. counters.Select((key, index) =>
        {
            _ = Database.StringSetAsync(key, index);
            return Database.StringIncrementAsync(key);
        })];
        return (await Task.WhenAll(increments)).Where(static (count, index) => count == index + 1).Count();
    }

    private async Task<string> ExpireAsync()
    {
        await Database.StringSetAsync($"{name}:brief", "x", TimeSpan.FromMilliseconds(100));
        return await Database.StringSetAsync($"{name}:mortal", "x", TimeSpan.FromSeconds(100)) ? "OK" : "refused";
    }

    private async Task<string> CheckExpiredAsync()
    {
        await Task.Delay(200);
        return (await Database.StringGetAsync($"{name}:brief", ReadFlags)).IsNull ? "gone" : "there";
    }

    private async Task<long> IncrementNonNumberAsync()
    {
        await Database.StringSetAsync($"{name}:word", "x");
        return await Database.StringIncrementAsync($"{name}:word");
    }

    private async Task<long> FlushAsync()
    {
        await Task.WhenAll(Masters.Select(static server => server.FlushAllDatabasesAsync()));
        return await SizeAsync();
    }

    private static string ValueOf(RedisKey key) => $"value of {key}";

    private static int CountCorrect(RedisKey[] keys, RedisValue[] values) =>
        keys.Where((key, index) => values[index] == ValueOf(key)).Count();
}
