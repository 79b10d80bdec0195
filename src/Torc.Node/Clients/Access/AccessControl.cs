// A node's ACL state: which users exist, and what each may do. EffectiveUsers holds the users in effect, and each
// connection's Login checks its commands against them.
//
// Users are stored in the cluster map, the configuration that every node has. The voters (the nodes that run consensus
// on the map) decide each change, and a node saves the change before it applies it, so a starting node knows its users
// before it knows any key. If users were stored as rows, they would be unknown until a quorum answered, and would reach
// only the replicas of those rows.

using System.Security.Cryptography;
using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Access;

/// <summary>The result of authorizing an HTTP request.</summary>
public enum HttpVerdict
{
    Allowed,

    /// <summary>The credentials are missing or wrong.</summary>
    Unauthenticated,

    /// <summary>The user lacks the required permission.</summary>
    Forbidden,
}

/// <summary>The address and credentials of an HTTP client.</summary>
/// <param name="Address">The client's address.</param>
/// <param name="User">The user name, or null if the request has no credentials.</param>
/// <param name="Password">The password, or null if a client certificate has authenticated the user.</param>
public sealed record HttpCaller(string Address, string? User, byte[]? Password);

/// <summary>A node's users, and the authorization of HTTP requests. Thread-safe.</summary>
public sealed class AccessControl(TorcNode node)
{
    private sealed record CachedUsers(ClusterMap? Map, IReadOnlyList<byte[]> Passwords, EffectiveUsers Users);

    private UserTable _fileUsers = new([User.Default(node.Commands)]);
    private CachedUsers? _cached;
    private bool _isRescued; // set by EnterRescueMode

    /// <summary>Whether clients may run commands without logging in.</summary>
    public bool IsOpen => Users.Table.AllowsAnonymous;

    /// <summary>
    /// Whether new users and selectors start with access to all channels (<c>acl-pubsub-default</c>).
    /// </summary>
    public bool AllChannelsByDefault { get; set; }

    /// <summary>
    /// Receives audit records, or is null if auditing is off. It is set before the first session, and called from any
    /// thread.
    /// </summary>
    public Action<AuditRecord>? Audit { get; set; }

    /// <summary>
    /// Generates the given number of random bytes for <c>ACL GENPASS</c>. The simulator replaces it with a
    /// deterministic source.
    /// </summary>
    public Func<int, byte[]> RandomBytes { get; set; } = RandomNumberGenerator.GetBytes;

    public DenialLog Denials { get; } = new();

    public LimitedUsers RateLimitedUsers { get; } = new(node);

    /// <summary>Whether the cluster map defines users that differ from this node's ACL file.</summary>
    public bool IsFileOverridden => File is not null && !_isRescued
        && !RuleText.Write(Users.WithoutRequirePass).AsSpan().SequenceEqual(RuleText.Write(_fileUsers));

    /// <summary>
    /// Whether <c>requirepass</c> is ignored, because the ACL rules of <c>default</c> do not say <c>nopass</c>.
    /// </summary>
    public bool IsPasswordOverridden => !Users.WithoutRequirePass.Default.NeedsNoPassword;

    /// <summary>Whether the node's ACL file is in effect and admits clients without a password.</summary>
    public bool FileAllowsAnonymous => File is not null && !Users.AreFromCluster && IsOpen;

    private UserTable OnlyDefault => new([User.Default(node.Commands)]);

    internal IUserFile? File { get; private set; }

    /// <summary>The users in effect. The same instance is returned until the users change.</summary>
    internal EffectiveUsers Users
    {
        get
        {
            CachedUsers? cached = Volatile.Read(ref _cached);
            // A node that was removed from the cluster keeps its saved users after a restart.
            ClusterMap? map = node.View.Map ?? node.Identity.Map;
            IReadOnlyList<byte[]> passwords = node.Host.Passwords;
            if (cached is not null && cached.Map == map && cached.Passwords == passwords)
                return cached.Users;
            EffectiveUsers users = Resolve(map, passwords, cached?.Users);
            Volatile.Write(ref _cached, new CachedUsers(map, passwords, users));
            return users;
        }
    }

    /// <summary>
    /// Loads the node's ACL file, before the first session. Returns an error message, or null on success.
    /// </summary>
    public string? UseFile(IUserFile file)
    {
        File = file;
        if (ReadFile(out string problem) is not { } content)
            return problem;
        _fileUsers = content.Users;
        Volatile.Write(ref _cached, null);
        return content is { DefinesNoUser: true, IsBlank: false } && FileAllowsAnonymous
            ? RuleText.NoUsersError(file.Name)
            : null;
    }

    /// <summary>
    /// Enables rescue mode for a locked-out operator, before the first session. The node then has only the
    /// <c>default</c> user, with all permissions and the node's <c>requirepass</c>. ACL commands still modify the
    /// cluster's users, without storing that password in them.
    /// </summary>
    public void EnterRescueMode()
    {
        _isRescued = true;
        Volatile.Write(ref _cached, null);
    }

