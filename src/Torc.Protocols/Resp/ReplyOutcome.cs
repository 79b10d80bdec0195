namespace Torc.Protocols.Resp;

/// <summary>The result of passing input to <see cref="RespReplyReader"/>.</summary>
public enum ReplyOutcome
{
    /// <summary>All input was consumed, and more is needed to complete a reply.</summary>
    NeedMore,

    /// <summary>A reply is complete, and the input has been advanced past it.</summary>
    Reply,

    /// <summary>The server sent invalid RESP, or exceeded a limit. Close the connection.</summary>
    Error,
}
