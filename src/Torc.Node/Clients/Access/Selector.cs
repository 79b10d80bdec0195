using Torc.Core.Feeds;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Access;

/// <summary>
/// A set of commands, databases, keys and channels that are permitted together. A <see cref="User"/> has one or more
/// selectors, and may run a command if a single selector permits all of it. A selector changes only before its user is
/// shared.
/// </summary>
internal sealed class Selector
{
    public const string SyntaxError = "Syntax error";

    private readonly List<(byte[] Pattern, GlobPattern Glob, KeyRights Rights)> _keys = [];
    private readonly List<(byte[] Pattern, GlobPattern Glob)> _channels = [];
    private bool _hasAllKeys, _hasAllChannels;

    /// <summary>
    /// Creates a selector that allows no commands or keys, and either all channels or none (<c>acl-pubsub-default</c>).
    /// </summary>
    public Selector(CommandTable table, bool hasAllChannels) =>
        (Commands, _hasAllChannels) = (new CommandRights(table), hasAllChannels);

    public Selector(Selector other) =>
        (Commands, _keys, _channels, _hasAllKeys, _hasAllChannels, Databases) = (
            new CommandRights(other.Commands), [.. other._keys], [.. other._channels],
            other._hasAllKeys, other._hasAllChannels, other.Databases);

    public CommandRights Commands { get; }

    public DatabaseRights Databases { get; private set; } = DatabaseRights.Unrestricted;

    public bool HasDatabaseRule => Databases != DatabaseRights.Unrestricted;

    public bool AllowsAll => _hasAllKeys && _hasAllChannels && Commands.AllowsAll && Databases.AllowsAll;

    public bool ReadsAllKeys =>
        _hasAllKeys || _keys.Exists(static key => key.Pattern is [(byte)'*'] && key.Rights.HasFlag(KeyRights.Read));

    public IEnumerable<string> KeyRules => _hasAllKeys ? ["~*"]
        : _keys.Select(static key => key.Rights switch
        {
            KeyRights.Read => "%R~",
            KeyRights.Write => "%W~",
            _ => key.Pattern is [(byte)'*'] ? "%RW~" : "~"
        } + AclStrings.Of(key.Pattern));

    public IEnumerable<string> ChannelRules =>
        _hasAllChannels ? ["&*"] : _channels.Select(static channel => "&" + AclStrings.Of(channel.Pattern));

    /// <summary>
    /// The rules that recreate this selector when applied to a new one. They omit <c>alldbs</c>, which Redis and older
    /// nodes may not know.
    /// </summary>
    public IEnumerable<string> Rules =>
    [
        .. KeyRules, .. _hasAllChannels ? ChannelRules : ChannelRules.Prepend("resetchannels"),
        .. Enumerable.Repeat(Databases.Rule, HasDatabaseRule ? 1 : 0), .. Commands.Rules,
    ];

    /// <summary>Applies a rule. Returns an error message, or null on success.</summary>
    /// <param name="rule">A rule in the syntax of ACL SETUSER.</param>
    /// <param name="isStored">See <see cref="CommandRights.Apply"/>.</param>
    public string? Apply(string rule, bool isStored = false)
    {
        switch (rule.ToLowerInvariant())
        {
            case "allkeys" or "~*" or "resetkeys":
                _hasAllKeys = rule[0] is not ('r' or 'R');
                _keys.Clear();
                return null;
            case "allchannels" or "&*" or "resetchannels":
                _hasAllChannels = rule[0] is not ('r' or 'R');
                _channels.Clear();
                return null;
            case "alldbs" or "resetdbs":
                Databases = rule[0] is 'r' or 'R' ? DatabaseRights.None : DatabaseRights.Unrestricted;
                return null;
            case ['d', 'b', '=', ..]:
                Databases = DatabaseRights.ParseList(rule, out string? problem) ?? Databases;
                return problem;
            case "allcommands":
                return Commands.Apply("+@all", isStored);
            case "nocommands":
                return Commands.Apply("-@all", isStored);
            case ['~' or '%', ..]:
                return _hasAllKeys ? RedundantPatternError("keys", "patterns") : AddKeys(rule);
            case ['&', ..]:
                return _hasAllChannels ? RedundantPatternError("channels", "channels") : AddChannels(rule[1..]);
            case ['+' or '-', ..]:
                return Commands.Apply(rule, isStored);
            default:
                return SyntaxError;
        }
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
        if (!Databases.AllowsAll
            && spec.Databases?.Authorize(Databases, arguments, from, database) is { IsNone: false } denial)
            return denial;
        if (!Commands.Allows(spec, arguments, from))
            return new Denial(DenialReason.Command);
        if (!_hasAllKeys && spec.KeyNeeds is { } needs)
        {
            int key = 0;
            foreach (int position in spec.Keys.Of(arguments, from))
            {
                if (!AllowsKey(arguments[position], needs.Of(key++, arguments, from))
                    || (feeds?.OwnerOfStream(arguments[position]) is { } feed
                        && !AllowsPrefix(feed.Prefix, KeyRights.Read)))
                    return new Denial(DenialReason.Key, position);
            }
        }
        if (_hasAllChannels || spec.Channels is not { } channels)
            return default;
        // Either all arguments are channels, or only the first is.
        for (int position = from + 1; position < (channels.AreAll ? arguments.Count : from + 2); position++)
        {
            if (!AllowsTopic(channels.Kind, arguments[position]))
                return new Denial(DenialReason.Channel, position);
        }
        return default;
    }

