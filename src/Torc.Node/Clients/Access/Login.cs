using Torc.Core.Feeds;
using Torc.Node.Clients.Monitoring;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Access;

/// <summary>
/// Identifies a user. CreatedEpoch, the version of the cluster map that created the user, distinguishes it from any
/// later user with the same name.
/// </summary>
public readonly record struct Identity(string Name, ulong CreatedEpoch);

/// <summary>
/// A connection's authenticated <see cref="User"/>. <see cref="CommandGate"/> calls it to authorize each command, and
/// it records denials and audit entries. It uses the users as of the last <see cref="Refresh"/>.
/// </summary>
public sealed class Login
{
    /// <summary>The maximum number of arguments in an audit record.</summary>
    private const int AuditedArgumentsMax = 1_024;

    /// <summary>
    /// The login state. It is immutable and replaced atomically, because the pub/sub broker reads it from other
    /// threads.
    /// </summary>
    /// <param name="IsLoggedIn">Whether the client has logged in, or connected while no login was required.</param>
    private sealed record State(EffectiveUsers Users, User User, bool IsLoggedIn);

    private readonly Session _session;
    private readonly AccessControl _access;
    private State _state = null!;
    private bool _servesAdmittedCommand;

    internal Login(Session session)
    {
        (_session, _access) = (session, session.Node.Access);
        Reset();
    }

    /// <summary>
    /// Whether the connection may run commands. A login survives password changes, and every connection counts as
    /// authenticated while <c>default</c> needs no password.
    /// </summary>
    public bool IsAuthenticated { get; private set; }

    /// <summary>The user's name for display. Safe to read from any thread.</summary>
    public string UserText => Truncate(AclStrings.Bytes(UserName));

    public Identity Identity => new(User.Name, User.CreatedEpoch);

    /// <summary>The user's name with one character per byte (see <see cref="AclStrings"/>).</summary>
    internal string UserName => User.Name;

    internal User User => Volatile.Read(ref _state).User;

    /// <summary>
    /// Whether authorization can be skipped: the connection is internal, or its user has all permissions and auditing
    /// is off.
    /// </summary>
    internal bool IsUnrestricted { get; private set; }

    /// <summary>Null unless the connection is logged in as a user with rate limits.</summary>
    internal Throttle? Throttle { get; private set; }

    /// <summary>
    /// Whether the connection is waiting for the reply to an ACL change, which it must receive even if the change
    /// deletes its own user. Safe to read from any thread.
    /// </summary>
    internal bool IsChangingUsers { get; set; }

    /// <summary>
    /// Whether this connection disabled its own user. Unlike the user's other connections, it may still change users
    /// and other cluster configuration, so that a setup script can continue after <c>ACL SETUSER default off</c>.
    /// </summary>
    internal bool HasDisabledItself { get; set; }

    /// <summary>
    /// Picks up ACL changes. If the connection's user was deleted, the connection loses all permissions and is closed.
    /// </summary>
    internal void Refresh()
    {
        EffectiveUsers users = _access.Users;
        if (users == _state.Users)
            return;
        User? user = FindUserIn(users);
        _session.CloseAfterOutput |= user is null;
        SetUser(
            users, user ?? new User(UserName, ulong.MaxValue, _session.Node.Commands, hasAllChannels: false),
            _state.IsLoggedIn);
    }

    /// <summary>
    /// Finds the connection's user in the given snapshot. Returns null if the connection must be closed. Safe to call
    /// from any thread.
    /// </summary>
    internal User? FindUserIn(EffectiveUsers users)
    {
        State state = Volatile.Read(ref _state);
        return state.IsLoggedIn ? users.FindCurrent(state.User, state.Users.IsProvisional) : users.Table.Default;
    }

    /// <summary>
    /// Returns a function that looks up the current login in another snapshot of the users, and yields null if the
    /// login is not valid there. A later AUTH on this connection does not affect the function.
    /// </summary>
    internal Func<EffectiveUsers, User?> CaptureUserLookup()
    {
        State state = _state;
        if (state.IsLoggedIn)
            return users => users.FindCurrent(state.User, state.Users.IsProvisional);
        return static users => users.Table.AllowsAnonymous ? users.Table.Default : null;
    }

    /// <summary>Restores the login state of a new connection.</summary>
    internal void Reset()
    {
        EffectiveUsers users = _access.Users;
        SetUser(users, users.Table.Default, users.Table.AllowsAnonymous);
    }

    /// <summary>
    /// Logs in as the user that a client certificate names. Returns false if the user does not exist or is disabled.
    /// </summary>
    public bool TryLogInAs(string name)
    {
        EffectiveUsers users = _access.Users;
        if (users.Table.Find(AclStrings.OfText(name)) is not { IsOn: true } user)
            return false;
        SetUser(users, user, isLoggedIn: true);
        return true;
    }

