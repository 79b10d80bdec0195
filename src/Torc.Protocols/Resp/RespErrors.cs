namespace Torc.Protocols.Resp;

/// <summary>
/// All errors that <see cref="RespCommandReader"/> can report. Protocol errors use Redis's wording, because programs
/// and users recognize it. Errors for Torc's own limits state the limit.
/// </summary>
internal static class RespErrors
{
    /// <summary>The line after <c>*</c> is not a valid count, which indicates a bug in the client.</summary>
    internal static readonly RespError InvalidMultibulkLength = Malformed("invalid multibulk length");

    /// <summary>The line after <c>$</c> is not a valid length.</summary>
    internal static readonly RespError InvalidBulkLength = Malformed("invalid bulk length");

    /// <summary>
    /// A length or an argument is not followed by CR LF, usually because the client miscounted its bytes. Redis 7.2
    /// skips two bytes without checking them, and may then mistake data for commands. Torc closes the connection
    /// instead.
    /// </summary>
    internal static readonly RespError InvalidLineEnd = Malformed("invalid CRLF in request");

    internal static readonly RespError UnbalancedQuotes = Malformed("unbalanced quotes in request");

    internal static readonly RespError TooBigInline = TooLarge("too big inline request");

    internal static readonly RespError TooBigMultibulkCount = TooLarge("too big mbulk count string");

    internal static readonly RespError TooBigBulkCount = TooLarge("too big bulk count string");

    internal static readonly RespError CrossProtocol = new(
        RespErrorKind.CrossProtocol,
        "ERR Protocol error: possible cross protocol attack: this is an HTTP request, and the port speaks RESP");

    internal static RespError ExpectedBulk(byte got) => Malformed($"expected '$', got '{Printable(got)}'");

    internal static RespError TooManyArguments(long count, RespLimits limits) => limits.Authenticated
        ? Refused($"too many arguments: {count} are over the limit of {limits.ArgumentsMax} for one command")
        : Unauthenticated($"unauthenticated multibulk length is limited to {limits.ArgumentsMax} arguments");

    internal static RespError BulkTooLong(long bytes, RespLimits limits) => limits.Authenticated
        ? Refused($"argument too long: {bytes} bytes are over the limit of {limits.BulkBytesMax} bytes, which proto-max-bulk-len sets")
        : Unauthenticated($"unauthenticated bulk length is limited to {limits.BulkBytesMax} bytes");

    internal static RespError CommandTooLong(RespLimits limits) => limits.Authenticated
        ? Refused($"command too large: its arguments are over the limit of {limits.CommandBytesMax} bytes, which client-query-buffer-limit sets")
        : Unauthenticated($"an unauthenticated command is limited to {limits.CommandBytesMax} bytes");

    private static RespError Malformed(string what) => new(RespErrorKind.Malformed, "ERR Protocol error: " + what);

    private static RespError TooLarge(string what) => new(RespErrorKind.TooLarge, "ERR Protocol error: " + what);

    private static RespError Refused(string what) => new(RespErrorKind.TooLarge, "ERR " + what);

    private static RespError Unauthenticated(string what) => new(RespErrorKind.Unauthenticated, "NOAUTH Authentication required: " + what);

    private static string Printable(byte value) => value switch
    {
        (byte)'\r' or (byte)'\n' => " ",
        >= 0x20 and < 0x7F => ((char)value).ToString(),
        _ => $"\\x{value:x2}",
    };
}
