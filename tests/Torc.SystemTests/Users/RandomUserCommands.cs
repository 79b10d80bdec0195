using System.Security.Cryptography;
using System.Text;

namespace Torc.SystemTests.Users;

/// <summary>
/// Generates random ACL SETUSER commands with valid and invalid rules, AUTH attempts, and ACL DRYRUN checks.
/// </summary>
/// <param name="seed">The random seed.</param>
/// <param name="users">The user names to use. No other test may modify these users.</param>
/// <param name="commands">Command names as written in ACL rules, with their arities.</param>
internal sealed class RandomUserCommands(int seed, string[] users, (string Name, int Arity)[] commands)
{
    private const string UnclosedSelector = "(+get";

    private static readonly string[] Categories =
        "keyspace read write set sortedset list hash string bitmap hyperloglog geo stream pubsub admin fast slow blocking dangerous connection transaction scripting all".Split(' ');

    private static readonly string[] InvalidRules =
    [
        "+nothing", "-@none", "%X~a", "%~a", "%RR~a", "~a b", "&a b", "#abc", UnclosedSelector, "(on)", "word", "+get|",
        "+config|get|a", "+config|none", "-get|a", "+", "(~a (~b))"
    ];

    /// <summary>
    /// Argument templates for commands whose key positions or access depend on their arguments. K stands for a key.
    /// </summary>
    private static readonly Dictionary<string, string> Templates = new()
    {
        ["eval evalsha eval_ro evalsha_ro fcall fcall_ro"] = "s 2 K K a",
        ["zunionstore zinterstore zdiffstore"] = "K 2 K K",
        ["zunion zinter zdiff zintercard sintercard"] = "2 K K",
        ["lmpop zmpop"] = "2 K K LEFT",
        ["blmpop bzmpop"] = "0 2 K K LEFT",
        ["xread"] = "COUNT 1 STREAMS K K 0 0",
        ["xreadgroup"] = "GROUP g c STREAMS K K > >",
        ["sort"] = "K LIMIT 0 1 STORE K",
        ["sort_ro"] = "K",
        ["georadius"] = "K 0 0 1 km STORE K",
        ["georadiusbymember"] = "K m 1 km STOREDIST K",
        ["pfmerge"] = "K K", // With only one key, redis-server 7.0 finds no keys at all.
        ["set"] = "K v GET",
        ["bitfield"] = "K GET u8 0 SET u8 0 1",
    };

    private readonly Random _random = new(seed);

    public string[] Next() => _random.Next(100) switch
    {
        < 8 => ["ACL", "SETUSER", Pick(users), .. Rules()],
        < 20 => ["AUTH", Pick(users), Password()],
        < 35 => ["ACL", "DRYRUN", Pick(users),
            Pick("publish", "spublish", "subscribe", "psubscribe", "ssubscribe", "select"),
            Name(), .. Maybe(Name())],
        _ => ["ACL", "DRYRUN", Pick(users), .. Call()],
    };

    private string[] Call()
    {
        (string name, int arity) = Pick(commands);
        string[] words = name.Split('|');
        if (Templates.FirstOrDefault(template => template.Key.Split(' ').Contains(name)).Value?.Split(' ') is not { } template)
            return [.. words,
                .. Enumerable.Range(0, Math.Max(Math.Abs(arity) - words.Length, 0) + (arity < 0 ? 2 * _random.Next(2) : 0))
                .Select(_ => Name())];
        int length = _random.Next(2) > 0
            ? template.Length
            : name switch { "set" => 2, "bitfield" => 4, "sort" => 4, _ => template.Length };
        return [name, .. template.Take(length).Select(word => word == "K" ? Name() : word)];
    }

    /// <summary>
    /// Opens no selector after an unclosed one. Redis 7.0 silently drops the first selector then, whereas Torc and
    /// Redis 8 report a syntax error.
    /// </summary>
    private List<string> Rules()
    {
        List<string> rules = [];
        for (int left = _random.Next(8); left > 0; left--)
        {
            string[] rule = Rule();
            bool opensSelector = rule[0].StartsWith('(') && !rule[0].EndsWith(')');
            if (!opensSelector || !rules.Contains(UnclosedSelector))
                rules.AddRange(rule);
        }
        return rules;
    }

    private string[] Rule() => _random.Next(100) switch
    {
        < 3 => [Pick(InvalidRules)],
        < 13 => [Pick("on", "ON", "on", "off", "nopass", "resetpass", "", "sanitize-payload")],
        < 23 => [Pick(">", ">", ">", "<") + Password()],
        < 26 => [Pick("#", "#", "!") + Convert.ToHexStringLower(SHA256.HashData(Encoding.ASCII.GetBytes(Password())))],
        < 30 => [Pick("reset", "clearselectors", "clearselectors")],
        < 34 => [$"({Permission()} {Permission()} {Permission()})"],
        < 38 => ["(" + Permission(), Permission(), Permission() + ")"],
        _ => [Permission()],
    };

    private string Permission() => _random.Next(100) switch
    {
        < 20 => Pick("~", "~", "%R~", "%W~", "%rw~") + Pattern(),
        < 30 => Pick("allkeys", "resetkeys", "resetkeys", "resetkeys", "allchannels", "resetchannels", "resetchannels"),
        < 42 => "&" + Pattern(),
        < 56 => Pick("allcommands", "+@all", "+@ALL", "+@all", "nocommands"),
        < 82 => Pick("+@", "+@", "-@") + Pick(Categories),
        < 86 => Pick("+select|", "+publish|") + Name(),
        _ => Pick("+", "-") + Pick(commands).Name,
    };

    private string Pattern() => Pick("a*", "b*", "a1", "?1", "[ab]2", "[^a]*", "*2", "a\\*");

    private string Name() => Pick("a1", "a2", "a1", "b1", "b2", "a*", "c3");

    private string Password() => Pick("one", "two", "three");

    private T Pick<T>(params ReadOnlySpan<T> from) => from[_random.Next(from.Length)];

    private string[] Maybe(string word) => _random.Next(3) > 0 ? [word] : [];
}
