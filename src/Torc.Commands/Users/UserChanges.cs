using Torc.Commands.Cluster;
using Torc.Core.Maps;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Users;

/// <summary>
/// ACL SETUSER, DELUSER and LOAD. Each is applied to the latest cluster map when the next map is proposed, so
/// concurrent changes through different nodes are not lost.
/// </summary>
internal abstract class UserChange() : MapPlan("the users")
{
    private volatile string? _error; // also written by the control plane's thread
    private volatile bool _disablesCaller;
    private string _caller = "";

    protected AccessControl Access { get; private set; } = null!;

    protected CommandTable Commands { get; private set; } = null!;

    public sealed override void Start(PlanContext context)
    {
        (Access, Commands) = (context.Session.Node.Access, context.Session.Node.Commands);
        _caller = context.Session.Login.UserName;
        _error = Prepare(context.Arguments);
        if (_error is not null || EncodeNextUsers(context.Session.View.Map!) is null)
        {
            OnRefused(context, "");
            context.Finish();
            return;
        }
        context.Session.Login.IsChangingUsers = true;
        Submit(context, new OperatorRequest.ChangeUsers(EncodeNextUsers));
    }

    /// <summary>Parses and saves the arguments. Returns an error message, or null on success.</summary>
    protected abstract string? Prepare(CommandBuffer arguments);

    /// <summary>
    /// Returns the user table after the change, or null on error. It may be called from any thread, once for each
    /// cluster map that the change is attempted on.
    /// </summary>
    /// <param name="users">The users before the change.</param>
    /// <param name="createdEpoch">The map epoch to record as the creation epoch of new users.</param>
    /// <param name="error">The error message, without the ERR prefix.</param>
    protected abstract UserTable? Apply(EffectiveUsers users, ulong createdEpoch, out string? error);

    protected sealed override void OnRefused(PlanContext context, string reason)
    {
        if (_error is { } error)
            context.Reply.Error(AclStrings.Bytes("ERR " + error));
        else
            base.OnRefused(context, reason);
    }

    protected sealed override void Finish(PlanContext context)
    {
        Login login = context.Session.Login;
        login.Refresh();
        login.HasDisabledItself |= _disablesCaller && !IsDenied && !login.User.IsOn;
        login.IsChangingUsers = false;
        context.Finish();
    }

    private static string LevelError(string start, int level, ClusterMap map) =>
        $"{start} {level}, but the cluster is at level {map.Level}; upgrade all nodes or raise cluster-level-max";

    private byte[]? EncodeNextUsers(ClusterMap map)
    {
        EffectiveUsers before = Access.UsersDefinedBy(map);
        UserTable? after = Apply(before, map.Epoch + 1, out string? error);
        _disablesCaller = before.WithoutRequirePass.Find(_caller) is { IsOn: true } && after?.Find(_caller) is { IsOn: false };
        // An older node would drop a user whose rules it cannot read.
        if (map.Level < ClusterLevel.RateLimits && after?.All.Any(static user => !user.Limits.IsNone) == true)
            error = LevelError("rate limits require cluster level", ClusterLevel.RateLimits, map);
        if (map.Level < ClusterLevel.DatabaseRules && after is { HasDatabaseRules: true })
            error = LevelError("the rules db= and resetdbs require cluster level", ClusterLevel.DatabaseRules, map);
        byte[]? users = after?.Encode();
        _error = users is { Length: > ClusterMap.UsersBytesMax }
            ? $"the rules of all users are limited to {ClusterMap.UsersBytesMax} bytes in total. "
                + "Delete some users, or give them fewer patterns"
            : error;
        return _error is null ? users : null;
    }
}

internal sealed class SetUser : UserChange
{
    /// <summary>
    /// Limits the total size of the arguments, because comparing a huge number of rules with each other would block
    /// other clients.
    /// </summary>
    private const int ArgumentBytesMax = 64 << 10;

    private string _name = "";
    private List<string> _rules = [];

    protected override string? Prepare(CommandBuffer arguments)
    {
        if (arguments.BytesWithOverhead > ArgumentBytesMax)
            return $"ACL SETUSER accepts at most {ArgumentBytesMax} bytes of rules per call. Send the remaining rules "
                + "in another call";
        _name = AclStrings.Of(arguments[2]);
        if (AclStrings.HasSpace(_name))
            return "Usernames can't contain spaces or null characters";
        if (RuleText.JoinSelectors(Enumerable.Range(3, arguments.Count - 3).Select(index => AclStrings.Of(arguments[index])), out string unclosed) is not { } rules)
            return $"Unmatched parenthesis in acl selector starting at '{unclosed}'.";
        _rules = rules;
        return null;
    }

    /// <summary>
    /// Password rules are applied to the user's effective passwords, so they copy this node's <c>requirepass</c> into
    /// the cluster-wide user. Other rules leave <c>requirepass</c> as a node setting.
    /// </summary>
    protected override UserTable? Apply(EffectiveUsers users, ulong createdEpoch, out string? error)
    {
        User before = (_rules.Exists(User.IsAboutPasswords) ? users.Table : users.WithoutRequirePass).Find(_name)
            ?? new User(_name, createdEpoch, Commands, Access.AllChannelsByDefault);
        User? after = before.With(_rules, Access.AllChannelsByDefault, out RuleProblem? problem);
        error = problem is null ? null : $"Error in ACL SETUSER modifier '{problem.Rule}': {problem.Why}";
        return after is null ? null : users.WithoutRequirePass.With(after);
    }
}

internal sealed class DeleteUsers : UserChange
{
    private HashSet<string> _names = [];
    private volatile int _deleted;

    protected override string? Prepare(CommandBuffer arguments)
    {
        _names = [.. Enumerable.Range(2, arguments.Count - 2).Select(index => AclStrings.Of(arguments[index]))];
        return _names.Contains(User.DefaultName) ? "The 'default' user cannot be removed" : null;
    }

    protected override UserTable? Apply(EffectiveUsers users, ulong createdEpoch, out string? error)
    {
        error = null;
        var left = new UserTable(users.WithoutRequirePass.All.Where(user => !_names.Contains(user.Name)));
        _deleted = users.WithoutRequirePass.All.Count - left.All.Count;
        return left;
    }

    protected override void OnDone(PlanContext context) => context.Reply.Integer(_deleted);
}

/// <summary>
/// ACL LOAD: replaces all users of the cluster with those in the receiving node's ACL file. Users that still exist stay
/// connected, with their new permissions.
/// </summary>
internal sealed class LoadUsers : UserChange
{
    private UserFileContent? _fileContent;

    protected override string? Prepare(CommandBuffer arguments)
    {
        if (Access.File is null)
            return AclCommands.NoFile;
        _fileContent = Access.ReadFile(out string problem);
        return _fileContent is null ? $"{problem} WARNING: ACL errors detected, no change to the previously active ACL rules was performed" : null;
    }

    protected override UserTable? Apply(EffectiveUsers users, ulong createdEpoch, out string? error)
    {
        if (_fileContent!.DefinesNoUser && !users.WithoutRequirePass.AllowsAnonymous)
        {
            error = RuleText.NoUsersError(Access.File!.Name);
            return null;
        }
        error = null;
        return new UserTable(
            _fileContent.Users.All.Select(user => user.WithCreatedEpoch(users.WithoutRequirePass.Find(user.Name)?.CreatedEpoch ?? createdEpoch)));
    }
}
