using System.Globalization;
using Torc.Protocols.Resp;
using Torc.Simulator.Clients;

namespace Torc.Simulator.Pipelines;

/// <summary>
/// A sequence of keys without hash tags, which one client writes in a fixed order, with one pipeline per round. Each
/// key stores the number of the last round that wrote it, so a reader must never find an older round in a key than in a
/// key that is written after it.
/// </summary>
/// <remarks>
/// The client abandons the chain after its first failed round, because a write whose outcome is unknown could take
/// effect at any time, and undo a later round.
/// </remarks>
internal sealed class KeyChain
{
    private const int BulkCalls = 9, PairStep = 3;

    // The failed commands of the last round, which later commands may overtake.
    private readonly HashSet<int> _excused = [];
    private readonly List<(string Command, string[] Keys, int Step)> _commands = [];

    /// <param name="name">The prefix of the keys.</param>
    /// <param name="hasBulk">
    /// Whether the first step is a bulk load: a long series of SETs, which may take effect in any order.
    /// </param>
    public KeyChain(string name, bool hasBulk)
    {
        // SETRANGE cannot be committed in a batch with other commands, so it tests that the pipeline also waits for a
        // command that runs alone.
        string[] steps = ["SET", "INCR", "SETRANGE", "MSET", "SET", "GETSET"];
        for (int step = 0; step < steps.Length; step++)
        {
            for (int call = 0; call < (hasBulk && step == 0 ? BulkCalls : 1); call++)
            {
                string key = $"{name}.{step}.{call}";
                _commands.Add((steps[step], step == PairStep ? [key, key + "b"] : [key], step));
            }
        }
        Keys = [.. _commands.SelectMany(static command => command.Keys)];
        Toggled = [name + ".on", name + ".too"];
    }

    /// <summary>The keys, in the order in which they are written.</summary>
    public string[] Keys { get; }

    /// <summary>Two keys that are created together and deleted together.</summary>
    public string[] Toggled { get; }

    public int Round { get; private set; }

    public string[][] NextRound()
    {
        string value = (++Round).ToString("D6", CultureInfo.InvariantCulture);
        string[] toggle = Round % 2 == 1 ? ["MSET", Toggled[0], "1", Toggled[1], "1"] : ["DEL", .. Toggled];
        return [.. _commands.Select(command => Words(command.Command, command.Keys, value)), toggle];
    }

    /// <summary>
    /// Records the replies to a failed round. Returns a description if they violate the pipeline order, or else null.
    /// </summary>
    /// <param name="replies">Null if the connection was lost.</param>
    /// <param name="stopsAtTimeout">
    /// Whether the node received the whole pipeline at once, and must therefore skip the commands after a timeout.
    /// </param>
    public string? OnFailed(RespValue[]? replies, bool stopsAtTimeout)
    {
        int? timedOut = null;
        for (int index = 0; index < _commands.Count; index++)
        {
            RespValue? reply = replies?[index];
            if (reply is null || (reply.IsError && (ReplyReading.IsRefused(reply) || !stopsAtTimeout)))
                _excused.Add(index);
            else if (reply.IsError)
                timedOut ??= index;
            else if (timedOut is { } earlier && _commands[earlier].Step < _commands[index].Step)
                return $"{_commands[index].Keys[0]} was written after {_commands[earlier].Keys[0]} had timed out";
        }
        return null;
    }

    /// <summary>Returns a description if the two reads saw only part of an MSET, or else null.</summary>
    public string? FindTornRead(KeyRound one, KeyRound other) =>
        CommandOf(one.Key) == CommandOf(other.Key) && one.Round != other.Round
            ? $"one MSET wrote both keys, but {one} and {other}"
            : null;

    /// <summary>
    /// Returns a description if two reads saw the writes out of order, or else null. <paramref name="seenFirst"/> must
    /// have been read no later than <paramref name="seenNext"/>.
    /// </summary>
    public string? FindReordering(KeyRound seenFirst, KeyRound seenNext)
    {
        int earlier = CommandOf(seenNext.Key);
        bool isExcused = seenFirst.Round == Round && _excused.Contains(earlier);
        bool isBehind = seenNext.Round < seenFirst.Round - (isExcused ? 1 : 0);
        return isBehind && _commands[earlier].Step < _commands[CommandOf(seenFirst.Key)].Step
            ? $"{seenFirst}, but {seenNext}, which is written before it"
            : null;
    }

    private int CommandOf(string key) => _commands.FindIndex(command => command.Keys.Contains(key));

    private static string[] Words(string command, string[] keys, string value) => command switch
    {
        "INCR" => [command, keys[0]],
        "SETRANGE" => [command, keys[0], "0", value],
        _ => [command, .. keys.SelectMany(key => (string[])[key, value])],
    };
}

/// <summary>The round that a read found in a key of a <see cref="KeyChain"/>; 0 if the key was missing.</summary>
internal readonly record struct KeyRound(string Key, int Round)
{
    public static KeyRound Of(string key, RespValue reply) =>
        new(key, reply.IsNull ? 0 : int.Parse(reply.Text, CultureInfo.InvariantCulture));

    public override string ToString() => $"{Key} had round {Round}";
}