    /// <summary>
    /// Whether the selector allows a channel or pattern. A <c>PSUBSCRIBE</c> pattern must equal one of the selector's
    /// patterns exactly; being covered by a broader pattern is not enough.
    /// </summary>
    public bool AllowsTopic(TopicKind kind, ReadOnlySpan<byte> name)
    {
        foreach ((byte[] pattern, GlobPattern glob) in _channels)
        {
            if (kind == TopicKind.Pattern ? name.SequenceEqual(pattern) : glob.Matches(name))
                return true;
        }
        return _hasAllChannels;
    }

    /// <summary>
    /// Whether the selector allows every key with the prefix. That requires a pattern that ends with a wildcard star
    /// and matches the prefix itself, because the star then also absorbs any suffix.
    /// </summary>
    public bool AllowsPrefix(ReadOnlySpan<byte> prefix, KeyRights needed)
    {
        foreach ((byte[] pattern, GlobPattern glob, KeyRights rights) in _keys)
        {
            // A star that is escaped or inside brackets is a literal, and matches only one byte.
            if ((rights & needed) == needed && pattern is [.., (byte)'*'] and not [.., (byte)'\\', _]
                && !HasOpenBracket(pattern) && glob.Matches(prefix.IsEmpty ? "\0"u8 : prefix)
                && (!prefix.IsEmpty || !pattern.AsSpan().ContainsAnyExcept((byte)'*')))
                return true;
        }
        return _hasAllKeys;
    }

    private static bool HasOpenBracket(ReadOnlySpan<byte> pattern) =>
        pattern.LastIndexOf((byte)'[') is >= 0 and int last
            && (!pattern[last..].Contains((byte)']') || pattern.Contains((byte)'\\'));

    public bool AllowsKey(ReadOnlySpan<byte> key, KeyRights needed)
    {
        foreach ((_, GlobPattern glob, KeyRights rights) in _keys)
        {
            if ((rights & needed) == needed && glob.Matches(key))
                return true;
        }
        return _hasAllKeys;
    }

    private string? AddKeys(string rule)
    {
        int tilde = rule.IndexOf('~', StringComparison.Ordinal);
        KeyRights rights = rule[..(tilde < 0 ? rule.Length : tilde)].ToUpperInvariant() switch
        {
            "" or "%RW" or "%WR" => KeyRights.Both,
            "%R" => KeyRights.Read,
            "%W" => KeyRights.Write,
            _ => KeyRights.None,
        };
        string text = tilde < 0 ? "" : rule[(tilde + 1)..];
        if (rights == KeyRights.None || AclStrings.HasSpace(text))
            return SyntaxError;
        byte[] pattern = AclStrings.Bytes(text);
        int known = _keys.FindIndex(key => key.Pattern.AsSpan().SequenceEqual(pattern));
        if (known < 0)
            _keys.Add((pattern, new GlobPattern(pattern), rights));
        else
            _keys[known] = _keys[known] with { Rights = _keys[known].Rights | rights };
        return null;
    }

    private string? AddChannels(string text)
    {
        if (AclStrings.HasSpace(text))
            return SyntaxError;
        byte[] pattern = AclStrings.Bytes(text);
        if (!_channels.Exists(known => known.Pattern.AsSpan().SequenceEqual(pattern)))
            _channels.Add((pattern, new GlobPattern(pattern)));
        return null;
    }

    private static string RedundantPatternError(string kind, string listed) =>
        $"Adding a pattern after the * pattern (or the 'all{kind}' flag) is not valid and does not have any effect. "
        + $"Try 'reset{kind}' to start with an empty list of {listed}";
}
