namespace Torc.Protocols.Resp;

/// <summary>Limits on the replies that a client accepts, so that a server cannot exhaust its memory.</summary>
public sealed record RespReplyLimits
{
    /// <summary>The maximum length of one bulk string.</summary>
    public int BulkBytesMax { get; init; } = 64 * 1024 * 1024;

    /// <summary>The maximum length of a line, such as a simple string, an error or a number.</summary>
    public int LineBytesMax { get; init; } = 64 * 1024;

    /// <summary>The maximum number of values in one reply, including nested values.</summary>
    public int ValuesMax { get; init; } = 4 * 1024 * 1024;

    /// <summary>The maximum total length of the strings and lines in one reply.</summary>
    public long ReplyBytesMax { get; init; } = 256 * 1024 * 1024;

    /// <summary>The maximum nesting depth of arrays, maps and sets.</summary>
    public int DepthMax { get; init; } = 64;

    public static RespReplyLimits Default { get; } = new();
}
