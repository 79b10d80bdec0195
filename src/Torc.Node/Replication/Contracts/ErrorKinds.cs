using System.Text;

namespace Torc.Node.Replication.Contracts;

/// <summary>The errors that code has to tell apart although they share an error code.</summary>
internal enum ErrorKind
{
    Other,

    /// <summary>Another transaction has locked the key, so locking it later may succeed.</summary>
    KeyLocked,

    ValueTooLarge,

    /// <summary>
    /// The command needs too much memory on a collection that is read from disk page by page, or has exceeded another
    /// limit at the coordinator of a large value.
    /// </summary>
    CommandTooLarge,
}

/// <summary>
/// The only place in the engine that looks at an error's text beyond its code. Errors travel between nodes as RESP
/// text, and nodes of released versions send and match the prefixes below, so these prefixes must not change.
/// </summary>
internal static class ErrorKinds
{
    /// <summary>
    /// The reply between nodes when another transaction ("unit of commands") has locked a key. Clients get
    /// <see cref="KeyLockedForClients"/>.
    /// </summary>
    public const string KeyLocked = "BUSY another unit of commands holds the key";

    public const string KeyLockedForClients =
        "BUSY another transaction or script has locked the key, or its replicas do not respond; try again later";

    /// <summary>Begins every error about a value that exceeds a size limit.</summary>
    public const string ValueTooLarge = "ERR the value is too large";

    public const string CommandTooLarge = "ERR this command needs more than the";

    /// <summary>
    /// Precedes one of the <see cref="LimitErrors"/> on its way from the coordinator of a large value to a transaction.
    /// It begins like <see cref="CommandTooLarge"/>, which makes earlier releases fail the transaction too.
    /// </summary>
    public const string RemoteLimit = CommandTooLarge + " limits allow: ";

    /// <param name="error">The error's text, without the leading minus sign.</param>
    public static ErrorKind Of(ReadOnlySpan<byte> error) =>
        StartsWith(error, KeyLocked) ? ErrorKind.KeyLocked
        : StartsWith(error, ValueTooLarge) ? ErrorKind.ValueTooLarge
        : StartsWith(error, CommandTooLarge) ? ErrorKind.CommandTooLarge
        : ErrorKind.Other;

    /// <summary>Removes the prefix <see cref="RemoteLimit"/> from an error's text, if it has it.</summary>
    public static ReadOnlySpan<byte> WithoutRemoteLimit(ReadOnlySpan<byte> error) =>
        StartsWith(error, RemoteLimit) ? error[RemoteLimit.Length..] : error;

    /// <summary>The first word of an error's text.</summary>
    public static string CodeOf(ReadOnlySpan<byte> error) =>
        Encoding.ASCII.GetString(error.IndexOf((byte)' ') is >= 0 and var end ? error[..end] : error);

    /// <summary>Whether a command failed because of the state of the cluster, although it was valid.</summary>
    public static bool IsStoreFailure(ReadOnlySpan<byte> error) =>
        CodeOf(error) is "TIMEOUT" or "UNAVAILABLE" or "LOADING" or "BUSY" or "OOM" or "DISKFULL" or "DAMAGED";

    private static bool StartsWith(ReadOnlySpan<byte> error, string prefix) =>
        error.Length >= prefix.Length && Ascii.Equals(error[..prefix.Length], prefix);
}
