using System.Globalization;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Migration;

/// <summary>
/// Generates seeded writes of every type on the source of a migration. Most give a different result if they are
/// repeated or reordered.
/// </summary>
internal sealed class SourceWorkload(IEnumerable<int> ports, int seed) : IDisposable
{
    private const string Library = "#!lua name=shop\nredis.register_function('one', function() return 1 end)";
    private const int Tags = 40, CommandsMax = 2_000_000;

    /// <summary>
    /// The commands to choose from. @ stands for a hash tag, # for a digit and $ for a value. Older servers lack some
    /// of these commands, and their error replies are ignored.
    /// </summary>
    private static readonly string[] Templates =
    [
        "INCR @count", "APPEND @log #", "SET @string# $", "SET @session $ EX 9000", "EXPIRE @count 90#0",
        "PERSIST @count", "GETEX @session PX 9000000", "DEL @string#", "MSET @a $ @b $", "RENAME @a @b",
        "COPY @hash @copy REPLACE", "SETBIT @bits #0 1", "INCRBYFLOAT @float 0.25", "PFADD @hll $", "PFCOUNT @hll",
        "RPUSH @list $ #", "LPOP @list", "LMOVE @list @done LEFT RIGHT", "SADD @set $ #", "SADD @numbers #",
        "SPOP @set", "ZINCRBY @scores 1.5 m#", "ZPOPMIN @scores", "ZUNIONSTORE @union 2 @scores @numbers",
        "HSET @hash f# $", "HINCRBY @hash n 1", "HEXPIRE @hash 9000 FIELDS 1 f#", "HSETEX @hash EX 8000 FIELDS 1 f# $",
        "HGETEX @hash PERSIST FIELDS 1 f#", "MSETEX 2 @a $ @b $ EX 7000", "XADD @stream MAXLEN ~ 20 * f $",
        "XGROUP CREATE @stream g 0 MKSTREAM", "XREADGROUP GROUP g c# COUNT 2 STREAMS @stream >",
        "XAUTOCLAIM @stream g c# 0 0 COUNT 1", "XADD @events IDMP p i# * f $", "SELECT 0", "SELECT 2", "MOVE @b 1",
        "EVAL redis.call('incr',KEYS[1]);redis.call('rpush',KEYS[2],1) 2 @count @list",
    ];

    private readonly Dictionary<int, RespClient> _clients = ports.ToDictionary(p => p, p => new RespClient(p));
    private readonly Random _random = new(seed);
    private Task _running = Task.CompletedTask;
    private volatile bool _stops;
    private int _sent;

    /// <summary>Commands with this argument are not sent.</summary>
    internal string? SkippedOption { get; init; }

    /// <summary>Writes a function, values in the encodings for large collections, and random keys.</summary>
    internal void Fill()
    {
        foreach (RespClient client in _clients.Values)
            client.Text("FUNCTION", "LOAD", Library);
        string[] numbers = [.. Enumerable.Range(0, 3_000).Select(static number => $"{number * 7_919L}")];
        foreach (string command in new[] { "RPUSH", "SADD", "ZADD", "HSET" })
            Call([command, $"large:{command}", .. numbers]);
        Call(["HEXPIRE", "large:HSET", "9000", "FIELDS", "1", "0"]);
        Call(["SET", "large:string", new string('x', 5 << 20)]);
        // This value makes a listpack item of 2^14 - 1 bytes, a boundary case of the length encoding in RDB files.
        Call(["XADD", "large:item", "1-1", "f", new string('y', 16_378)]);
        Write(3_000);
    }

    internal void Write(int commands)
    {
        for (; commands > 0; commands--)
        {
            string tag = $"{{{_random.Next(Tags)}}}", value = new('v', _random.Next(90));
            Call(Templates[_random.Next(Templates.Length)]
                .Replace("@", tag).Replace("#", $"{_random.Next(10)}").Replace("$", value).Split(' '));
            Interlocked.Increment(ref _sent);
        }
    }

    internal void Start() => _running = Task.Run(async () =>
    {
        for (; !_stops && _sent < CommandsMax; await Task.Delay(2))
            Write(4);
    });

    internal void AwaitMore()
    {
        int goal = _sent + 1_500;
        Wait.Until("more writes", () => Volatile.Read(ref _sent) >= goal || _running.IsFaulted);
    }

    internal void Stop()
    {
        _stops = true;
        _running.GetAwaiter().GetResult();
    }

    public void Dispose()
    {
        _stops = true;
        foreach (RespClient client in _clients.Values)
            client.Dispose();
    }

    private void Call(string[] command)
    {
        if (SkippedOption is not null && command.Contains(SkippedOption))
            return;
        RespValue reply = _clients.Values.First().Call(command);
        if (reply.IsError && reply.Text.Split(' ', ':') is ["MOVED", .., var port])
            _clients[int.Parse(port, CultureInfo.InvariantCulture)].Call(command);
    }
}
