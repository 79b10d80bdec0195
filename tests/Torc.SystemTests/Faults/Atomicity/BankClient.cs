using Torc.Protocols.Resp;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults.Atomicity;

/// <summary>Transfers money with Lua, with MULTI and with WATCH, and checks the total in between.</summary>
internal sealed class BankClient(TorcNode node, int seed, Bank bank) : WorkloadClient(node, seed, bank.Name)
{
    private const string TransferScript = """
        redis.call('DECRBY', KEYS[1], ARGV[1])
        redis.call('INCRBY', KEYS[2], ARGV[1])
        return redis.call('HINCRBY', KEYS[3], ARGV[2], 1)
        """;

    private const string AuditScript = """
        local balances = {}
        for index, key in ipairs(KEYS) do balances[index] = redis.call('GET', key) end
        return balances
        """;

    protected override Outcome Write(RespClient connection)
    {
        Bank.Transfer transfer = bank.Begin(Random);
        string source = bank.Keys[transfer.From];
        string target = bank.Keys[transfer.To];
        string receipts = bank.ReceiptKey(transfer.Id);
        string amount = $"{transfer.Amount}";
        string id = $"{transfer.Id}";
        string[] receipt = ["HINCRBY", receipts, id, "1"];
        transfer.Outcome = Random.Next(3) switch
        {
            0 => Classify(connection.Call("EVAL", TransferScript, "3", source, target, receipts, amount, id)),
            1 => Classify(connection.Transact(["DECRBY", source, amount], ["INCRBY", target, amount], receipt)),
            _ => WatchAndSet(connection, source, target, transfer.Amount, receipt),
        };
        return transfer.Outcome;
    }

    protected override bool TryAudit(RespClient connection)
    {
        RespValue reply = Random.Next(2) == 0
            ? connection.Call(["EVAL", AuditScript, $"{Bank.Accounts}", .. bank.Keys])
            : connection.Transact([.. bank.Keys.Select(static key => new[] { "GET", key })]);
        if (Classify(reply) != Outcome.Acknowledged)
            return false;
        long total = reply.Items.Sum(Bank.NumberOf);
        if (total != Bank.Total)
            Report($"a read-only transaction saw a total of {total} instead of {Bank.Total}");
        return true;
    }

    private Outcome WatchAndSet(RespClient connection, string source, string target, int amount, string[] receipt)
    {
        RespValue watch = connection.Call("WATCH", source, target);
        RespValue balances = watch.IsError ? watch : connection.Call("MGET", source, target);
        if (Classify(balances) != Outcome.Acknowledged)
        {
            connection.Call("UNWATCH");
            return Outcome.Refused;
        }
        return Classify(connection.Transact(
            ["SET", source, $"{Bank.NumberOf(balances.Items[0]) - amount}"],
            ["SET", target, $"{Bank.NumberOf(balances.Items[1]) + amount}"],
            receipt));
    }
}
