using System.Security.Cryptography;
using Torc.Core.Feeds;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Access;

/// <summary>An invalid ACL rule and its error message.</summary>
internal sealed record RuleProblem(string Rule, string Why);

/// <summary>
/// An ACL user with passwords and <see cref="Selector"/>s, following Redis's rules. It is immutable once shared, and
/// <see cref="With"/> returns a modified copy.
/// </summary>
internal sealed class User
{
    public const string DefaultName = "default";

    /// <summary>The marker that starts another selector in the list of stored rules.</summary>
    private const string NextSelector = "(";

    private readonly CommandTable _table;
    private readonly List<string> _hashes = []; // SHA-256 of each password, in hex
    private readonly List<Selector> _selectors;
    private ulong _rulesDigest;
    private string? _payloadFlag; // the sanitize-payload ACL flag; it has no effect, as RESTORE always validates

    /// <summary>Creates a disabled user without passwords or permissions.</summary>
    public User(string name, ulong createdEpoch, CommandTable table, bool hasAllChannels) =>
        (Name, CreatedEpoch, _table, _selectors) = (name, createdEpoch, table, [new Selector(table, hasAllChannels)]);

    private User(User other)
    {
        (Name, CreatedEpoch, _table, IsOn, NeedsNoPassword, _payloadFlag) =
            (other.Name, other.CreatedEpoch, other._table, other.IsOn, other.NeedsNoPassword, other._payloadFlag);
        Limits = other.Limits;
        _hashes = [.. other._hashes];
        _selectors = [new Selector(other._selectors[0]), .. other._selectors.Skip(1)]; // only the first is ever changed
    }

    /// <summary>The user's name with one character per byte (see <see cref="AclStrings"/>).</summary>
    public string Name { get; }

    /// <summary>
    /// The version of the cluster map (the shared configuration) that created the user. It distinguishes a recreated
    /// user from a deleted user with the same name.
    /// </summary>
    public ulong CreatedEpoch { get; private init; }

    public bool IsOn { get; private set; }

    public bool NeedsNoPassword { get; private set; }

    public RateLimits Limits { get; private set; }

    public IReadOnlyList<string> Hashes => _hashes;

    /// <summary>The root selector, followed by the selectors that were given in parentheses.</summary>
    public IReadOnlyList<Selector> Selectors => _selectors;

    public bool IsUnrestricted => _selectors[0].AllowsAll;

    public bool HasDatabaseRules => _selectors.Exists(static selector => selector.HasDatabaseRule);

    public bool MayUseAllDatabases => _selectors.Exists(static selector => selector.Databases.AllowsAll);

    /// <summary>A hash of the user's permissions, with which two nodes check that they agree on them.</summary>
    public ulong RulesDigest => _rulesDigest != 0 ? _rulesDigest : _rulesDigest = StableHash.Hash64(
        AclStrings.Bytes(string.Join('\n', _selectors.SelectMany(static selector => selector.Rules.Prepend(NextSelector)))));

    public IEnumerable<string> Flags =>
        new[] { IsOn ? "on" : "off", NeedsNoPassword ? "nopass" : null, _payloadFlag }.OfType<string>();

    /// <summary>The user's line in ACL LIST and in an ACL file.</summary>
    public string AclLine => string.Join(' ',
        ["user", Name, .. OwnRules,
        .. _selectors.Skip(1).Select(static selector => $"({string.Join(' ', selector.Rules)})")]);

    /// <summary>
    /// The rules as stored in the cluster map. Unlike in <see cref="AclLine"/>, a pattern that ends with a parenthesis
    /// cannot be mistaken for the end of a selector.
    /// </summary>
    public IEnumerable<string> StoredRules =>
        OwnRules.Concat(_selectors.Skip(1).SelectMany(static selector => selector.Rules.Prepend(NextSelector)));

    private IEnumerable<string> OwnRules =>
        [.. Flags, .. _hashes.Select(static hash => "#" + hash), .. _selectors[0].Rules, .. Limits.Rules];

    /// <summary>Creates the initial <c>default</c> user, which has all permissions and needs no password.</summary>
    public static User Default(CommandTable table) =>
        new User(DefaultName, 0, table, hasAllChannels: true)
        .With(["on", "nopass", "~*", "+@all"], allChannelsByDefault: true, out _)!;

