using System.Security.Cryptography;
using Torc.Core.Feeds;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Access;

/// <summary>What is wrong with a rule.</summary>
internal sealed record RuleProblem(string Rule, string Why);

/// <summary>
/// An ACL user with passwords and <see cref="Selector"/>s, following Redis's rules. It is immutable once shared, and
/// <see cref="With"/> returns a modified copy.
/// </summary>
internal sealed class User
{
    public const string DefaultName = "default";

    /// <summary>Among stored rules: those that follow are of a further selector.</summary>
    private const string NextSelector = "(";

    private readonly CommandTable _table;
    private readonly List<string> _hashes = []; // SHA-256 of each password, in hex
    private readonly List<Selector> _selectors;
    private ulong _rulesDigest;
    private string? _payloadFlag; // shown and kept; RESTORE checks every payload anyway

    /// <summary>Off, without a password and without rights.</summary>
    public User(string name, ulong birth, CommandTable table, bool hasAllChannels) => (Name, Birth, _table, _selectors) = (name, birth, table, [new Selector(table, hasAllChannels)]);

    private User(User other)
    {
        (Name, Birth, _table, IsOn, NeedsNoPassword, _payloadFlag) = (other.Name, other.Birth, other._table, other.IsOn, other.NeedsNoPassword, other._payloadFlag);
        Limits = other.Limits;
        _hashes = [.. other._hashes];
        _selectors = [new Selector(other._selectors[0]), .. other._selectors.Skip(1)]; // only the first is ever changed
    }

    /// <summary>See <see cref="Names"/>.</summary>
    public string Name { get; }

    /// <summary>The epoch of the map that made it. A user who was deleted and made again is another one.</summary>
    public ulong Birth { get; private init; }

    public bool IsOn { get; private set; }

    public bool NeedsNoPassword { get; private set; }

    public RateLimits Limits { get; private set; }

    public IReadOnlyList<string> Hashes => _hashes;

    /// <summary>The first is the user's own; the others were given in parentheses.</summary>
    public IReadOnlyList<Selector> Selectors => _selectors;

    public bool IsUnrestricted => _selectors[0].AllowsAll;

    /// <summary>Is equal on two nodes if the user has the same rights on both.</summary>
    public ulong RulesDigest => _rulesDigest != 0 ? _rulesDigest : _rulesDigest = StableHash.Hash64(
        Names.Bytes(string.Join('\n', _selectors.SelectMany(static selector => selector.Rules.Prepend(NextSelector)))));

    public IEnumerable<string> Flags => new[] { IsOn ? "on" : "off", NeedsNoPassword ? "nopass" : null, _payloadFlag }.OfType<string>();

    /// <summary>As ACL LIST shows it, and a file has it.</summary>
    public string Line => string.Join(' ', ["user", Name, .. OwnRules, .. _selectors.Skip(1).Select(static selector => $"({string.Join(' ', selector.Rules)})")]);

    /// <summary>As the cluster's map has it. Unlike in a line, no pattern can be taken for the end of its selector.</summary>
    public IEnumerable<string> StoredRules => OwnRules.Concat(_selectors.Skip(1).SelectMany(static selector => selector.Rules.Prepend(NextSelector)));

    private IEnumerable<string> OwnRules =>
        [.. Flags, .. _hashes.Select(static hash => "#" + hash), .. _selectors[0].Rules, .. Limits.Rules];

    /// <summary>What <c>default</c> is until somebody says otherwise.</summary>
    public static User Default(CommandTable table) => new User(DefaultName, 0, table, hasAllChannels: true).With(["on", "nopass", "~*", "+@all"], newHasAllChannels: true, out _)!;

    /// <summary>Null for rules that no version stores.</summary>
    public static User? Stored(string name, ulong birth, IEnumerable<string> rules, CommandTable table)
    {
        var user = new User(name, birth, table, hasAllChannels: false);
        foreach (string rule in rules)
        {
            if (rule == NextSelector)
                user._selectors.Add(new Selector(table, hasAllChannels: false));
            else if (!user.TryApplyToLogin(rule, out string? problem) ? user._selectors[^1].Apply(rule, isStored: true) is not null : problem is not null)
                return null;
        }
        return user;
    }

    /// <summary>Whether a rule says anything about passwords.</summary>
    public static bool IsAboutPasswords(string rule) => rule.ToLowerInvariant() is ['>' or '<' or '#' or '!', ..] or "nopass" or "resetpass" or "reset";

    public static string HashOf(ReadOnlySpan<byte> password) => Convert.ToHexStringLower(SHA256.HashData(password));

