using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Streams;

/// <summary>
/// The options of XREAD and XREADGROUP, and the position of the keys, which are followed by one ID each.
/// </summary>
internal struct ReadOptions
{
    /// <summary>COUNT: the maximum number of entries per stream, or 0 for all.</summary>
    public long Count { readonly get; private set; }

    /// <summary>BLOCK: how long to wait for entries. 0 waits indefinitely, and null does not wait.</summary>
    public long? BlockMs { readonly get; private set; }

    /// <summary>The argument position of the group name, which the consumer name follows, or 0 without GROUP.</summary>
    public int GroupAt { readonly get; private set; }

    /// <summary>NOACK: delivered entries count as acknowledged immediately.</summary>
    public bool IsNoAck { readonly get; private set; }

    /// <summary>CLAIM: also deliver pending entries that have been idle for this long.</summary>
    public long? ClaimIdleMs { readonly get; private set; }

    public int KeysAt { readonly get; private set; }

    public int KeyCount { readonly get; private set; }

    /// <returns>The error, or an empty span on success.</returns>
    public static ReadOnlySpan<byte> TryParse(CommandBuffer arguments, out ReadOptions options)
    {
        options = default;
        bool isGroupRead = arguments[0].Is("XREADGROUP"u8);
        for (int at = 1; at < arguments.Count && options.KeysAt == 0; at++)
        {
            ReadOnlySpan<byte> word = arguments[at], error = default;
            int more = arguments.Count - at - 1;
            if (more > 0 && word.Is("BLOCK"u8))
                error = options.TryParseBlock(arguments[++at]);
            else if (more > 0 && word.Is("COUNT"u8))
                error = options.TryParseCount(arguments[++at]);
            else if (more > 0 && word.Is("STREAMS"u8))
                (options.KeysAt, options.KeyCount) = (at + 1, more / 2);
            else if ((more > 1 && word.Is("GROUP"u8)) || word.Is("NOACK"u8))
                error = options.ParseGroupOrNoAck(isGroupRead, ref at, word.Is("GROUP"u8));
            else if (more > 0 && word.Is("CLAIM"u8))
                error = options.TryParseClaim(arguments[++at], isGroupRead);
            else
                error = CommandErrors.Syntax;
            if (!error.IsEmpty)
                return error;
        }
        if (options.KeysAt == 0)
            return CommandErrors.Syntax;
        if ((arguments.Count - options.KeysAt) % 2 != 0)
            return isGroupRead
                ? "ERR Unbalanced 'xreadgroup' list of streams: for each stream key an ID or '>' must be specified."u8
                : "ERR Unbalanced 'xread' list of streams: for each stream key an ID or '$' must be specified."u8;
        return isGroupRead && options.GroupAt == 0 ? "ERR Missing GROUP option for XREADGROUP"u8 : default;
    }

    private ReadOnlySpan<byte> TryParseBlock(ReadOnlySpan<byte> text)
    {
        if (!ArgumentText.TryInteger(text, out long blockMs))
            return "ERR timeout is not an integer or out of range"u8;
        BlockMs = blockMs;
        return blockMs < 0 ? "ERR timeout is negative"u8 : default;
    }

    private ReadOnlySpan<byte> TryParseClaim(ReadOnlySpan<byte> text, bool isGroupRead)
    {
        if (!isGroupRead)
            return "ERR The CLAIM option is only supported by XREADGROUP. You called XREAD instead."u8;
        if (!ArgumentText.TryInteger(text, out long idleMs))
            return "ERR min-idle-time is not an integer or out of range"u8;
        ClaimIdleMs = idleMs;
        return idleMs < 0 ? "ERR min-idle-time must be a positive integer"u8 : default;
    }

    private ReadOnlySpan<byte> TryParseCount(ReadOnlySpan<byte> text)
    {
        if (!ArgumentText.TryInteger(text, out long count))
            return CommandErrors.NotInteger;
        Count = Math.Max(count, 0);
        return default;
    }

    private ReadOnlySpan<byte> ParseGroupOrNoAck(bool isGroupRead, scoped ref int at, bool isGroup)
    {
        if (!isGroupRead)
            return isGroup
                ? "ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead."u8
                : "ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead."u8;
        if (isGroup)
        {
            GroupAt = at + 1;
            at += 2;
        }
        else
        {
            IsNoAck = true;
        }
        return default;
    }
}