    /// <summary>Rebuilds a user from its <see cref="StoredRules"/>. Returns null if a rule is invalid.</summary>
    public static User? FromStoredRules(string name, ulong createdEpoch, IEnumerable<string> rules, CommandTable table)
    {
        var user = new User(name, createdEpoch, table, hasAllChannels: false);
        foreach (string rule in rules)
        {
            if (rule == NextSelector)
                user._selectors.Add(new Selector(table, hasAllChannels: false));
            else if (!user.TryApplyToLogin(rule, out string? problem)
                ? user._selectors[^1].Apply(rule, isStored: true) is not null
                : problem is not null)
                return null;
        }
        return user;
    }

    /// <summary>Whether a rule changes the user's passwords.</summary>
    public static bool IsAboutPasswords(string rule) =>
        rule.ToLowerInvariant() is ['>' or '<' or '#' or '!', ..] or "nopass" or "resetpass" or "reset";

    public static string HashOf(ReadOnlySpan<byte> password) => Convert.ToHexStringLower(SHA256.HashData(password));

    /// <summary>Returns a copy of the user with the rules applied, or null if a rule is invalid.</summary>
    /// <param name="rules">
    /// The rules. A parenthesized selector is a single rule (see <see cref="RuleText.JoinSelectors"/>).
    /// </param>
    /// <param name="allChannelsByDefault">
    /// Whether a new selector, or the user after <c>reset</c>, has access to all channels.
    /// </param>
    /// <param name="problem">The first invalid rule, or null if all are valid.</param>
    public User? With(IEnumerable<string> rules, bool allChannelsByDefault, out RuleProblem? problem)
    {
        var user = new User(this);
        problem = rules
            .Select(rule => user.Apply(rule, allChannelsByDefault) is { } why ? new RuleProblem(rule, why) : null)
            .FirstOrDefault(static found => found is not null);
        return problem is null ? user : null;
    }

    public User WithCreatedEpoch(ulong createdEpoch) => new(this) { CreatedEpoch = createdEpoch };

    /// <summary>
    /// Whether the password logs this user in. Every stored hash is compared in constant time, so that timing reveals
    /// nothing about a password.
    /// </summary>
    public bool Accepts(ReadOnlySpan<byte> password)
    {
        byte[] given = AclStrings.Bytes(HashOf(password));
        bool matches = NeedsNoPassword;
        foreach (string hash in _hashes)
            matches |= CryptographicOperations.FixedTimeEquals(given, AclStrings.Bytes(hash));
        return matches && IsOn;
    }

    /// <param name="spec">The command's description.</param>
    /// <param name="arguments">The buffer that contains the command, whose arity has been checked.</param>
    /// <param name="database">The selected database, or null if it does not matter.</param>
    /// <param name="from">The index of the command's name in the buffer.</param>
    /// <param name="feeds">
    /// The change feeds. Access to a feed's stream also requires read access to the feed's key prefix.
    /// </param>
    public Denial Authorize(
        CommandSpec spec, CommandBuffer arguments, int? database, int from = 0, FeedTable? feeds = null)
    {
        Denial furthest = default;
        foreach (Selector selector in _selectors)
        {
            Denial denial = selector.Authorize(spec, arguments, database, from, feeds);
            if (denial.IsNone)
                return denial;
            furthest = denial.PassedMoreChecksThan(furthest) ? denial : furthest;
        }
        return furthest;
    }

    /// <summary>
    /// Whether a command may read all keys, as it must if it computes key names at run time like <c>SORT … BY</c>.
    /// </summary>
    public bool MayReadAllKeysWith(Request call) =>
        _selectors.Exists(selector => selector.ReadsAllKeys && Allows(selector, call));

    /// <summary>Whether a command may read a key that is not among its arguments.</summary>
    public bool MayReadWith(Request call, byte[] key) =>
        _selectors.Exists(selector => selector.AllowsKey(key, KeyRights.Read) && Allows(selector, call));

    /// <summary>Whether a command may use a database that is neither selected nor among its arguments.</summary>
    public bool MayUseDatabaseWith(Request call, int database) =>
        _selectors.Exists(selector => selector.Databases.Allows(database) && Allows(selector, call));