    /// <summary>
    /// Logs in an internal connection that acts on behalf of a client. Returns false if the client's user has been
    /// deleted.
    /// </summary>
    public bool TryActFor(Identity identity)
    {
        EffectiveUsers users = _access.Users;
        if (users.Table.Find(identity.Name) is not { } user || user.CreatedEpoch != identity.CreatedEpoch)
            return false;
        SetUser(users, user, isLoggedIn: true);
        return true;
    }

    /// <summary>
    /// Like <see cref="TryActFor"/>, for a connection that carries out one command that was already admitted. Its work
    /// counts toward the user's rate limits, but is never refused or paused.
    /// </summary>
    public bool TryServeCommandOf(Identity identity)
    {
        _servesAdmittedCommand = true;
        Throttle = null;
        return TryActFor(identity);
    }

    /// <summary>Whether a user with this name exists, even if it is disabled.</summary>
    public bool UserExists(string name) => _access.Users.Table.Find(AclStrings.OfText(name)) is not null;

    /// <summary>
    /// Whether the user may run a command that has no keys, such as <c>info</c> or <c>slowlog|get</c>. Safe to call
    /// from any thread. Without a database, it assumes that the user selects an allowed one.
    /// </summary>
    public bool MayRunCommand(string command, int? database = null)
    {
        using var arguments = new CommandBuffer();
        foreach (string word in command.Split('|'))
            arguments.Add(AclStrings.Bytes(word));
        CommandSpec spec = _session.Node.Commands.FindCalled(arguments, 0)!;
        return FindUserIn(_access.Users)?.Authorize(spec, arguments, database).IsNone ?? false;
    }

    /// <summary>Logs in for AUTH and HELLO. After a wrong password, the connection keeps its previous user.</summary>
    internal bool TryLogIn(Request request, ReadOnlySpan<byte> name, ReadOnlySpan<byte> password)
    {
        EffectiveUsers users = _access.Users;
        User? user = users.Table.Find(AclStrings.Of(name));
        if (_access.Accepts(user, password))
        {
            SetUser(users, user!, isLoggedIn: true);
            return true;
        }
        var denial = new Denial(DenialReason.Auth);
        _access.Denials.Add(denial, Origin, request.Arguments[0], AclStrings.Of(name), ClientLine.Of(_session), _session.Now);
        _access.Audit?.Invoke(CreateAuditRecord(request, Origin, AuditRecord.Denied) with
        {
            User = user is null ? AuditRecord.UnknownUser : Truncate(name),
            Reason = denial.ReasonName
        });
        return false;
    }

    /// <summary>
    /// Authorizes a known command whose arity has been checked. If it is denied, writes the error and returns false.
    /// </summary>
    internal bool TryAdmit(Request request, bool isFromScript, ByteWriter reply)
    {
        CommandOrigin origin = isFromScript ? CommandOrigin.Lua : Origin;
        if (!IsAuthenticated && !request.Spec.Has(CommandFlags.NoAuth))
        {
            reply.Error("NOAUTH Authentication required."u8);
            _access.Audit?.Invoke(
                CreateAuditRecord(request, origin, AuditRecord.Denied) with { Reason = "noauth", Arguments = [] });
            return false;
        }
        // A queued command will run in the database that the transaction has selected by then.
        byte? queuedIn = isFromScript ? null : _session.MultiQueue?.SelectedDatabase;
        if (Authorize(request, queuedIn ?? request.Keyspace, origin) is { IsNone: false } denial)
        {
            reply.Error(denial.Error(User, request.Spec, origin));
            return false;
        }
        if (request.Spec.IsAudited)
            _access.Audit?.Invoke(CreateAuditRecord(request, origin, AuditRecord.Allowed));
        return true;
    }

    /// <summary>
    /// Authorizes an admitted command again, at EXEC or after it has blocked on a key. Returns the error, or null.
    /// </summary>
    internal string? Reauthorize(Request request, bool isAtExec)
    {
        CommandOrigin origin = isAtExec ? CommandOrigin.Multi : CommandOrigin.TopLevel;
        Denial denial = IsUnrestricted ? default : Authorize(request, request.Keyspace, origin);
        return denial.IsNone ? FeedStreamGuard.RefusalOf(_session, request) : isAtExec ? denial.ErrorAtExec
            : denial.Error(User, request.Spec, CommandOrigin.TopLevel);
    }

    /// <summary>Whether the user may still run an admitted command. This records no denial.</summary>
    internal bool MayRun(Request request) => MayRun(request.Spec, request.Arguments, request.Keyspace);

    internal bool MayRun(CommandSpec spec, CommandBuffer arguments, int database) =>
        IsUnrestricted || User.Authorize(spec, arguments, database, 0, Feeds).IsNone;

    /// <summary>
    /// Authorizes an admitted command to use a database that it does not name, such as that of a change feed. If it is
    /// denied, writes the error and returns false.
    /// </summary>
    internal bool TryAuthorizeDatabase(Request request, int database, ByteWriter reply)
    {
        if (IsUnrestricted || User.MayUseDatabaseWith(request, database))
            return true;
        var denial = new Denial(DenialReason.Database);
        NoteDenied(request, Origin, denial, AclStrings.Bytes($"{database}"));
        reply.Error(denial.Error(User, request.Spec, Origin));
        return false;
    }

