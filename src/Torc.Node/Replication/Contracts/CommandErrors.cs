using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Contracts;

/// <summary>
/// Error texts that several commands share. Most are Redis's own texts and must not be reworded, because clients and
/// their test suites compare them.
/// </summary>
internal static class CommandErrors
{
    public const string KeyBusy = "BUSY too many commands are waiting for this key; try again later";

    public const string MemoryFull = "OOM command not allowed when used memory > 'maxmemory'.";

    /// <summary>Begins like <see cref="StringTooLong"/>, for a value that exceeds only Torc's limit.</summary>
    public const string StringOverLimit = "ERR string exceeds maximum allowed size";

    public static ReadOnlySpan<byte> WrongType => "WRONGTYPE Operation against a key holding the wrong kind of value"u8;

    public static ReadOnlySpan<byte> Syntax => "ERR syntax error"u8;

    public static ReadOnlySpan<byte> NotInteger => "ERR value is not an integer or out of range"u8;

    public static ReadOnlySpan<byte> NotPositive => "ERR value is out of range, must be positive"u8;

    public static ReadOnlySpan<byte> NotFloat => "ERR value is not a valid float"u8;

    public static ReadOnlySpan<byte> NoSuchKey => "ERR no such key"u8;

    public static ReadOnlySpan<byte> KeyspaceOutOfRange => "ERR DB index is out of range"u8;

    public static ReadOnlySpan<byte> StringTooLong => "ERR string exceeds maximum allowed size (proto-max-bulk-len)"u8;

    public static string NoInputKey(CommandSpec spec) => $"ERR at least 1 input key is needed for '{spec.Name}' command";

    public static string InvalidExpiry(CommandSpec spec) => $"ERR invalid expire time in '{spec.Name}' command";

    /// <summary>The error for an unknown subcommand, or for options that a subcommand does not accept.</summary>
    public static string WrongSubcommand(CommandBuffer arguments) =>
        $"ERR unknown subcommand or wrong number of arguments for '{arguments[1].Text()}'. "
        + $"Try {arguments[0].Text().ToUpperInvariant()} HELP.";

    public static string WrongArgumentCount(CommandSpec spec) => $"ERR wrong number of arguments for '{spec.Name}' command";
}
