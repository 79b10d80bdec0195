using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Access;

/// <summary>
/// The ACL checks, in the order in which they run. If several of a user's selectors (permission sets) deny a command,
/// the one that passed the most checks supplies the reason.
/// </summary>
public enum DenialReason
{
    None,
    Database,
    Command,
    Key,
    Channel,

    /// <summary>A wrong name or password.</summary>
    Auth,
}

/// <summary>The context in which a command was issued.</summary>
internal enum CommandOrigin
{
    TopLevel,
    Multi,
    Lua,
    Http,
}

/// <summary>
/// The reason why a user may not run a command, with the matching Redis error. <see cref="DenialLog"/> records it.
/// </summary>
/// <param name="Reason">The check that failed, or None if the command is allowed.</param>
/// <param name="ArgumentIndex">The index of the denied key, channel or database among the arguments, or 0.</param>
internal readonly record struct Denial(DenialReason Reason, int ArgumentIndex = 0)
{
    public bool IsNone => Reason == DenialReason.None;

    /// <summary>The name of the reason in ACL LOG and the audit log.</summary>
    public string ReasonName => Reason.ToString().ToLowerInvariant();

    public bool PassedMoreChecksThan(Denial other) =>
        Reason > other.Reason || (Reason == other.Reason && ArgumentIndex > other.ArgumentIndex);

    /// <summary>Returns the command name, key, channel or database number that was denied.</summary>
    public ReadOnlySpan<byte> DeniedName(CommandSpec spec, CommandBuffer arguments) =>
        ArgumentIndex == 0 ? spec.NameBytes : arguments[ArgumentIndex];

    /// <summary>The error that Redis 7.2 and later return.</summary>
    public string Error(User user, CommandSpec spec, CommandOrigin origin) =>
        (origin == CommandOrigin.Lua ? "ERR ACL failure in script: " : "NOPERM ")
        + (Reason == DenialReason.Command
            ? $"User {Login.Truncate(AclStrings.Bytes(user.Name))} has no permissions to run the '{spec.Name}' command"
            : $"No permissions to access {(Reason == DenialReason.Database ? "" : "a ")}{ReasonName}");

    /// <summary>
    /// Returns the reply of ACL DRYRUN, which names the key or channel. The wording stays as in earlier Torc releases,
    /// and is Valkey's for a database.
    /// </summary>
    public string Explain(User user, CommandSpec spec, CommandBuffer arguments) => Reason == DenialReason.Database
        ? $"User {user.Name} has no permissions to access database {AclStrings.Of(DeniedName(spec, arguments))}"
        : $"This user has no permissions to {(Reason == DenialReason.Command ? "run" : "access")} "
            + $"the '{AclStrings.Of(DeniedName(spec, arguments))}' {ReasonName}";

    /// <summary>Returns the error for a command that needs access to all keys with a prefix.</summary>
    public static string PrefixError(CommandSpec spec, KeyRights needed) =>
        $"NOPERM this user has no permissions to {(needed == KeyRights.Read ? "read" : "change")} all keys of a prefix "
        + $"that the '{spec.Name}' command uses";

    /// <summary>The error for a command that was allowed when MULTI queued it, but is denied at EXEC.</summary>
    public string ErrorAtExec =>
        "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. "
        + "This command is no longer allowed for the following reason: no permission to "
        + Reason switch
        {
            DenialReason.Command => "execute the command or subcommand",
            DenialReason.Database => "access the database",
            DenialReason.Key => "touch the specified keys",
            _ => "access one of the channels used as arguments",
        };
}