    /// <summary>
    /// Authorizes an admitted command to access all keys with a prefix. If it is denied, writes the error and returns
    /// false.
    /// </summary>
    internal bool TryAuthorizePrefix(Request request, ReadOnlySpan<byte> prefix, KeyRights needed, ByteWriter reply)
    {
        if (IsUnrestricted || MayUsePrefix(request, prefix, needed))
            return true;
        NoteDenied(request, Origin, new Denial(DenialReason.Key), [.. prefix, (byte)'*']);
        reply.Error(Denial.PrefixError(request.Spec, needed));
        return false;
    }

    /// <summary>
    /// Audits a command that returned an error. If the command can contain secrets, only the error code is recorded,
    /// because the message may repeat an argument.
    /// </summary>
    internal void OnFailed(Request request, ReadOnlySpan<byte> reply)
    {
        if (_access.Audit is not { } audit || request.Spec is not { IsAudited: true } spec
            || reply.StartsWith("-NOPERM"u8) || !IsAuthenticated)
            return;
        string error = Truncate(ReplyReader.ErrorText(reply));
        string reason = spec.IsSecret is null ? error : error.Split(' ')[0];
        audit(CreateAuditRecord(request, Origin, AuditRecord.Failed) with { Reason = reason });
    }

    private FeedTable Feeds => _session.View.Map?.Feeds ?? FeedTable.None;

    /// <summary>
    /// Checks access to a prefix. If the prefix includes a change feed's streams, the user must also be allowed to read
    /// the keys whose changes those streams reveal.
    /// </summary>
    private bool MayUsePrefix(Request request, ReadOnlySpan<byte> prefix, KeyRights needed)
    {
        foreach (FeedDefinition feed in Feeds.All)
        {
            if ((FeedKeys.StreamKey(feed, 0).AsSpan().StartsWith(prefix) || Feeds.OwnerOfStream(prefix) == feed)
                && !User.MayUsePrefixWith(request.Spec, request.Arguments, request.Keyspace, feed.Prefix, KeyRights.Read))
                return false;
        }
        return User.MayUsePrefixWith(request.Spec, request.Arguments, request.Keyspace, prefix, needed);
    }

    private CommandOrigin Origin => _session.MultiQueue is null ? CommandOrigin.TopLevel : CommandOrigin.Multi;

    private Denial Authorize(Request request, int database, CommandOrigin origin)
    {
        Denial denial = User.Authorize(request.Spec, request.Arguments, database, 0, Feeds);
        if (!denial.IsNone)
            NoteDenied(request, origin, denial, denial.DeniedName(request.Spec, request.Arguments));
        return denial;
    }

    private void NoteDenied(Request request, CommandOrigin origin, Denial denial, ReadOnlySpan<byte> subject)
    {
        _access.Denials.Add(denial, origin, subject, UserName, ClientLine.Of(_session), _session.Now);
        _access.Audit?.Invoke(CreateAuditRecord(request, origin, AuditRecord.Denied) with
        {
            Reason = denial.ReasonName,
            Subject = denial.Reason == DenialReason.Command ? null : Truncate(subject)
        });
    }

    private void SetUser(EffectiveUsers users, User user, bool isLoggedIn)
    {
        Volatile.Write(ref _state, new State(users, user, isLoggedIn));
        HasDisabledItself &= !user.IsOn;
        IsAuthenticated = isLoggedIn || users.Table.AllowsAnonymous;
        bool isBackground = _session.Background is not null;
        IsUnrestricted = isBackground || (IsAuthenticated && user.IsUnrestricted && _access.Audit is null);
        if (isBackground || !IsAuthenticated || user.Limits.IsNone)
            Throttle = null;
        else if (Throttle?.IsFor(user) != true)
            Throttle = new Throttle(user, _access.RateLimitedUsers.UsageOf(user), _servesAdmittedCommand);
    }

    internal AuditRecord CreateAuditRecord(Request request, CommandOrigin origin, string outcome) =>
        new(_session.Now.WallMs, UserText, _session.Address, _session.Id, DenialLog.NameOf(origin), request.Spec.Name, outcome)
        {
            Arguments = request.Spec.IsAudited
                ? [.. ShownArguments.Of(request.Spec, request.Arguments, AuditedArgumentsMax, DenialLog.SubjectBytesMax)
                    .Select(static argument => ArgumentText.Text(argument))]
                : [],
        };

    internal static string Truncate(ReadOnlySpan<byte> text) => text[..Math.Min(text.Length, DenialLog.SubjectBytesMax)].Text();

    /// <summary>Whether a report may show a key's name, or the beginning of it, to this user.</summary>
    internal bool MaySeeKey(int database, byte[] name, bool isTruncated) =>
        User.MaySeeKey(database, name, isTruncated);
}
