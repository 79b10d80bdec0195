using System.Security.Cryptography;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Upgrades;

/// <summary>
/// Compares a node's replies with recorded ones. A record is <c>[database, command, reply]</c>. The reply is JSON with
/// one character per byte and with unordered collections sorted, or <c>sha256:</c> and the hash of that JSON.
/// </summary>
internal static class RecordedReplies
{
    private const string HashPrefix = "sha256:";

    internal static void Check(TorcNode node, IEnumerable<JsonElement> records)
    {
        using RespClient client = node.Connect();
        foreach (JsonElement record in records)
        {
            string[] command = [.. record[1].EnumerateArray().Select(static argument => argument.ToString())];
            client.Text("SELECT", record[0].ToString()).ShouldBe("OK");
            // DBSIZE asks only one replica of each partition, so a node that was killed has to catch up first.
            if (command[0] == "DBSIZE")
                Wait.UntilHolds(() => Check(client, command, JsonOf(record[2])));
            else
                Check(client, command, JsonOf(record[2]));
        }
    }

    private static void Check(RespClient client, string[] command, string expected)
    {
        string reply = JsonOf(command[0], client.Call(command));
        if (expected.StartsWith($"\"{HashPrefix}", StringComparison.Ordinal))
            reply = Quote(HashPrefix + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(reply))));
        reply.ShouldBe(expected, $"{string.Join(' ', command)} at {client.Socket.RemoteEndPoint}");
    }

    private static string JsonOf(string command, RespValue reply) => command switch
    {
        _ when reply.IsError => JsonOf(reply),
        "HGETALL" => ArrayOf(reply.Items.Chunk(2).OrderBy(static pair => pair[0].Text, StringComparer.Ordinal)
            .Select(static pair => ArrayOf(pair.Select(JsonOf)))),
        "SMEMBERS" => ArrayOf(reply.Items.OrderBy(static member => member.Text, StringComparer.Ordinal).Select(JsonOf)),
        _ => JsonOf(reply),
    };

    internal static string JsonOf(RespValue reply) => reply.Kind switch
    {
        RespKind.Null => "null",
        RespKind.Integer => $"{reply.Integer}",
        RespKind.Array => ArrayOf(reply.Items.Select(JsonOf)),
        _ => Quote(Encoding.Latin1.GetString(reply.Bytes.Span)),
    };

    internal static string JsonOf(JsonElement recorded) => recorded.ValueKind switch
    {
        JsonValueKind.Array => ArrayOf(recorded.EnumerateArray().Select(JsonOf)),
        JsonValueKind.String => Quote(recorded.GetString()!),
        _ => recorded.GetRawText(),
    };

    private static string ArrayOf(IEnumerable<string> items) => $"[{string.Join(", ", items)}]";

    private static string Quote(string text) => $"\"{JavaScriptEncoder.UnsafeRelaxedJsonEscaping.Encode(text)}\"";
}
