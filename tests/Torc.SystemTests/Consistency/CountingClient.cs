using System.Diagnostics;
using System.Globalization;
using Torc.Protocols.Resp;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Consistency;

/// <summary>The record of one INCR, with <see cref="Stopwatch"/> timestamps.</summary>
/// <param name="Key">The key that was incremented.</param>
/// <param name="Sent">The time just before the command was sent.</param>
/// <param name="Answered">The time just after a successful reply, or 0 if there was none.</param>
/// <param name="Number">The value that INCR returned.</param>
internal sealed record Increment(string Key, long Sent, long Answered, long Number);

/// <summary>Sends INCRs at a steady rate to one hot key, a few shared keys, and a private key.</summary>
internal sealed class CountingClient(int number, TorcNode node, int seed, double perSecond) : NodeClient(node)
{
    private const int BatchMax = 15;
    private const int SharedKeys = 20;
    private static readonly long LagMax = Stopwatch.Frequency / 4;
    private readonly Random _random = new(seed + number);
    private readonly List<Increment> _increments = [];
    private long _due;

    internal IReadOnlyList<Increment> Increments => _increments;

    protected override void Send(RespClient connection)
    {
        string[] keys = [.. Enumerable.Range(0, 1 + _random.Next(BatchMax)).Select(_ => PickKey())];
        long sent = Stopwatch.GetTimestamp();
        int answered = 0;
        try
        {
            foreach (string key in keys)
                connection.Append("INCR", key);
            connection.Flush();
            for (; answered < keys.Length; answered++)
            {
                RespValue reply = connection.ReadReply();
                bool isNumber = reply.Kind == RespKind.Integer;
                _increments.Add(new Increment(keys[answered], sent, isNumber ? Stopwatch.GetTimestamp() : 0, reply.Integer));
                if (!isNumber)
                    Report($"INCR {keys[answered]} was answered: {RespClient.TextOf(reply)}");
            }
        }
        finally
        {
            _increments.AddRange(keys[answered..].Select(key => new Increment(key, sent, 0, 0)));
        }
        Throttle(keys.Length);
    }

    /// <summary>
    /// Sleeps until the next command is due. A client that has fallen behind continues immediately, but catches up by
    /// at most <see cref="LagMax"/>.
    /// </summary>
    private void Throttle(int commands)
    {
        long now = Stopwatch.GetTimestamp();
        _due = Math.Max(_due, now - LagMax) + (long)(commands / perSecond * Stopwatch.Frequency);
        if (_due > now)
            Thread.Sleep(Stopwatch.GetElapsedTime(now, _due));
    }

    private string PickKey() => _random.Next(10) switch
    {
        0 => "count:hot",
        < 7 => string.Create(CultureInfo.InvariantCulture, $"count:shared:{_random.Next(SharedKeys)}"),
        _ => string.Create(CultureInfo.InvariantCulture, $"count:own:{number}"),
    };
}
