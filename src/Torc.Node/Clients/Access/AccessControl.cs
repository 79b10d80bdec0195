// A node's ACL state: which users exist, and what each may do. EffectiveUsers holds the users in effect, and each
// connection's Login checks its commands against them.
//
// Users are stored in the cluster map. The voters decide each change, and a node saves the change before it applies it,
// so a starting node knows its users before it knows any key. If users were stored as rows, they would be unknown until
// a quorum answered, and would reach only the replicas of those rows.

using System.Security.Cryptography;
using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Access;

/// <summary>The result of authorizing an HTTP request.</summary>
public enum HttpVerdict
{
    Allowed,

    /// <summary>It has to name a user and a password, or other ones.</summary>
    Unknown,

    /// <summary>The user lacks the right.</summary>
    Forbidden,
}

/// <summary>Who asks over HTTP.</summary>
/// <param name="Address">Of the client.</param>
/// <param name="User">Null: it names none.</param>
/// <param name="Password">Null: a certificate has proved the user.</param>
public sealed record HttpCaller(string Address, string? User, byte[]? Password);

/// <summary>Thread-safe.</summary>
public sealed class AccessControl(TorcNode node)
{
    private sealed record Known(ClusterMap? Map, IReadOnlyList<byte[]> Passwords, EffectiveUsers Users);

    private UserTable _fileUsers = new([User.Default(node.Commands)]);
    private Known? _known;
    private bool _isRescued;

    /// <summary>Clients need not log in.</summary>
    public bool IsOpen => Users.Table.IsOpen;

    /// <summary><c>acl-pubsub-default</c>: new users and selectors begin with all channels.</summary>
    public bool NewHaveAllChannels { get; set; }

    /// <summary>Takes what was done and refused; null: nobody does. Set before the first session, and called from any thread.</summary>
    public Action<AuditRecord>? Audit { get; set; }

    /// <summary>Gives so many random bytes for <c>ACL GENPASS</c>. A simulation sets its own.</summary>
    public Func<int, byte[]> RandomBytes { get; set; } = RandomNumberGenerator.GetBytes;

    public DenialLog Denials { get; } = new();

    public LimitedUsers Limited { get; } = new(node);

    /// <summary>The cluster has users, and they are not those of this node's file.</summary>
    public bool IsFileOverridden => File is not null && !_isRescued && !RuleText.Write(Users.ByRules).AsSpan().SequenceEqual(RuleText.Write(_fileUsers));

    /// <summary>The rules give <c>default</c> passwords of its own, or none at all: <c>requirepass</c> does not count.</summary>
    public bool IsPasswordOverridden => !Users.ByRules.Default.NeedsNoPassword;

    /// <summary>The node's ACL file is in effect and lets clients in without a password.</summary>
    public bool IsOpenByFile => File is not null && !Users.AreFromCluster && IsOpen;

    private UserTable OnlyDefault => new([User.Default(node.Commands)]);

    internal IUserFile? File { get; private set; }

    /// <summary>The same object for as long as nothing about users changes.</summary>
    internal EffectiveUsers Users
    {
        get
        {
            Known? known = Volatile.Read(ref _known);
            ClusterMap? map = node.View.Map ?? node.Identity.Map; // a fenced node keeps its users after a restart
            IReadOnlyList<byte[]> passwords = node.Host.Passwords;
            if (known is not null && known.Map == map && known.Passwords == passwords)
                return known.Users;
            EffectiveUsers users = Resolve(map, passwords, known?.Users);
            Volatile.Write(ref _known, new Known(map, passwords, users));
            return users;
        }
    }

    /// <summary>Reads the node's file of users, before the first session. Returns what is wrong with it, or null.</summary>
    public string? UseFile(IUserFile file)
    {
        File = file;
        if (ReadFile(out string problem) is not { } content)
            return problem;
        _fileUsers = content.Users;
        Volatile.Write(ref _known, null);
        return content is { DefinesNoUser: true, IsBlank: false } && IsOpenByFile ? RuleText.NoUser(file.Name) : null;
    }

    /// <summary>Before the first session: the node knows only <c>default</c>, with all rights and its <c>requirepass</c>. Changes of users still change the cluster's, and leave that password out.</summary>
    public void Rescue()
    {
        _isRescued = true;
        Volatile.Write(ref _known, null);
    }

