using System.Collections.Concurrent;

namespace Torc.Node.Clients.Access;

/// <summary>Keeps the <see cref="UserUsage"/> of each user who has rate limits. Thread-safe.</summary>
public sealed class LimitedUsers(TorcNode node)
{
    private readonly ConcurrentDictionary<string, UserUsage> _byName = new(StringComparer.Ordinal);
    private UserTable? _prunedFor;

    /// <summary>
    /// The users with rate limits, ordered by name. The names are percent-encoded, because they can contain any bytes.
    /// </summary>
    public IEnumerable<(string Name, RateLimits Limits, UserUsage Usage)> All => node.Access.Users.Table.All
        .Where(static user => !user.Limits.IsNone)
        .Select(user => (Escape(user.Name), user.Limits, UsageOf(user)));

    internal UserUsage UsageOf(User user)
    {
        UserTable users = node.Access.Users.Table;
        if (Interlocked.Exchange(ref _prunedFor, users) != users)
        {
            foreach (string name in _byName.Keys.Where(name => node.Access.Users.Table.Find(name) is null))
                _byName.TryRemove(name, out _);
        }
        return _byName.GetOrAdd(user.Name, static _ => new UserUsage());
    }

    private static string Escape(string name) => string.Concat(AclStrings.Bytes(name).Select(static value =>
        char.IsAsciiLetterOrDigit((char)value) || "-_.@"u8.Contains(value)
            ? new string((char)value, 1)
            : "%" + Convert.ToHexString([value])));
}
