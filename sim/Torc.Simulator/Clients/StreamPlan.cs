using System.Globalization;
using Torc.Protocols.Resp;
using Torc.Simulator.Checkers;

namespace Torc.Simulator.Clients;

/// <summary>
/// Generates commands for streams, whose keys start with m. Each entry contains the ID of the operation that added it,
/// and the consumers of one group share the entries. Odd-numbered keys use entry IDs from the nodes' clocks.
/// Even-numbered keys use small sequential IDs, so that clients can guess entries for XACK and XDEL.
/// </summary>
internal static class StreamPlan
{
    public const char Family = 'm';

    private const string Group = "g";
    private const int Consumers = 3, GuessedIds = 12, EntriesPerRead = 2;

    /// <summary>The errors that the model treats as normal replies.</summary>
    private static readonly string[] ExpectedErrors = ["NOGROUP", "BUSYGROUP"];

    public static string[] ReadCommand(string key) => ["XINFO", "STREAM", key, "FULL", "COUNT", "0"];

    /// <summary>Returns a write command in the notation of <see cref="StreamModel"/>, which omits the key.</summary>
    public static string PickWrite(int key, int choice, long operationId)
    {
        int drawn = choice % 10, rest = choice / 10;
        return drawn switch
        {
            0 => "XGROUP",
            < 5 => string.Create(CultureInfo.InvariantCulture, $"XADD {(key % 2 == 0 ? "1-*" : "*")} {operationId}"),
            < 8 => string.Create(CultureInfo.InvariantCulture, $"XREADGROUP c{rest % Consumers}"),
            8 => string.Create(CultureInfo.InvariantCulture, $"XACK 1-{rest % GuessedIds}"),
            _ => string.Create(CultureInfo.InvariantCulture, $"XDEL 1-{rest % GuessedIds}"),
        };
    }

    /// <summary>Converts a write from the model's notation to a Redis command.</summary>
    public static string[] ToCommand(string change, string key)
    {
        string[] words = change.Split(' ');
        return words[0] switch
        {
            "XGROUP" => ["XGROUP", "CREATE", key, Group, "0", "MKSTREAM"],
            "XADD" => ["XADD", key, words[1], "operation", words[2]],
            "XREADGROUP" => ["XREADGROUP", "GROUP", Group, words[1], "COUNT", EntriesPerRead.ToString(CultureInfo.InvariantCulture), "STREAMS", key, ">"],
            "XACK" => ["XACK", key, Group, words[1]],
            _ => [words[0], key, words[1]],
        };
    }

    /// <summary>
    /// Converts a write's reply to the notation of <see cref="StreamModel"/>. Returns false for an error that the model
    /// does not cover.
    /// </summary>
    public static bool TryParseReply(RespValue reply, out string? answer)
    {
        string word = reply.Text.Split(' ')[0];
        answer = reply.Kind switch
        {
            RespKind.Null => null,
            RespKind.Integer => reply.Integer.ToString(CultureInfo.InvariantCulture),
            RespKind.Array => Entries(reply.Items[0].Items[1]),
            _ => word,
        };
        return !reply.IsError || ExpectedErrors.Contains(word);
    }

    /// <summary>Converts an XINFO STREAM FULL reply to the model's state format.</summary>
    public static string StateOf(RespValue reply)
    {
        RespValue? group = reply["groups"]!.Items.SingleOrDefault();
        IEnumerable<string>? pending = group?["pending"]!.Items.Select(static entry => $"{entry.Items[0].Text}@{entry.Items[1].Text}");
        return new StreamModel.State(
            reply["last-generated-id"]!.Text, Entries(reply["entries"]!), group?["last-delivered-id"]!.Text,
            string.Join(' ', pending ?? [])).ToString();
    }

    private static string Entries(RespValue entries) => string.Join(' ', entries.Items.Select(
        static entry => $"{entry.Items[0].Text}={entry.Items[1].Items[1].Text}"));
}
