using System.Text;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Migration;

/// <summary>The arguments of MIGRATE.</summary>
public sealed record MigrateOptions(string Host, int Port, long Database, int TimeoutMs, byte[][] Keys)
{
    private const int KeyAt = 3, OptionsAt = 6, DefaultTimeoutMs = 1_000;

    public bool KeepsKeys { get; init; }

    public bool Replaces { get; init; }

    /// <summary>The arguments of AUTH, if any.</summary>
    public byte[][] Credentials { get; init; } = [];

    /// <summary>Returns null after writing an error.</summary>
    internal static MigrateOptions? Parse(CommandBuffer arguments, ByteWriter reply)
    {
        byte[][] words = [.. Enumerable.Range(0, arguments.Count).Select(at => arguments[at].ToArray())];
        if (!ushort.TryParse(words[2], out ushort port) || !ArgumentText.TryInteger(words[4], out long database)
            || !ArgumentText.TryInteger(words[5], out long timeoutMs))
            return Refuse(CommandErrors.NotInteger, reply);
        var options = new MigrateOptions(
            Encoding.UTF8.GetString(words[1]), port, database,
            timeoutMs > 0 ? int.CreateSaturating(timeoutMs) : DefaultTimeoutMs, [words[KeyAt]]);
        for (int at = OptionsAt; at < words.Length; at += 1 + SecretsAfter(words[at]))
        {
            if (words[at].Is("COPY"u8))
                options = options with { KeepsKeys = true };
            else if (words[at].Is("REPLACE"u8))
                options = options with { Replaces = true };
            else if (SecretsAfter(words[at]) is > 0 and int count && at + count < words.Length)
                options = options with { Credentials = words[(at + 1)..(at + 1 + count)] };
            else if (!words[at].Is("KEYS"u8))
                return Refuse(CommandErrors.Syntax, reply);
            else if (words[KeyAt].Length > 0)
                return Refuse("ERR with the KEYS option, the key argument must be the empty string"u8, reply);
            else
                return options with { Keys = [.. words[(at + 1)..].Distinct(BytesComparer.Instance)] };
        }
        return options;
    }

    /// <summary>The first and last key of the command that begins at <paramref name="from"/>.</summary>
    internal static (int First, int Last) FindKeys(CommandBuffer arguments, int from)
    {
        for (int at = from + OptionsAt; at < arguments.Count; at += 1 + SecretsAfter(arguments[at]))
        {
            if (arguments[at].Is("KEYS"u8))
                return (at + 1, arguments.Count - 1);
        }
        return (from + KeyAt, from + KeyAt);
    }

    internal static bool IsSecret(CommandBuffer arguments, int position)
    {
        int at = OptionsAt;
        while (at < position && !arguments[at].Is("KEYS"u8))
            at += 1 + SecretsAfter(arguments[at]);
        return position > OptionsAt && at > position;
    }

    private static int SecretsAfter(ReadOnlySpan<byte> option) =>
        option.Is("AUTH"u8) ? 1 : option.Is("AUTH2"u8) ? 2 : 0;

    private static MigrateOptions? Refuse(ReadOnlySpan<byte> error, ByteWriter reply)
    {
        reply.Error(error);
        return null;
    }
}
