using System.Globalization;
using Torc.Protocols.Resp;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Consistency;

/// <summary>
/// Races a SET on one node against an INCR on another, for many keys. The INCR's reply shows which command ran first,
/// and the final value must agree with that order.
/// </summary>
internal sealed class WriteIncrementRaces : IDisposable
{
    internal const int Keys = 1_000;

    /// <summary>
    /// The gap between the values of successive SETs. It exceeds what an INCR adds, so that every result is
    /// unambiguous.
    /// </summary>
    private const int Step = 10;

    private readonly RespClient[] _clients;
    private readonly string[] _keys;
    private readonly long[] _values = new long[Keys];
    private readonly string[] _replies = new string[Keys];
    private int _round;

    /// <param name="name">The prefix of the keys.</param>
    /// <param name="nodes">The nodes to send commands to, which must stay up.</param>
    internal WriteIncrementRaces(string name, IEnumerable<TorcNode> nodes)
    {
        _keys = [.. Enumerable.Range(0, Keys).Select(key => string.Create(CultureInfo.InvariantCulture, $"{name}:{key}"))];
        _clients = [.. nodes.Select(static node => node.Connect())];
    }

    internal int WritesFirst { get; private set; }

    internal int IncrementsFirst { get; private set; }

    /// <summary>
    /// The number of INCRs that got TIMEOUT. Their coordinator died, and the retry could not tell whether they had been
    /// applied, because the SET had overwritten the row that recorded their request ID (see docs/reference/errors.md).
    /// </summary>
    internal int UnknownOutcomes { get; private set; }

    internal int Count => _round * Keys;

    internal void Run()
    {
        _round++;
        // Rotate the three roles among the nodes, and alternate which command is sent first.
        RespClient writer = _clients[_round % _clients.Length], adder = _clients[(_round + 1) % _clients.Length],
            reader = _clients[(_round / 2 + 2) % _clients.Length];
        long written = (long)_round * Step;
        string text = written.ToString(CultureInfo.InvariantCulture);
        foreach (string key in _keys)
        {
            writer.Append("SET", key, text);
            adder.Append("INCR", key);
        }
        (_round / _clients.Length % 2 == 0 ? writer : adder).Flush();
        (_round / _clients.Length % 2 == 0 ? adder : writer).Flush();
        for (int key = 0; key < Keys; key++)
            _replies[key] = RespClient.TextOf(writer.ReadReply()) ?? "nil";
        _replies.Where(static reply => reply != "OK").ShouldBeEmpty("answers to SET");
        for (int key = 0; key < Keys; key++)
            _replies[key] = RespClient.TextOf(adder.ReadReply()) ?? "nil";
        foreach (string key in _keys)
            reader.Append("GET", key);
        reader.Flush();
        for (int key = 0; key < Keys; key++)
            Check(key, written, _replies[key], reader.ReadReply());
    }

    public void Dispose()
    {
        foreach (RespClient client in _clients)
            client.Dispose();
    }

    private void Check(int key, long written, string answer, RespValue reply)
    {
        string? value = RespClient.TextOf(reply);
        if (answer.StartsWith("TIMEOUT the command was retried", StringComparison.Ordinal)
            && (value == Text(written) || value == Text(written + 1)))
        {
            UnknownOutcomes++;
            _values[key] = long.Parse(value, CultureInfo.InvariantCulture);
            return;
        }
        bool isWriteFirst = answer == Text(written + 1);
        if (isWriteFirst ? value != answer : answer != Text(_values[key] + 1) || value != Text(written))
            throw new ShouldAssertException(
                $"{_keys[key]} was {_values[key]}. SET {written} was answered OK and INCR {answer}, and the value is {value}");
        _values[key] = isWriteFirst ? written + 1 : written;
        WritesFirst += isWriteFirst ? 1 : 0;
        IncrementsFirst += isWriteFirst ? 0 : 1;
    }

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
