using System.Net.Sockets;
using Torc.Protocols.Resp;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Restores;

/// <summary>
/// The times at which a write was sent and acknowledged, in Unix milliseconds. An unacknowledged write has
/// <see cref="long.MaxValue"/>.
/// </summary>
internal readonly record struct TimedWrite(long SentMs, long AcknowledgedMs);

/// <summary>
/// A sequence of writes (steps) by one client to the same keys. It ends at the first step with an unknown outcome.
/// </summary>
/// <param name="Step">Returns the commands of a step, numbered from 1.</param>
/// <param name="Checks">
/// Read commands, each with a function that gives its expected reply after a number of steps.
/// </param>
internal sealed record TimedWriteSequence(Func<int, string[]> Step, params (string Read, Func<int, string> After)[] Checks)
{
    internal List<TimedWrite> Writes { get; } = [];
}

/// <summary>
/// A client that writes through one node without pausing, and records when each write was sent and acknowledged.
/// </summary>
internal sealed class TimedWriter
{
    /// <summary>The key of a counter that all writers increment.</summary>
    internal const string Shared = "shared";

    private readonly TorcNode _node;
    private readonly string _name;
    private readonly Task _running;
    private volatile bool _isStopped;
    private int _acknowledged;

    internal TimedWriter(TorcNode node, string name)
    {
        (_node, _name) = (node, name);
        _running = Task.Factory.StartNew(Run, TaskCreationOptions.LongRunning);
    }

    internal static long NowMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    internal int Acknowledged => Volatile.Read(ref _acknowledged);

    /// <summary>The recorded sequences. Read this and <see cref="Increments"/> only after <see cref="Stop"/>.</summary>
    internal List<TimedWriteSequence> Sequences { get; } = [];

    internal List<TimedWrite> Increments { get; } = [];

    internal void Stop()
    {
        _isStopped = true;
        _running.GetAwaiter().GetResult();
    }

    private static string Quoted(int steps) => steps == 0 ? "(nil)" : $"\"{steps}\"";

    private static TimedWriteSequence Make(int kind, string key) => kind switch
    {
        0 => new(step => [step % 3 == 0 ? $"DEL {key}" : $"SET {key} {step}"],
            ($"GET {key}", static steps => Quoted(steps % 3 == 0 ? 0 : steps))),
        1 => new(_ => [$"INCR {key}"], ($"GET {key}", Quoted)),
        2 => Hash(key, fields: 20, valueBytes: 60),
        3 => Hash(key, fields: 40, valueBytes: 1_000),
        4 => new(step => ["MULTI", $"INCR {{{key}}}a", $"SET {{{key}}}b {step}", "EXEC"],
            ($"MGET {{{key}}}a {{{key}}}b", static steps => $"[{Quoted(steps)}, {Quoted(steps)}]")),
        _ => new(step => ["MULTI", $"INCR {key}a", $"SET {key}b {step}", "EXEC"],
            ($"GET {key}a", Quoted), ($"GET {key}b", Quoted)),
    };

    /// <summary>
    /// Creates a sequence of hash updates. The size selects the storage path: a small hash is logged as deltas, and a
    /// large hash is split into pages.
    /// </summary>
    private static TimedWriteSequence Hash(string key, int fields, int valueBytes) => new(
        step => [$"HSET {key} field{(step - 1) % fields} {$"{step}".PadRight(valueBytes, '.')}"],
        ($"HVALS {key}", steps => $"[{string.Join(", ", Enumerable.Range(1, Math.Min(steps, fields))
            .Select(first => $"\"{$"{steps - ((steps - first) % fields)}".PadRight(valueBytes, '.')}\""))}]"));

    private void Run()
    {
        var sequences = new TimedWriteSequence?[6];
        using RespClient client = _node.Connect();
        for (bool isConnected = true; isConnected && !_isStopped;)
        {
            for (int kind = 0; kind < sequences.Length && isConnected; kind++)
            {
                if (sequences[kind] is not { } sequence)
                    Sequences.Add(sequences[kind] = sequence = Make(kind, $"{_name}:{Sequences.Count}"));
                if (!TryWrite(client, sequence.Step(sequence.Writes.Count + 1), sequence.Writes, ref isConnected))
                    sequences[kind] = null;
            }
            if (isConnected)
                TryWrite(client, [$"INCR {Shared}"], Increments, ref isConnected);
        }
    }

    private bool TryWrite(RespClient client, string[] commands, List<TimedWrite> writes, ref bool isConnected)
    {
        writes.Add(new TimedWrite(NowMs, long.MaxValue));
        try
        {
            Array.ForEach(commands, command => client.Append(command.Split(' ')));
            client.Flush();
            RespValue[] replies = [.. commands.Select(_ => client.ReadReply())];
            if (replies.Concat(replies[^1].Items).Any(static reply => reply.IsError || reply.IsNull))
                return false;
        }
        catch (Exception error) when (error is SocketException or IOException)
        {
            return isConnected = false;
        }
        writes[^1] = writes[^1] with { AcknowledgedMs = NowMs };
        Interlocked.Increment(ref _acknowledged);
        return true;
    }
}
