using System.Globalization;
using Torc.Protocols.Resp;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Harness;

/// <summary>
/// A set of keys with deterministic values, which can be written through one node and verified through any node.
/// </summary>
internal sealed class KnownKeys(string prefix, int count, int valueBytes)
{
    private const int KeysPerBatch = 50;
    private const int TriesMax = 50;
    private const int RetryPauseMs = 100;

    internal int Count => count;

    internal string Key(int index) => string.Create(CultureInfo.InvariantCulture, $"{prefix}:{index}");

    internal string Value(int index)
    {
        var random = new Random(index);
        return string.Create(valueBytes, random, static (letters, source) =>
        {
            for (int position = 0; position < letters.Length; position++)
                letters[position] = (char)source.Next('a', 'z' + 1);
        });
    }

    /// <summary>Writes all keys, and asserts that each write is acknowledged.</summary>
    internal void Write(TorcNode node)
    {
        using RespClient client = node.Connect();
        for (int first = 0; first < count; first += KeysPerBatch)
        {
            int end = Math.Min(first + KeysPerBatch, count);
            for (int index = first; index < end; index++)
                client.Append("SET", Key(index), Value(index));
            client.Flush();
            for (int index = first; index < end; index++)
                RespClient.TextOf(client.ReadReply()).ShouldBe("OK", Key(index));
        }
    }

    /// <summary>
    /// Reads and verifies all keys. An error reply is retried, but nil or a wrong value fails immediately.
    /// </summary>
    internal void Check(TorcNode node)
    {
        using RespClient client = node.Connect();
        for (int first = 0; first < count; first += KeysPerBatch)
        {
            int end = Math.Min(first + KeysPerBatch, count);
            for (int index = first; index < end; index++)
                client.Append("GET", Key(index));
            client.Flush();
            RespValue[] replies = [.. Enumerable.Range(first, end - first).Select(_ => client.ReadReply())];
            for (int index = first; index < end; index++)
            {
                RespValue reply = replies[index - first];
                string? value = RespClient.IsError(reply) ? Read(client, index) : RespClient.TextOf(reply);
                value.ShouldBe(Value(index), $"{Key(index)} through node {node.Id}");
            }
        }
    }

    private string? Read(RespClient client, int index)
    {
        for (int tries = 1; ; tries++)
        {
            RespValue reply = client.Call("GET", Key(index));
            if (!RespClient.IsError(reply))
                return RespClient.TextOf(reply);
            if (tries == TriesMax)
                throw new InvalidOperationException($"GET {Key(index)} answers: {RespClient.TextOf(reply)}");
            Thread.Sleep(RetryPauseMs);
        }
    }
}
