using StackExchange.Redis;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Clients.Applications;

/// <summary>
/// Transfers money between accounts with StackExchange.Redis in three ways: a conditional transaction, a script, and
/// under a lock. Transfers may fail when a node is killed, but the total must not change.
/// </summary>
public sealed class BankTests
{
    private const int Accounts = 8, InitialBalance = 100, TransfersEach = 40;
    private static readonly LuaScript Transfer = LuaScript.Prepare(
        "if tonumber(redis.call('GET', @from) or 0) < tonumber(@amount) then return 0 end " +
        "redis.call('DECRBY', @from, @amount) redis.call('INCRBY', @to, @amount) return 1");

    private delegate Task<bool> TransferMethod(IDatabase database, RedisKey from, RedisKey to, int amount);

    [SystemFact]
    public async Task The_total_balance_is_preserved_when_a_node_is_killed()
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        ConnectionMultiplexer[] connections = [.. Enumerable.Range(0, 3).Select(_ => Connections.Open(cluster))];
        IDatabase database = connections[0].GetDatabase();
        await database.StringSetAsync([.. Enumerable.Range(0, Accounts).Select(static account => KeyValuePair.Create(Account(account), (RedisValue)InitialBalance))]);
        using var halfway = new CountdownEvent(3);
        using var killed = new ManualResetEventSlim();
        TransferMethod[] methods = [ByTransaction, ByScript, UnderLock];

        async Task<int> Run(int worker)
        {
            int moved = 0;
            var random = new Random(worker);
            for (int transfer = 0; transfer < TransfersEach; transfer++)
            {
                if (transfer == TransfersEach / 2)
                {
                    halfway.Signal();
                    killed.Wait(Wait.Timeout);
                }
                int from = random.Next(Accounts), to = (from + random.Next(1, Accounts)) % Accounts, amount = random.Next(1, 30);
                // The outcome of an interrupted transfer is unknown, so it is not retried.
                try
                {
                    moved += await methods[worker](connections[worker].GetDatabase(), Account(from), Account(to), amount) ? 1 : 0;
                }
                catch (Exception error) when (error is RedisException or TimeoutException)
                {
                    await Task.Delay(50);
                }
            }
            return moved;
        }

        Task<int>[] workers = [.. Enumerable.Range(0, 3).Select(worker => Task.Run(() => Run(worker)))];
        halfway.Wait(Wait.Timeout).ShouldBeTrue();
        Connections.KillNodeOf(connections[0], cluster);
        killed.Set();
        int[] moves = await Task.WhenAll(workers);

        moves.ShouldAllBe(static moved => moved > TransfersEach / 4);
        RedisValue[] balances = await Connections.Retry(() => database.StringGetAsync([.. Enumerable.Range(0, Accounts).Select(Account)]));
        balances.Sum(static money => (int)money).ShouldBe(Accounts * InitialBalance);
        balances.ShouldAllBe(static money => (int)money >= 0);
        Array.ForEach(connections, static connection => connection.Dispose());
    }

    private static RedisKey Account(int number) => $"account:{number}";

    private static async Task<bool> ByTransaction(IDatabase database, RedisKey from, RedisKey to, int amount)
    {
        while (true)
        {
            RedisValue balance = await database.StringGetAsync(from);
            if ((int)balance < amount)
                return false;
            ITransaction transaction = database.CreateTransaction();
            transaction.AddCondition(Condition.StringEqual(from, balance));
            Task<long> debit = transaction.StringDecrementAsync(from, amount);
            Task<long> credit = transaction.StringIncrementAsync(to, amount);
            if (!await transaction.ExecuteAsync())
                continue;
            (await debit).ShouldBe((long)balance - amount);
            (await credit).ShouldBeGreaterThanOrEqualTo(amount);
            return true;
        }
    }

    private static async Task<bool> ByScript(IDatabase database, RedisKey from, RedisKey to, int amount) =>
        (int)await database.ScriptEvaluateAsync(Transfer, new { from, to, amount }) == 1;

    /// <summary>
    /// Transfers under a lock. The transaction is still needed to make the two writes atomic, and to guard against the
    /// workers that do not use the lock.
    /// </summary>
    private static async Task<bool> UnderLock(IDatabase database, RedisKey from, RedisKey to, int amount)
    {
        RedisValue token = Guid.NewGuid().ToString();
        while (!await database.LockTakeAsync("bank", token, TimeSpan.FromSeconds(5)))
            await Task.Delay(5);
        (await database.LockTakeAsync("bank", "another", TimeSpan.FromSeconds(5))).ShouldBeFalse();
        (await database.LockExtendAsync("bank", token, TimeSpan.FromSeconds(10))).ShouldBeTrue();
        bool moved = await ByTransaction(database, from, to, amount);
        (await database.LockReleaseAsync("bank", "another")).ShouldBeFalse();
        (await database.LockReleaseAsync("bank", token)).ShouldBeTrue();
        return moved;
    }
}
