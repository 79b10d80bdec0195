using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Access;

/// <summary>An immutable snapshot of the users that are in effect on a node.</summary>
/// <remarks>
/// The node's own settings apply until the cluster overrides them: its ACL file applies until the cluster map has
/// users, and its <c>requirepass</c> applies while the rules give <c>default</c> no password.
/// </remarks>
internal sealed class EffectiveUsers
{
    private readonly ReadOnlyMemory<byte> _stored;
    private readonly IReadOnlyList<byte[]> _passwords;

    /// <param name="stored">The encoded users from the cluster map, or null if the node has no map yet.</param>
    /// <param name="fileUsers">The users of the node's ACL file, or only <c>default</c> if it has no file.</param>
    /// <param name="passwords">The node's <c>requirepass</c> passwords.</param>
    /// <param name="commands">The node's command table.</param>
    public EffectiveUsers(
        ReadOnlyMemory<byte>? stored, UserTable fileUsers, IReadOnlyList<byte[]> passwords, CommandTable commands)
    {
        (_stored, _passwords, IsProvisional) = (stored ?? default, passwords, stored is null);
        WithoutRequirePass = AreFromCluster ? UserTable.Decode(_stored.Span, commands) : fileUsers;
        Table = passwords.Count > 0 && WithoutRequirePass.Default.NeedsNoPassword
            ? WithoutRequirePass.With(WithoutRequirePass.Default.With(
                passwords.Select(static password => "#" + User.HashOf(password)),
                allChannelsByDefault: false, out _)!)
            : WithoutRequirePass;
    }

    public UserTable Table { get; }

    /// <summary>The users as the ACL rules define them, before <c>requirepass</c> is applied.</summary>
    public UserTable WithoutRequirePass { get; }

    public bool AreFromCluster => !_stored.IsEmpty;

    /// <summary>Whether the node has no cluster map yet, so that the cluster's users may still replace these.</summary>
    public bool IsProvisional { get; }

    public bool IsBuiltFrom(ReadOnlyMemory<byte>? stored, IReadOnlyList<byte[]> passwords) =>
        IsProvisional == stored is null && _passwords == passwords && _stored.Span.SequenceEqual((stored ?? default).Span);

    /// <summary>
    /// Returns the current definition of a user who logged in earlier, or null if that login is no longer valid.
    /// </summary>
    /// <param name="user">The user's earlier definition.</param>
    /// <param name="wasProvisional">
    /// Whether the login happened before the node had a map, and so was not checked against the cluster's passwords.
    /// </param>
    public User? FindCurrent(User user, bool wasProvisional)
    {
        if (wasProvisional && AreFromCluster)
            return user.Name == User.DefaultName && Table.AllowsAnonymous ? Table.Default : null;
        // A user who was deleted and then recreated under the same name has a different CreatedEpoch.
        return Table.Find(user.Name) is { } current && current.CreatedEpoch == user.CreatedEpoch ? current : null;
    }
}
