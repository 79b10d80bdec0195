namespace Torc.Node.Clients.Access;

/// <summary>
/// An entry of the audit log: an administrative command that was allowed or has failed, or any command that was denied.
/// It contains no passwords and no values.
/// </summary>
/// <param name="WallMs">The Unix time in milliseconds.</param>
/// <param name="User">
/// The user name. For a failed login it is the supplied name if that user exists, and otherwise
/// <see cref="UnknownUser"/>.
/// </param>
/// <param name="Address">The client's address.</param>
/// <param name="Client">The ID of the client's connection, or 0 for an HTTP request.</param>
/// <param name="Origin">The context in which the command was issued: toplevel, multi, lua or http.</param>
/// <param name="Command">The command's name as used in ACL rules.</param>
/// <param name="Outcome"><see cref="Allowed"/>, <see cref="Failed"/> or <see cref="Denied"/>.</param>
public sealed record AuditRecord(
    long WallMs, string User, string Address, long Client, string Origin, string Command, string Outcome)
{
    /// <summary>Recorded before the command runs, so that a disconnect or a crash cannot hide the command.</summary>
    public const string Allowed = "allowed";

    /// <summary>Recorded when a command that was allowed returns an error.</summary>
    public const string Failed = "failed";

    public const string Denied = "denied";

    /// <summary>
    /// Replaces an unknown user name, which could be a password that was passed in the wrong position.
    /// </summary>
    public const string UnknownUser = "(unknown)";

    /// <summary>The name and arguments of an administrative command.</summary>
    public IReadOnlyList<string> Arguments { get; init; } = [];

    /// <summary>
    /// For a denial, one of command, key, channel, auth, or noauth (not logged in). For a failure, the error message.
    /// </summary>
    public string? Reason { get; init; }

    /// <summary>The key or channel that was denied.</summary>
    public string? Subject { get; init; }
}
