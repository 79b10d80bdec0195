using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Access;

/// <summary>
/// The permissions that a key pattern grants, or that a command needs on a key. A command that needs neither, such as
/// <c>STRLEN</c>, is satisfied by any matching pattern.
/// </summary>
[Flags]
internal enum KeyRights
{
    None = 0,
    Read = 1,
    Write = 2,
    Both = Read | Write,
}

/// <summary>
/// The permissions that a command needs on each of its keys, derived from the same description as <c>COMMAND
/// GETKEYSANDFLAGS</c>.
/// </summary>
internal sealed class KeyNeeds
{
    private readonly KeyRights[] _rightsByKey; // the last entry also applies to all further keys
    private readonly Func<CommandBuffer, int, string>? _flagsFromArguments;

    private KeyNeeds(CommandSpec spec)
    {
        _rightsByKey = [.. Enumerable.Range(0, Math.Max(spec.KeySpecFlags.Count, 1))
            .Select(index => Of(string.Join(' ', KeySpecFlags.OfKey(spec, index))))];
        _flagsFromArguments = spec.KeyFlagsForArguments;
    }

    /// <summary>
    /// Returns null for a command without keys. That includes sharded pub/sub commands, whose key specs describe
    /// channels.
    /// </summary>
    public static KeyNeeds? Of(CommandSpec spec) =>
        spec.Keys.IsNone || spec.KeySpecFlags is ["not_key"] ? null : new KeyNeeds(spec);

    /// <param name="key">The zero-based index of the key among the command's keys.</param>
    /// <param name="arguments">The buffer that contains the command.</param>
    /// <param name="from">The index of the command's name in the buffer.</param>
    public KeyRights Of(int key, CommandBuffer arguments, int from) =>
        _flagsFromArguments is null
            ? _rightsByKey[Math.Min(key, _rightsByKey.Length - 1)]
            : Of(_flagsFromArguments(arguments, from));

    private static KeyRights Of(string flags) =>
        (Has(flags, "access") ? KeyRights.Read : KeyRights.None)
            | (Has(flags, "insert") || Has(flags, "update") || Has(flags, "delete") ? KeyRights.Write : KeyRights.None);

    private static bool Has(string flags, string flag) => flags.Contains(flag, StringComparison.Ordinal);
}