    /// <summary>Judges a request over HTTP as the command that tells the same.</summary>
    /// <param name="caller">Who asks.</param>
    /// <param name="command">Such as <c>cluster|slots</c>.</param>
    /// <param name="heedsPassword">False: <c>requirepass</c> alone asks nobody to log in.</param>
    /// <param name="now">For the logs.</param>
    public HttpVerdict Authorize(HttpCaller caller, string command, bool heedsPassword, Instant now)
    {
        EffectiveUsers users = Users;
        CommandSpec spec = node.Commands.FindPublic(Names.Bytes(command))!;
        using var arguments = new CommandBuffer();
        UserTable ofStrangers = heedsPassword ? users.Table : users.ByRules;
        if (ofStrangers.IsOpen && ofStrangers.Default.Authorize(spec, arguments).IsNone)
            return HttpVerdict.Allowed;
        if (Authenticate(users, caller, spec, now) is not { } user)
            return HttpVerdict.Unknown;
        Denial denial = user.Authorize(spec, arguments);
        if (denial.IsNone)
            return HttpVerdict.Allowed;
        LogDenial(denial, caller, user, spec, now);
        return HttpVerdict.Forbidden;
    }

    /// <summary>The keys that a caller of an HTTP route with the rights of INFO may read.</summary>
    public KeyReader ReaderFor(HttpCaller caller, Instant now)
    {
        EffectiveUsers users = Users;
        return new KeyReader(caller.User is null && users.Table.IsOpen
            ? users.Table.Default
            : Authenticate(users, caller, node.Commands.FindPublic("info"u8)!, now));
    }

    /// <summary>Whether anybody can log in as this user, with any password.</summary>
    public bool NeedsNoPassword(string user) => Users.Table.Find(Names.OfText(user)) is { IsOn: true, NeedsNoPassword: true };

    /// <summary>The password of a user who is not there is hashed too: the time does not tell which names exist.</summary>
    internal bool Accepts(User? user, ReadOnlySpan<byte> password) => (user ?? Users.Table.Default).Accepts(password) && user is not null;

    /// <summary>The value of <see cref="Users"/> while this node uses the given map.</summary>
    internal EffectiveUsers EffectiveUnder(ClusterMap map) => Resolve(map, node.Host.Passwords, Users);

    /// <summary>Who would count here under a map.</summary>
    internal EffectiveUsers By(ClusterMap map) => new(map.Users, _fileUsers, _isRescued ? [] : node.Host.Passwords, node.Commands);

    /// <summary>Returns the users that the ACL file defines, or null and the problem.</summary>
    internal UserFileContent? ReadFile(out string problem) => File!.Read(out problem) is { } bytes
        ? RuleText.Read(bytes, File.Name, node.Commands, NewHaveAllChannels, out problem)
        : null;

    private EffectiveUsers Resolve(ClusterMap? map, IReadOnlyList<byte[]> passwords, EffectiveUsers? cached)
    {
        ReadOnlyMemory<byte>? stored = _isRescued ? ReadOnlyMemory<byte>.Empty : map?.Users;
        return cached is not null && cached.FollowFrom(stored, passwords)
            ? cached
            : new EffectiveUsers(stored, _isRescued ? OnlyDefault : _fileUsers, passwords, node.Commands);
    }

    /// <summary>Returns null if the caller names no user, or fails to log in, which is logged.</summary>
    private User? Authenticate(EffectiveUsers users, HttpCaller caller, CommandSpec spec, Instant now)
    {
        if (caller.User is null)
            return null;
        User? user = users.Table.Find(Names.OfText(caller.User));
        if (caller.Password is null ? user is { IsOn: true } : Accepts(user, caller.Password))
            return user;
        LogDenial(new Denial(DenialReason.Auth), caller, user, spec, now);
        return null;
    }

    private void LogDenial(Denial denial, HttpCaller caller, User? user, CommandSpec spec, Instant now)
    {
        ReadOnlySpan<byte> command = denial.Reason == DenialReason.Auth ? "AUTH"u8 : spec.NameBytes;
        Denials.Add(denial, CommandOrigin.Http, command, Names.OfText(caller.User!), $"addr={caller.Address}", now);
        string name = user is null ? AuditRecord.UnknownUser : caller.User!;
        string origin = DenialLog.WordOf(CommandOrigin.Http);
        Audit?.Invoke(new AuditRecord(now.WallMs, name, caller.Address, 0, origin, spec.Name, AuditRecord.Denied)
        {
            Reason = denial.Word,
        });
    }
}