    /// <summary>The user after all of the rules, or null and the first one that is wrong.</summary>
    /// <param name="rules">A selector is one of them, with its parentheses: see <see cref="RuleText.Join"/>.</param>
    /// <param name="newHasAllChannels">Of a new selector, and after <c>reset</c>.</param>
    /// <param name="problem">Null when all are right.</param>
    public User? With(IEnumerable<string> rules, bool newHasAllChannels, out RuleProblem? problem)
    {
        var user = new User(this);
        problem = rules.Select(rule => user.Apply(rule, newHasAllChannels) is { } why ? new RuleProblem(rule, why) : null).FirstOrDefault(static found => found is not null);
        return problem is null ? user : null;
    }

    public User BornAt(ulong birth) => new(this) { Birth = birth };

    /// <summary>Digests are compared, all of them and each to its end, so that the time tells nothing of a password.</summary>
    public bool Accepts(ReadOnlySpan<byte> password)
    {
        byte[] given = Names.Bytes(HashOf(password));
        bool matches = NeedsNoPassword;
        foreach (string hash in _hashes)
            matches |= CryptographicOperations.FixedTimeEquals(given, Names.Bytes(hash));
        return matches && IsOn;
    }

    /// <param name="spec">Of the command.</param>
    /// <param name="arguments">Hold the command, with as many arguments as its spec asks for.</param>
    /// <param name="from">Where it begins in them.</param>
    /// <param name="feeds">A stream of one of these feeds also needs the right to read the feed's prefix.</param>
    public Denial Authorize(CommandSpec spec, CommandBuffer arguments, int from = 0, FeedTable? feeds = null)
    {
        Denial furthest = default;
        foreach (Selector selector in _selectors)
        {
            Denial denial = selector.Authorize(spec, arguments, from, feeds);
            if (denial.IsNone)
                return denial;
            furthest = denial.IsFurtherThan(furthest) ? denial : furthest;
        }
        return furthest;
    }

    /// <summary>Whether a command may read keys whose names it makes as it goes: <c>SORT … BY</c>.</summary>
    public bool MayReadAllKeysWith(CommandSpec spec, CommandBuffer arguments) => _selectors.Exists(selector => selector.ReadsAllKeys && selector.Authorize(spec, arguments, 0).IsNone);

    /// <summary>Whether a command may read a key that it has found by itself.</summary>
    public bool MayReadWith(CommandSpec spec, CommandBuffer arguments, byte[] key) => _selectors.Exists(selector => selector.AllowsKey(key, KeyRights.Read) && selector.Authorize(spec, arguments, 0).IsNone);

    /// <summary>Whether a command may use all keys that begin so.</summary>
    public bool MayUsePrefixWith(CommandSpec spec, CommandBuffer arguments, ReadOnlySpan<byte> prefix, KeyRights needed)
    {
        foreach (Selector selector in _selectors)
        {
            if (selector.AllowsPrefix(prefix, needed) && selector.Authorize(spec, arguments, 0).IsNone)
                return true;
        }
        return false;
    }

    public bool MaySubscribe(TopicKind kind, ReadOnlySpan<byte> name)
    {
        foreach (Selector selector in _selectors)
        {
            if (selector.AllowsTopic(kind, name))
                return true;
        }
        return false;
    }

    private string? Apply(string rule, bool newHasAllChannels)
    {
        if (TryApplyToLogin(rule, out string? problem))
            return problem;
        switch (rule.ToLowerInvariant())
        {
            case "":
                return null;
            case ['(', .., ')']:
                return AddSelector(rule[1..^1], newHasAllChannels);
            case "clearselectors":
                _selectors.RemoveRange(1, _selectors.Count - 1);
                return null;
            case "reset":
                (IsOn, NeedsNoPassword, _payloadFlag) = (false, false, "sanitize-payload");
                _hashes.Clear();
                Limits = default;
                _selectors.Clear();
                _selectors.Add(new Selector(_table, newHasAllChannels));
                return null;
            default:
                return _selectors[0].Apply(rule);
        }
    }

    /// <summary>False: the rule is about something else.</summary>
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
                problem = ChangePassword(rule[0] is '>' or '<' ? HashOf(Names.Bytes(rule[1..])) : rule[1..], adds: rule[0] is '>' or '#');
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
        if (!words.TryAddLine(Names.Bytes(rules)))
            return Selector.SyntaxError;
        var selector = new Selector(_table, hasAllChannels);
        for (int place = 0; place < words.Count; place++)
        {
            if (selector.Apply(Names.Of(words[place])) is { } problem)
                return problem;
        }
        _selectors.Add(selector);
        return null;
    }
}
