using System.Net.Sockets;
using System.Text;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Forms;

/// <summary>
/// Sends each command to Redis and to a cluster whose nodes are being killed. Writes carry request IDs, so any command
/// can be repeated until a node answers. Strings are Latin-1, so that they can hold any bytes.
/// </summary>
internal sealed class Twin(TorcCluster cluster, RespClient redis, bool hasFieldTtls) : IDisposable
{
    private const int CommandsPerConnection = 25;

    private static readonly string[] TransientErrors = ["TIMEOUT", "UNAVAILABLE", "LOADING", "BUSY"];
    private static readonly TimeSpan RetryTime = TimeSpan.FromSeconds(60);

    private RespClient? _client;
    private int _node, _commands, _database;

    public bool RedisHasFieldTtls => hasFieldTtls;

    /// <summary>Formats a reply, with the elements of arrays in brackets.</summary>
    public static string TextOf(RespValue reply) => reply.Kind == RespKind.Array
        ? $"[{string.Join(' ', reply.Items.Select(TextOf))}]"
        : RespClient.TextOf(reply) ?? "nil";

    public static void ShouldMatch(string actual, string expected, string[] command)
    {
        int same = actual.AsSpan().CommonPrefixLength(expected), start = Math.Max(same - 40, 0);
        if (actual != expected)
            Assert.Fail($"{Excerpt(string.Join(' ', command), 0)}: from offset {start}, Torc has "
                + $"{Excerpt(actual, start)} instead of {Excerpt(expected, start)}");

        static string Excerpt(string text, int start) => text[start..Math.Min(start + 200, text.Length)];
    }

    public void Write(params string[] command) =>
        ShouldMatch(TextOf(WriteTorc(command)), TextOf(Redis(command)), command);

    public void Read(params string[] command) => ShouldMatch(TextOf(Torc(command)), TextOf(Redis(command)), command);

    /// <summary>Compares replies that consist of groups of elements in no particular order.</summary>
    public void ReadUnordered(int groupSize, params string[] command)
    {
        ShouldMatch(Sorted(Torc(command)), Sorted(Redis(command)), command);

        string Sorted(RespValue reply) => reply.IsError ? reply.Text : string.Join(' ', reply.Items.Select(TextOf)
            .Chunk(groupSize).Select(static group => string.Join('=', group)).Order(StringComparer.Ordinal));
    }

    public RespValue WriteTorc(params string[] command) => Torc(["TORC.REQUEST", $"id{_commands}", .. command]);

    public RespValue Redis(params string[] command) => Call(redis, command);

    /// <summary>Sends a command that may be applied more than once.</summary>
    public RespValue Torc(params string[] command) => CallUntilAnswered([command]);

    /// <summary>Runs the commands between MULTI and EXEC, exactly once, and returns the reply to EXEC.</summary>
    public RespValue TransactInTorc(string[][] commands) =>
        CallUntilAnswered([["MULTI"], ["TORC.REQUEST", $"id{_commands}"], .. commands, ["EXEC"]]);

    /// <summary>Changes the limit of the nodes that are running, until they restart.</summary>
    public void SetMemoryLimit(string limit)
    {
        foreach (TorcNode _ in cluster.Nodes)
        {
            Disconnect();
            TryCall([["CONFIG", "SET", "maxmemory", limit]]);
        }
    }

    public void Select(int database)
    {
        Redis("SELECT", $"{database}").IsError.ShouldBeFalse();
        _database = database;
        Disconnect();
    }

    public void Dispose() => Disconnect();

    private static RespValue Call(RespClient client, string[] command)
    {
        using var bytes = new ByteWriter();
        bytes.ArrayHeader(command.Length);
        foreach (string argument in command)
            bytes.Bulk(Encoding.Latin1.GetBytes(argument));
        client.Send(bytes.Written);
        return client.ReadReply();
    }

    private static bool IsTransient(RespValue reply) =>
        reply.IsError && TransientErrors.Contains(reply.Text.Split(' ')[0]);

    private RespValue CallUntilAnswered(string[][] commands)
    {
        if (++_commands % CommandsPerConnection == 0)
            Disconnect();
        RespValue? reply = null;
        Wait.Until(
            $"a reply to {string.Join(' ', commands[^1].Take(4))}",
            () => (reply = TryCall(commands)) is not null && !IsTransient(reply), RetryTime, () => $"{reply}");
        return reply!;
    }

    /// <summary>Returns the first transient error, or else the last reply.</summary>
    private RespValue? TryCall(string[][] commands)
    {
        try
        {
            if (_client is not null || TryConnect())
            {
                RespValue[] replies = Array.ConvertAll(commands, command => Call(_client!, command));
                return Array.Find(replies, IsTransient) ?? replies[^1];
            }
        }
        catch (Exception error) when (error is IOException or SocketException)
        {
            // The node has been killed.
        }
        Disconnect();
        return null;
    }

    private bool TryConnect()
    {
        _node = (_node + 1) % cluster.Nodes.Length;
        return RespClient.TryConnect(cluster[_node].Port, out _client)
            && !_client.Call("SELECT", $"{_database}").IsError;
    }

    private void Disconnect()
    {
        _client?.Dispose();
        _client = null;
    }
}