    /// <summary>Authorizes an HTTP request like the command that returns the same information.</summary>
    /// <param name="caller">The client and its credentials.</param>
    /// <param name="command">The ACL name of the equivalent command, such as <c>cluster|slots</c>.</param>
    /// <param name="honorsRequirePass">If false, <c>requirepass</c> alone does not make a login necessary.</param>
    /// <param name="now">The current time, for the ACL log and the audit log.</param>
    public HttpVerdict Authorize(HttpCaller caller, string command, bool honorsRequirePass, Instant now)
    {
        EffectiveUsers users = Users;
        CommandSpec spec = node.Commands.FindPublic(AclStrings.Bytes(command))!;
        using var arguments = new CommandBuffer();
        UserTable tableForAnonymous = honorsRequirePass ? users.Table : users.WithoutRequirePass;
        if (tableForAnonymous.AllowsAnonymous && tableForAnonymous.Default.Authorize(spec, arguments, null).IsNone)
            return HttpVerdict.Allowed;
        if (Authenticate(users, caller, spec, now) is not { } user)
            return HttpVerdict.Unauthenticated;
        Denial denial = user.Authorize(spec, arguments, database: null);
        if (denial.IsNone)
            return HttpVerdict.Allowed;
        LogDenial(denial, caller, user, spec, now);
        return HttpVerdict.Forbidden;
    }

    /// <summary>Returns the key permissions of the caller of an HTTP route that is authorized like INFO.</summary>
    public KeyReadAccess KeyAccessFor(HttpCaller caller, Instant now)
    {
        EffectiveUsers users = Users;
        return new KeyReadAccess(caller.User is null && users.Table.AllowsAnonymous
            ? users.Table.Default
            : Authenticate(users, caller, node.Commands.FindPublic("info"u8)!, now));
    }

    /// <summary>Whether anybody can log in as this user, with any password.</summary>
    public bool NeedsNoPassword(string user) =>
        Users.Table.Find(AclStrings.OfText(user)) is { IsOn: true, NeedsNoPassword: true };

    /// <summary>
    /// Checks a password. It is hashed even if the user does not exist, so that timing does not reveal valid user
    /// names.
    /// </summary>
    internal bool Accepts(User? user, ReadOnlySpan<byte> password) =>
        (user ?? Users.Table.Default).Accepts(password) && user is not null;

    /// <summary>The value of <see cref="Users"/> while this node uses the given map.</summary>
    internal EffectiveUsers EffectiveUnder(ClusterMap map) => Resolve(map, node.Host.Passwords, Users);

    /// <summary>
    /// Returns the users that a map defines for this node. Unlike <see cref="EffectiveUnder"/>, this returns the
    /// cluster's users even in rescue mode.
    /// </summary>
    internal EffectiveUsers UsersDefinedBy(ClusterMap map) =>
        new(map.Users, _fileUsers, _isRescued ? [] : node.Host.Passwords, node.Commands);

    /// <summary>Returns the users that the ACL file defines, or null and the problem.</summary>
    internal UserFileContent? ReadFile(out string problem) => File!.Read(out problem) is { } bytes
        ? RuleText.Read(bytes, File.Name, node.Commands, AllChannelsByDefault, out problem)
        : null;

    private EffectiveUsers Resolve(ClusterMap? map, IReadOnlyList<byte[]> passwords, EffectiveUsers? cached)
    {
        ReadOnlyMemory<byte>? stored = _isRescued ? ReadOnlyMemory<byte>.Empty : map?.Users;
        return cached is not null && cached.IsBuiltFrom(stored, passwords)
            ? cached
            : new EffectiveUsers(stored, _isRescued ? OnlyDefault : _fileUsers, passwords, node.Commands);
    }

    /// <summary>
    /// Returns the caller's user, or null if the credentials are missing or wrong. Wrong credentials are logged.
    /// </summary>
    private User? Authenticate(EffectiveUsers users, HttpCaller caller, CommandSpec spec, Instant now)
    {
        if (caller.User is null)
            return null;
        User? user = users.Table.Find(AclStrings.OfText(caller.User));
        if (caller.Password is null ? user is { IsOn: true } : Accepts(user, caller.Password))
            return user;
        LogDenial(new Denial(DenialReason.Auth), caller, user, spec, now);
        return null;
    }

    private void LogDenial(Denial denial, HttpCaller caller, User? user, CommandSpec spec, Instant now)
    {
        ReadOnlySpan<byte> command = denial.Reason == DenialReason.Auth ? "AUTH"u8 : spec.NameBytes;
        Denials.Add(denial, CommandOrigin.Http, command, AclStrings.OfText(caller.User!), $"addr={caller.Address}", now);
        string name = user is null ? AuditRecord.UnknownUser : caller.User!;
        string origin = DenialLog.NameOf(CommandOrigin.Http);
        Audit?.Invoke(new AuditRecord(now.WallMs, name, caller.Address, 0, origin, spec.Name, AuditRecord.Denied)
        {
            Reason = denial.ReasonName,
        });
    }
}
