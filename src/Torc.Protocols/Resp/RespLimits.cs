namespace Torc.Protocols.Resp;

/// <summary>
/// Limits on the input that a node buffers for one connection. They may change between two commands, as after a
/// successful AUTH, but never within a command.
/// </summary>
public sealed record RespLimits
{
    /// <summary>Redis's limit for a connection that still has to authenticate.</summary>
    public const int UnauthenticatedArgumentsMax = 10;

    /// <inheritdoc cref="UnauthenticatedArgumentsMax"/>
    public const int UnauthenticatedBulkBytesMax = 16 * 1024;

    /// <summary>
    /// The hard limit on the number of arguments. A command that exceeds only the configurable limits below is skipped
    /// and refused, and the connection stays open. A count above this limit is a protocol error, which closes the
    /// connection.
    /// </summary>
    public const int ArgumentsHardMax = 16 * 1024 * 1024;

    /// <summary>The corresponding hard limit on the length of one argument. It is the same as in Redis.</summary>
    public const int BulkBytesHardMax = 512 * 1024 * 1024;

    /// <summary>
    /// False while the connection still has to authenticate. Exceeding a limit then gives a NOAUTH error.
    /// </summary>
    public bool Authenticated { get; init; } = true;

    /// <summary>
    /// The maximum number of arguments in a multibulk command. An inline command is bounded by
    /// <see cref="InlineBytesMax"/>.
    /// </summary>
    public int ArgumentsMax { get; init; } = 1024 * 1024;

    /// <summary>
    /// The maximum length of one argument. The default is the size of the largest record in the storage log.
    /// </summary>
    public int BulkBytesMax { get; init; } = 32 * 1024 * 1024;

    /// <summary>
    /// The maximum total size of a command's arguments, including <see cref="CommandBuffer.ArgumentOverheadBytes"/> for
    /// each.
    /// </summary>
    public int CommandBytesMax { get; init; } = 64 * 1024 * 1024;

    /// <summary>The maximum length of an inline command or of a length line, excluding the line terminator.</summary>
    public int InlineBytesMax { get; init; } = 64 * 1024;

    /// <inheritdoc cref="Dialect.AllowsTextAfterQuote"/>
    public bool AllowsTextAfterQuote { get; init; }

    /// <summary>The limits of an authenticated connection with default values.</summary>
    public static RespLimits Default { get; } = new();

    /// <summary>The limits of a connection that has not authenticated yet.</summary>
    public static RespLimits BeforeAuthentication { get; } = new()
    {
        Authenticated = false,
        ArgumentsMax = UnauthenticatedArgumentsMax,
        BulkBytesMax = UnauthenticatedBulkBytesMax,
        CommandBytesMax = UnauthenticatedArgumentsMax * (UnauthenticatedBulkBytesMax + CommandBuffer.ArgumentOverheadBytes),
    };
}
