namespace Torc.Services.Users;

/// <summary>The log messages for ACL users and the audit log. Their event IDs must not change.</summary>
internal static partial class UserMessages
{
    [LoggerMessage(400, LogLevel.Warning,
        "the cluster stores its own users, so the different users in {File} are ignored. ACL LOAD copies the file into "
        + "the cluster, and ACL SAVE writes the cluster's users to the file")]
    internal static partial void UserFileOverruled(this ILogger log, string file);

    [LoggerMessage(401, LogLevel.Warning,
        "requirepass is ignored because ACL rules set the passwords of the user default. Change them with ACL SETUSER "
        + "default")]
    internal static partial void PasswordOverruled(this ILogger log);

    [LoggerMessage(403, LogLevel.Warning,
        "acl-rescue is on, so this node ignores the cluster's users. Repair them with ACL SETUSER or ACL LOAD, then "
        + "restart the node without acl-rescue")]
    internal static partial void Rescued(this ILogger log);

    [LoggerMessage(404, LogLevel.Warning,
        "{File} lets clients in without a password, as the user default. Add 'user default off' to require a login")]
    internal static partial void UserFileLeavesNodeOpen(this ILogger log, string file);

    [LoggerMessage(402, LogLevel.Error, "audit log lines are being dropped and counted: {Problem}")]
    internal static partial void AuditNotWritten(this ILogger log, string problem);
}
