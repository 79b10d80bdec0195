using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Access;

/// <summary>
/// Listed in the order in which a command is checked. If several selectors deny a command, the one that passed the most
/// checks supplies the reason.
/// </summary>
public enum DenialReason
{
    None,
    Command,
    Key,
    Channel,

    /// <summary>A wrong name or password.</summary>
    Auth,
}

/// <summary>Where a command was given.</summary>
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
/// <param name="Reason">None: the user may.</param>
/// <param name="Place">Of the key or channel among the arguments.</param>
internal readonly record struct Denial(DenialReason Reason, int Place = 0)
{
    public bool IsNone => Reason == DenialReason.None;

    /// <summary>As ACL LOG and the audit name the reason.</summary>
    public string Word => Reason.ToString().ToLowerInvariant();

    public bool IsFurtherThan(Denial other) => Reason > other.Reason || (Reason == other.Reason && Place > other.Place);

    /// <summary>The command, key or channel.</summary>
    public ReadOnlySpan<byte> ObjectOf(CommandSpec spec, CommandBuffer arguments) => Reason == DenialReason.Command ? spec.NameBytes : arguments[Place];

    /// <summary>The error that Redis 7.2 and later return.</summary>
    public string Error(User user, CommandSpec spec, CommandOrigin origin) =>
        (origin == CommandOrigin.Lua ? "ERR ACL failure in script: " : "NOPERM ")
        + (Reason == DenialReason.Command
            ? $"User {Login.Truncate(Names.Bytes(user.Name))} has no permissions to run the '{spec.Name}' command"
            : $"No permissions to access a {Word}");

    /// <summary>The reply of ACL DRYRUN, which names the key or channel. It keeps the released wording.</summary>
    public string Explain(CommandSpec spec, CommandBuffer arguments) =>
        $"This user has no permissions to {(Reason == DenialReason.Command ? "run" : "access")} "
        + $"the '{Names.Of(ObjectOf(spec, arguments))}' {Word}";

    /// <summary>For a command that uses all keys of a prefix.</summary>
    public static string PrefixError(CommandSpec spec, KeyRights needed) =>
        $"NOPERM this user has no permissions to {(needed == KeyRights.Read ? "read" : "change")} all keys of a prefix "
        + $"that the '{spec.Name}' command uses";

    /// <summary>For a command between MULTI and EXEC that was allowed when it came.</summary>
    public string ErrorAtExec =>
        "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This command is no longer allowed for the following reason: no permission to "
        + Reason switch
        {
            DenialReason.Command => "execute the command or subcommand",
            DenialReason.Key => "touch the specified keys",
            _ => "access one of the channels used as arguments",
        };
}
