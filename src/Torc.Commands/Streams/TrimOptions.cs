using Torc.Core.Rows.Streams;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Streams;

/// <summary>The options of XADD and XTRIM: how to trim the stream, and the positions of XADD's ID and fields.</summary>
internal struct TrimOptions
{
    /// <summary>Without LIMIT, trimming with <c>~</c> removes at most this many full blocks.</summary>
    private const long RemovedBlocksMax = 100;

    private bool _isApproximate;
    private long? _limit;

    /// <summary>The MAXLEN or MINID rule, or null if the stream is not trimmed.</summary>
    public StreamTrim? Trim { readonly get; private set; }

    /// <summary>NOMKSTREAM: a missing stream is not created.</summary>
    public bool RequiresStream { readonly get; private set; }

    public int IdAt { readonly get; private set; }

    /// <summary>Null unless KEEPREF, DELREF or ACKED is given.</summary>
    public ReferencePolicy? Policy { readonly get; private set; }

    /// <summary>The index of the producer ID of IDMP or IDMPAUTO, or 0.</summary>
    public int ProducerAt { readonly get; private set; }

    /// <summary>IDMPAUTO: the idempotency ID is a hash of the fields.</summary>
    public bool HashesFields { readonly get; private set; }

    /// <summary>REPLAY: the command comes from a replication stream, in a form that clients may not send.</summary>
    public bool IsReplay { readonly get; private set; }

    /// <summary>The index of a Redis 8 option, which every node of the cluster must support, or 0.</summary>
    public int Redis8OptionAt { readonly get; private set; }

    /// <returns>The error, or an empty span on success.</returns>
    public static ReadOnlySpan<byte> TryParse(CommandBuffer arguments, bool isAdd, out TrimOptions options)
    {
        options = default;
        int at = 2;
        options.IdAt = at;
        return isAdd && arguments[at] is [(byte)'*'] ? default : TryParseOptions(arguments, isAdd, at, ref options);
    }

    private static ReadOnlySpan<byte> TryParseOptions(
        CommandBuffer arguments, bool isAdd, int at, scoped ref TrimOptions options)
    {
        for (; at < arguments.Count; at++)
        {
            ReadOnlySpan<byte> word = arguments[at];
            bool hasMore = at + 1 < arguments.Count;
            ReadOnlySpan<byte> error = default;
            if (isAdd && word.SequenceEqual("*"u8))
                break;
            if (hasMore && (word.Is("MAXLEN"u8) || word.Is("MINID"u8)))
                error = options.TryParseTrim(arguments, ref at, byId: word.Is("MINID"u8));
            else if (hasMore && word.Is("LIMIT"u8))
                error = options.TryParseLimit(arguments[++at]);
            else if (isAdd && word.Is("NOMKSTREAM"u8))
                options.RequiresStream = true;
            else if (isAdd && word is [<= (byte)'9', ..])
                break;
            else if (!options.TryTakeRedis8Option(arguments, ref at, isAdd, out error))
                return isAdd ? StreamIdText.InvalidIdError : CommandErrors.Syntax;
            if (!error.IsEmpty)
                return error;
        }
        options.IdAt = at;
        // An invalid ID is reported before conflicting options.
        if (isAdd && at < arguments.Count && !NewStreamId.TryParse(arguments[at], out _))
            return StreamIdText.InvalidIdError;
        if (options is { ProducerAt: > 0, IsReplay: false } && at < arguments.Count && !arguments[at].Is("*"u8))
            return "ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs"u8;
        return options.CheckCombination(isAdd);
    }

    /// <summary><see cref="Trim"/> with its limit, whose default depends on the size of blocks.</summary>
    public readonly StreamTrim? TrimFor(int blockEntriesMax)
    {
        if (Trim is not { ByWholeBlocks: true } trim)
            return Trim;
        int entries = blockEntriesMax == 0 ? CommandOptions.Default.StreamBlockEntriesMax : blockEntriesMax;
        return trim with { RemovedMax = _limit ?? RemovedBlocksMax * entries };
    }

    private bool TryTakeRedis8Option(
        CommandBuffer arguments, scoped ref int at, bool isAdd, out ReadOnlySpan<byte> error)
    {
        ReadOnlySpan<byte> word = arguments[at];
        int left = arguments.Count - at - 1;
        error = default;
        Redis8OptionAt = at;
        if (Policy is null && DeletionCommands.PolicyOf(word) is { } policy)
            Policy = policy;
        else if (isAdd && ((left >= 1 && word.Is("IDMPAUTO"u8)) || (left >= 2 && word.Is("IDMP"u8))))
            error = TryParseProducer(arguments, ref at);
        else if (word.Is("REPLAY"u8))
            IsReplay = true;
        else
            return false;
        return true;
    }

    private ReadOnlySpan<byte> TryParseProducer(CommandBuffer arguments, scoped ref int at)
    {
        if (ProducerAt > 0)
            return "ERR syntax error, IDMP/IDMPAUTO specified multiple times"u8;
        HashesFields = arguments[at].Is("IDMPAUTO"u8);
        ProducerAt = ++at;
        if (HashesFields)
            return arguments[at].IsEmpty ? "ERR syntax error, IDMPAUTO requires a non-empty producer ID"u8 : default;
        if (arguments[at].IsEmpty)
            return "ERR syntax error, IDMP requires a non-empty producer ID"u8;
        return arguments[++at].IsEmpty ? "ERR syntax error, IDMP requires a non-empty idempotent ID"u8 : default;
    }

    private ReadOnlySpan<byte> TryParseTrim(CommandBuffer arguments, scoped ref int at, bool byId)
    {
        if (Trim is not null)
            return "ERR syntax error, MAXLEN and MINID options at the same time are not compatible"u8;
        ReadOnlySpan<byte> next = arguments[++at];
        bool hasMark = at + 1 < arguments.Count && next.Length == 1 && next[0] is (byte)'~' or (byte)'=';
        _isApproximate = hasMark && next[0] == '~';
        if (hasMark)
            next = arguments[++at];
        if (byId)
        {
            Trim = new StreamTrim(null, default, _isApproximate, 0);
            if (!StreamIdText.TryParse(next, 0, out StreamId from))
                return StreamIdText.InvalidIdError;
            Trim = new StreamTrim(null, from, _isApproximate, 0);
            return default;
        }
        if (!ArgumentText.TryInteger(next, out long countMax))
            return CommandErrors.NotInteger;
        Trim = new StreamTrim(countMax, default, _isApproximate, 0);
        return countMax < 0 ? "ERR The MAXLEN argument must be >= 0."u8 : default;
    }

    private ReadOnlySpan<byte> TryParseLimit(ReadOnlySpan<byte> text)
    {
        if (!ArgumentText.TryInteger(text, out long limit))
            return CommandErrors.NotInteger;
        _limit = limit;
        return limit < 0 ? "ERR The LIMIT argument must be >= 0."u8 : default;
    }

    private readonly ReadOnlySpan<byte> CheckCombination(bool isAdd)
    {
        if (_limit > 0 && Trim is null)
            return "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy"u8;
        if (!isAdd && Trim is null)
            return "ERR syntax error, XTRIM must be called with a trimming strategy"u8;
        if (_limit is not null && !_isApproximate && !IsReplay)
            return "ERR syntax error, LIMIT cannot be used without the special ~ option"u8;
        return default;
    }
}
