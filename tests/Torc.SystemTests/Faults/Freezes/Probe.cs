using Torc.Protocols.Resp;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults.Freezes;

/// <summary>
/// A sequence of requests that a client repeats to measure latency. Each request is timed separately, and receives the
/// prefix for its keys.
/// </summary>
internal sealed record Probe(string Name, params Func<RespClient, string, RespValue>[] Requests)
{
    private const string Script =
        "redis.call('GET', KEYS[1]) redis.call('DECR', KEYS[2]) return redis.call('INCR', KEYS[3])";

    private static readonly Probe[] Commands =
    [
        new("GET", static (client, key) => client.Call("GET", $"{key}:string")),
        new("SET", static (client, key) => client.Call("SET", $"{key}:string", "value")),
        new("INCR", static (client, key) => client.Call("INCR", $"{key}:counter")),
        new("HSET", static (client, key) => client.Call("HSET", $"{key}:hash", "field", $"{Environment.TickCount}")),
        new(
            "INCR+DEL",
            static (client, key) => client.Call("INCR", $"{key}:deleted"),
            static (client, key) => client.Call("DEL", $"{key}:deleted")),
        // Every client pushes before it pops, so BRPOP never has to wait for an element.
        new(
            "LPUSH+BRPOP",
            static (client, key) => client.Call("LPUSH", $"{key}:list", "job"),
            static (client, key) => client.Call("BRPOP", $"{key}:list", "0")),
        new("MULTI", static (client, key) => client.Transact(["DECR", $"{key}:from"], ["INCR", $"{key}:to"]))
        {
            IsTransaction = true,
        },
        new("EVAL", static (client, key) => client.Call("EVAL", Script, "3", $"{key}:input", $"{key}:a", $"{key}:b"))
        {
            IsTransaction = true,
        },
    ];

    internal static Probe[] All { get; } =
    [
        .. Commands.Select(static probe => probe with { Name = $"{probe.Name}, many keys", IsHot = false }),
        .. Commands.Select(static probe => probe with { Name = $"{probe.Name}, hot key" }),
        new("GET, key that MULTI writes", static (client, key) => client.Call("GET", $"{key}:to")),
        new("SET, key that EVAL reads", static (client, key) => client.Call("SET", $"{key}:input", "value")),
    ];

    /// <summary>Whether the clients of all nodes use the same keys every time.</summary>
    internal bool IsHot { get; private init; } = true;

    internal bool IsTransaction { get; private init; }
}