    /// <summary>Whether a selector allows both a database and a command that has no arguments.</summary>
    public bool MayUseDatabaseWith(CommandSpec spec, int database) =>
        _selectors.Exists(selector => selector.Databases.Allows(database) && selector.Commands.Allows(spec));

    /// <summary>Whether a report may show the name of a key, or of any key with a prefix, to this user.</summary>
    public bool MaySeeKey(int database, byte[] name, bool isPrefix) => _selectors.Exists(selector =>
        selector.Databases.Allows(database)
        && (isPrefix ? selector.AllowsPrefix(name, KeyRights.Read) : selector.AllowsKey(name, KeyRights.Read)));

    /// <summary>Whether a command may access all keys with the given prefix.</summary>
    public bool MayUsePrefixWith(
        CommandSpec spec, CommandBuffer arguments, int database, ReadOnlySpan<byte> prefix, KeyRights needed)
    {
        foreach (Selector selector in _selectors)
        {
            if (selector.AllowsPrefix(prefix, needed) && selector.Authorize(spec, arguments, database).IsNone)
                return true;
        }
        return false;
    }

    /// <summary>Whether the user may use a channel or pattern, for the notifications of a database if given.</summary>
    public bool MaySubscribe(TopicKind kind, ReadOnlySpan<byte> name, int? database = null)
    {
        foreach (Selector selector in _selectors)
        {
            if (selector.AllowsTopic(kind, name) && (database is null || selector.Databases.Allows(database.Value)))
                return true;
        }
        return false;
    }

    private static bool Allows(Selector selector, Request call) =>
        selector.Authorize(call.Spec, call.Arguments, call.Keyspace).IsNone;

    private string? Apply(string rule, bool allChannelsByDefault)
    {
        if (TryApplyToLogin(rule, out string? problem))
            return problem;
        switch (rule.ToLowerInvariant())
        {
            case "":
                return null;
            case ['(', .., ')']:
                return AddSelector(rule[1..^1], allChannelsByDefault);
            case "clearselectors":
                _selectors.RemoveRange(1, _selectors.Count - 1);
                return null;
            case "reset":
                (IsOn, NeedsNoPassword, _payloadFlag) = (false, false, "sanitize-payload");
                _hashes.Clear();
                Limits = default;
                _selectors.Clear();
                _selectors.Add(new Selector(_table, allChannelsByDefault));
                return null;
            default:
                return _selectors[0].Apply(rule);
        }
    }

    /// <summary>
    /// Applies a rule about the user's flags, passwords or rate limits. Returns false for any other rule.
    /// </summary>
    private bool TryApplyToLogin(string rule, out string? problem)
    {
        problem = null;
        string word = rule.ToLowerInvariant();
        switch (word)
        {
            case "on" or "off":
                IsOn = word == "on";
                return true;
            case "sanitize-payload" or "skip-sanitize-payload":
                _payloadFlag = word;
                return true;
            case "nopass" or "resetpass":
                NeedsNoPassword = word == "nopass";
                _hashes.Clear();
                return true;
            case ['>' or '<' or '#' or '!', ..]:
                problem = ChangePassword(
                    rule[0] is '>' or '<' ? HashOf(AclStrings.Bytes(rule[1..])) : rule[1..],
                    adds: rule[0] is '>' or '#');
                return true;
            case var _ when RateLimits.IsRule(word):
                Limits = Limits.With(word, out problem);
                return true;
            default:
                return false;
        }
    }

    private string? ChangePassword(string hash, bool adds)
    {
        if (hash.Length != 2 * SHA256.HashSizeInBytes || !hash.All(char.IsAsciiHexDigitLower))
            return "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters";
        if (!adds)
            return _hashes.Remove(hash) ? null : "The password you are trying to remove from the user does not exist";
        if (!_hashes.Contains(hash))
            _hashes.Add(hash);
        NeedsNoPassword = false;
        return null;
    }

    private string? AddSelector(string rules, bool hasAllChannels)
    {
        using var words = new CommandBuffer();
        if (!words.TryAddLine(AclStrings.Bytes(rules)))
            return Selector.SyntaxError;
        var selector = new Selector(_table, hasAllChannels);
        for (int index = 0; index < words.Count; index++)
        {
            if (selector.Apply(AclStrings.Of(words[index])) is { } problem)
                return problem;
        }
        _selectors.Add(selector);
        return null;
    }
}
