using System.Globalization;

namespace Torc.Simulator.Transactions;

/// <summary>How the commands of a <see cref="TransactionPlan"/> are sent.</summary>
internal enum TransactionForm
{
    Command,
    Multi,
    Script,
}

/// <summary>The kinds of key groups. Each kind exists once with a hash tag and once without.</summary>
internal enum GroupKind
{
    Accounts,
    Texts,
    Sets,
    Lists,
}

/// <summary>One transaction or command on a group of keys. <see cref="TransactionDraws"/> chooses them.</summary>
/// <param name="Group">The group's name: "u", its number, a dot and a generation. Even numbers have a hash tag.</param>
/// <param name="Commands">
/// The commands in the notation of <see cref="TransactionModel"/>, where each key is one letter.
/// </param>
/// <param name="Form">How the commands are sent.</param>
internal sealed record TransactionPlan(string Group, string Commands, TransactionForm Form)
{
    /// <summary>Runs the commands in its arguments, each of which is preceded by its number of words.</summary>
    private const string Script = """
        local replies, at = {}, 1
        while at <= #ARGV do
            local last = at + tonumber(ARGV[at])
            replies[#replies + 1] = redis.call(unpack(ARGV, at + 1, last))
            at = last + 1
        end
        return replies
        """;

    /// <summary>Keys that are watched and read first, because their values decide the commands.</summary>
    public string[] Watched { get; init; } = [];

    /// <summary>The amount that moves from the first watched key to the second.</summary>
    public int Amount { get; init; }

    /// <summary>Whether this is a SET outside a transaction, which does not read the key.</summary>
    public bool IsBlindWrite =>
        Form == TransactionForm.Command && Commands.StartsWith("SET ", StringComparison.Ordinal);

    /// <summary>Reads all keys of a group at once.</summary>
    public static TransactionPlan Reading(string group) =>
        new(group, string.Join(';', NamesOf(group).Select(name => ReadOf(group, name))), TransactionForm.Multi);

    public static string ReadOf(string group, string name) => KindOf(group) switch
    {
        GroupKind.Sets => $"SMEMBERS {name}",
        GroupKind.Lists => $"LRANGE {name} 0 -1",
        _ => $"GET {name}",
    };

    public static GroupKind KindOf(string group) => (GroupKind)(NumberOf(group) / 2);

    public static string[] NamesOf(string group) => KindOf(group) switch
    {
        GroupKind.Accounts => ["a", "b", "c"],
        GroupKind.Texts => ["x", "y", "z"],
        GroupKind.Sets => ["s", "t"],
        _ => ["p", "q"],
    };

    /// <summary>A key's name in the store.</summary>
    public static string Key(string group, string name) =>
        NumberOf(group) % 2 == 0 ? $"{{{group}}}{name}" : group + name;

    public static IEnumerable<string> KeysOf(string group) => NamesOf(group).Select(name => Key(group, name));

    /// <summary>Completes the plan with the values of the watched keys.</summary>
    public TransactionPlan With(string[] found)
    {
        long from = NumberIn(found[0]) - Amount, to = NumberIn(found[1]) + Amount;
        string writes = string.Create(CultureInfo.InvariantCulture, $"SET {Watched[0]} {from};SET {Watched[1]} {to}");
        return this with { Commands = $"EXPECT {Watched[0]} {found[0]};EXPECT {Watched[1]} {found[1]};{writes}" };
    }

    /// <summary>The requests to send. The last one's reply is the result.</summary>
    public IReadOnlyList<string[]> ToRequests()
    {
        string[][] commands =
        [
            .. Commands.Split(';')
                .Select(command => Array.ConvertAll(command.Split(' '), Expand))
                .Where(static words => words[0] != "EXPECT"),
        ];
        if (Form != TransactionForm.Script)
            return Form == TransactionForm.Multi ? [["MULTI"], .. commands, ["EXEC"]] : commands;
        string[] arguments = [.. commands.SelectMany(static words => words.Prepend(CountOf(words)))];
        string[] keys = [.. arguments.Intersect(KeysOf(Group))];
        return [["EVAL", Script, CountOf(keys), .. keys, .. arguments]];
    }

    private string Expand(string word) => word is [>= 'a' and <= 'z'] ? Key(Group, word) : word;

    private static string CountOf(string[] words) => words.Length.ToString(CultureInfo.InvariantCulture);

    private static int NumberOf(string group) => group[1] - '0';

    private static long NumberIn(string found) =>
        found == TransactionModel.Nil ? 0 : long.Parse(found, CultureInfo.InvariantCulture);
}
