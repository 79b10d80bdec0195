namespace Torc.Protocols.Resp;

/// <summary>The family of a protocol error, for events and counters.</summary>
public enum RespErrorKind
{
    /// <summary>The bytes are not RESP.</summary>
    Malformed,

    /// <summary>The input is well formed, but exceeds a limit.</summary>
    TooLarge,

    /// <summary>The input exceeds the lower limits of a connection that has not authenticated.</summary>
    Unauthenticated,

    /// <summary>The input is an HTTP request, which may be a cross-protocol attack through a browser.</summary>
    CrossProtocol,
}

/// <summary>
/// The reason why a command was refused or a connection must be closed. <see cref="Message"/> is the error to send,
/// without the leading <c>-</c>.
/// </summary>
public sealed record RespError(RespErrorKind Kind, string Message);
