using Torc.Base;

namespace Torc.Simulator.Ledgers;

/// <summary>The commands of <see cref="LedgerClients"/>. No key has a hash tag.</summary>
internal static class LedgerCalls
{
    /// <summary>No client flushes this database, except an audit that has read an impossible state.</summary>
    public const byte FlushedDatabase = 3;

    /// <summary>The first client is the only one that writes this key.</summary>
    public const string OwnedKey = "ledger.owned";

    public const string MemoryError = "not enough memory";

    private const int KeysPerTransaction = 3;

    /// <summary>
    /// A script that returns the sum of the accounts, which is zero in every committed state. If it sees another sum,
    /// it first flushes a database or exhausts its memory, so that any effect of an invalid run is detectable.
    /// </summary>
    private static readonly string Audit = $"""
        local sum = 0
        for _, key in ipairs(KEYS) do sum = sum + (redis.call('GET', key) or 0) end
        if sum ~= 0 and ARGV[1] == 'flush' then
            redis.call('SELECT', {FlushedDatabase})
            redis.call('FLUSHDB')
        elseif sum ~= 0 then
            string.rep('x', 2 ^ 30)
        end
        return sum
        """;

    private static readonly string[] Lists = [.. Enumerable.Range(0, 6).Select(static list => $"ledger.list{list}")];

    /// <summary>A list element that is long enough for a list to exceed the threshold for large rows.</summary>
    private static readonly string Element = new('e', 40);

    public static string[] Accounts { get; } = [.. Enumerable.Range(0, 6).Select(static account => $"ledger{account}")];

    public static string[][] Transfer(SeededRandom random)
    {
        string[] keys = Pick(random, Accounts);
        return [["MULTI"], ["INCRBY", keys[0], "2"], ["DECR", keys[1]], ["DECR", keys[2]], ["EXEC"]];
    }

    public static string[][] AuditCall(SeededRandom random)
    {
        string[] call = ["EVAL", Audit, $"{Accounts.Length}", .. Accounts, random.Chance(0.5) ? "flush" : "allocate"];
        return random.Chance(0.25) ? [["MULTI"], call, ["EXEC"]] : [call];
    }

    /// <summary>
    /// Returns commands that contend for the lists, or that use <see cref="OwnedKey"/> without changing it.
    /// </summary>
    public static string[][] Other(SeededRandom random)
    {
        string[] lists = Pick(random, Lists);
        return random.Below(5) switch
        {
            0 => [["BLMOVE", lists[0], lists[1], "LEFT", "RIGHT", "0.05"]],
            1 => [["MULTI"], ["GET", OwnedKey], ["GET", Accounts[0]], ["EXEC"]],
            2 => [["SET", OwnedKey, "0", "NX"]],
            _ => [["MULTI"], .. lists.SelectMany(Rotate), ["EXEC"]],
        };
    }

    private static string[][] Rotate(string list) => [["RPUSH", list, Element, Element], ["LTRIM", list, "-20", "-1"]];

    private static string[] Pick(SeededRandom random, string[] keys) =>
        [.. keys.OrderBy(_ => random.Below(int.MaxValue)).Take(KeysPerTransaction)];
}
