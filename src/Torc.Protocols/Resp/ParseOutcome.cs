namespace Torc.Protocols.Resp;

/// <summary>The result of passing input to <see cref="RespCommandReader"/>.</summary>
public enum ParseOutcome
{
    /// <summary>All input was consumed, and more is needed to complete a command.</summary>
    NeedMore,

    /// <summary>A complete command is in the buffer, and the input has been advanced past it.</summary>
    Command,

    /// <summary>
    /// A command exceeded a limit, and was skipped. Send the error, and continue with the remaining input.
    /// </summary>
    Refused,

    /// <summary>An unrecoverable protocol error. Send the error, and then close the connection.</summary>
    Error,
}
