namespace Torc.Node.Clients.Access;

/// <summary>The right of a user to read keys, for code that shows key names outside a command.</summary>
public sealed class KeyReadAccess
{
    private readonly User? _user;

    internal KeyReadAccess(User? user) => _user = user;

    public static KeyReadAccess Nobody { get; } = new(null);

    /// <summary>Whether the user may read a key, or every key that begins with a prefix.</summary>
    public bool MayRead(int database, byte[] name, bool isPrefix) => _user?.MaySeeKey(database, name, isPrefix) == true;
}
