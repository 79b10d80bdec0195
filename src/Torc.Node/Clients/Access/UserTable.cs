using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Access;

/// <summary>An immutable set of users by name, which always includes <c>default</c>.</summary>
/// <remarks>
/// The cluster map stores it in this format. Integers are little-endian, and each text is a 32-bit length followed by
/// its bytes.
/// <code>
/// each user, in name order:  name (text) | creation epoch (8 bytes) | rule count (4 bytes) | rules (texts)
/// </code>
/// </remarks>
internal sealed class UserTable
{
    private readonly SortedDictionary<string, User> _byName = new(StringComparer.Ordinal);

    /// <param name="users">The users. If two have the same name, the later one wins.</param>
    public UserTable(IEnumerable<User> users)
    {
        foreach (User user in users)
            _byName[user.Name] = user;
        Default = _byName[User.DefaultName];
        HasDatabaseRules = All.Any(static user => user.HasDatabaseRules);
    }

    public IReadOnlyCollection<User> All => _byName.Values;

    /// <summary>The user that a connection has until it logs in.</summary>
    public User Default { get; }

    /// <summary>Whether any user is restricted to some databases.</summary>
    public bool HasDatabaseRules { get; }

    /// <summary>Whether clients may run commands without logging in.</summary>
    public bool AllowsAnonymous => Default is { IsOn: true, NeedsNoPassword: true };

    public User? Find(string name) => _byName.GetValueOrDefault(name);

    public UserTable With(User user) => new(All.Append(user));

    public byte[] Encode()
    {
        using var bytes = new ByteWriter();
        foreach (User user in All)
        {
            string[] rules = [.. user.StoredRules];
            bytes.WriteBlob(AclStrings.Bytes(user.Name));
            bytes.WriteUInt64(user.CreatedEpoch);
            bytes.WriteUInt32((uint)rules.Length);
            foreach (string rule in rules)
                bytes.WriteBlob(AclStrings.Bytes(rule));
        }
        return bytes.Written.ToArray();
    }

    /// <summary>
    /// Decodes the table, and fails closed: a malformed user is omitted, and a malformed <c>default</c> is disabled.
    /// </summary>
    public static UserTable Decode(ReadOnlySpan<byte> bytes, CommandTable commands)
    {
        List<User> users = [new User(User.DefaultName, 0, commands, hasAllChannels: false)];
        for (var reader = new ByteReader(bytes); reader is { Remaining: > 0, Failed: false };)
        {
            string name = AclStrings.Of(reader.ReadBlob());
            ulong createdEpoch = reader.ReadUInt64();
            var rules = new List<string>();
            for (uint left = reader.ReadUInt32(); left > 0 && !reader.Failed; left--)
                rules.Add(AclStrings.Of(reader.ReadBlob()));
            if (!reader.Failed && User.FromStoredRules(name, createdEpoch, rules, commands) is { } user)
                users.Add(user);
        }
        return new UserTable(users);
    }
}
