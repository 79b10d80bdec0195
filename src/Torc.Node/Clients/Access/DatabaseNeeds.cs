using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Access;

/// <summary>The databases that a command uses, all of which one <see cref="Selector"/> must allow.</summary>
internal sealed record DatabaseNeeds
{
    /// <summary>For a command that does not use the selected database, although its categories suggest it.</summary>
    public static DatabaseNeeds None { get; } = new();

    public static DatabaseNeeds Selected { get; } = new() { UsesSelected = true };

    /// <summary>For a command that changes or reveals the data of every database.</summary>
    public static DatabaseNeeds All { get; } = new() { UsesAll = static (_, _) => true };

    /// <summary>Whether the command uses the database that its connection, transaction or script selected.</summary>
    public bool UsesSelected { get; init; }

    /// <summary>A database that the command uses whichever is selected.</summary>
    public byte? Fixed { get; init; }

    /// <summary>Whether a call uses every database. It receives the index at which the command begins.</summary>
    public Func<CommandBuffer, int, bool>? UsesAll { get; init; }

    /// <summary>
    /// Whether an argument is a database number. It receives the index at which the command begins, and the argument's
    /// distance from that index.
    /// </summary>
    public Func<CommandBuffer, int, int, bool>? IsNumberAt { get; init; }

    /// <summary>For a command whose arguments in a range, counted from its name, are database numbers.</summary>
    public static DatabaseNeeds InArguments(int first, int last) =>
        new() { IsNumberAt = (_, _, at) => at >= first && at <= last };

    /// <summary>The needs of a command that declares none. They follow from its keys and categories.</summary>
    public static DatabaseNeeds? DefaultOf(CommandSpec spec) =>
        spec.KeyNeeds is not null || spec.Categories.Any(static name => name is "keyspace" or "read" or "write")
            ? Selected
            : null;

    /// <summary>Checks a call. An invalid database number is left for the command to refuse.</summary>
    /// <param name="rights">The allowed databases.</param>
    /// <param name="arguments">The buffer that contains the command.</param>
    /// <param name="from">The index of the command's name in the buffer.</param>
    /// <param name="selected">The selected database, or null if it does not matter.</param>
    public Denial Authorize(DatabaseRights rights, CommandBuffer arguments, int from, int? selected)
    {
        for (int at = from + 1; IsNumberAt is not null && at < arguments.Count; at++)
        {
            if (IsNumberAt(arguments, from, at - from) && ArgumentText.TryKeyspace(arguments[at], out byte named, out _)
                && !rights.Allows(named))
                return new Denial(DenialReason.Database, at);
        }
        bool isDenied = (UsesSelected && selected is { } current && !rights.Allows(current))
            || (Fixed is { } database && !rights.Allows(database))
            || (UsesAll?.Invoke(arguments, from) == true && !rights.AllowsAll);
        return isDenied ? new Denial(DenialReason.Database) : default;
    }
}
