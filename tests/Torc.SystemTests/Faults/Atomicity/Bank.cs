using System.Globalization;
using Torc.Protocols.Resp;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults.Atomicity;

/// <summary>
/// Accounts without hash tags, and every transfer that was attempted between them. A correct total would not reveal a
/// transfer that was lost or duplicated as a whole, so each transfer also increments its own receipt, a field of a
/// third key. The receipts must agree with the replies, and every balance with the receipts.
/// </summary>
internal sealed class Bank(string name)
{
    internal const int Accounts = 8;
    internal const int Total = Accounts * OpeningBalance;
    private const int OpeningBalance = 1_000;
    private const int AmountMax = 100;
    private const int ReceiptKeys = 8;
    private readonly List<Transfer> _transfers = [];

    internal string[] Keys { get; } = [.. Enumerable.Range(0, Accounts).Select(index => $"{name}:account:{index}")];

    internal string Name => name;

    /// <summary>The commands whose replies <see cref="Verify"/> takes.</summary>
    internal string[][] Reads =>
    [
        ["MGET", .. Keys],
        .. Enumerable.Range(0, ReceiptKeys).Select(id => new[] { "HGETALL", ReceiptKey(id) }),
    ];

    internal static long NumberOf(RespValue? reply) =>
        reply is null or { IsNull: true } ? 0 : long.Parse(reply.Text, CultureInfo.InvariantCulture);

    internal string ReceiptKey(int id) => $"{name}:receipts:{id % ReceiptKeys}";

    internal void Create(RespClient connection)
    {
        foreach (string key in Keys)
            connection.Text("SET", key, $"{OpeningBalance}").ShouldBe("OK");
    }

    internal Transfer Begin(Random random)
    {
        int from = random.Next(Accounts);
        int to = (from + random.Next(1, Accounts)) % Accounts;
        lock (_transfers)
        {
            _transfers.Add(new Transfer(_transfers.Count, from, to, random.Next(1, AmountMax)));
            return _transfers[^1];
        }
    }

    /// <summary>The violations in a snapshot that was taken after all clients stopped.</summary>
    internal IEnumerable<string> Verify(RespValue snapshot)
    {
        long[] expected = [.. Enumerable.Repeat<long>(OpeningBalance, Accounts)];
        foreach (Transfer transfer in _transfers)
        {
            long applied = NumberOf(snapshot.Items[1 + transfer.Id % ReceiptKeys][$"{transfer.Id}"]);
            if ((transfer.Outcome, applied) is (Outcome.Acknowledged, 0) or (Outcome.Refused, 1) or (_, > 1))
                yield return $"{name}: {transfer} was applied {applied} times";
            expected[transfer.From] -= applied * transfer.Amount;
            expected[transfer.To] += applied * transfer.Amount;
        }
        long[] balances = [.. snapshot.Items[0].Items.Select(NumberOf)];
        if (!balances.SequenceEqual(expected))
        {
            yield return $"{name} has half-applied transfers: the total is {balances.Sum()} of {Total}, and balances "
                + $"differ from the receipts by {string.Join(", ", balances.Zip(expected, static (a, b) => a - b))}";
        }
    }

    internal sealed record Transfer(int Id, int From, int To, int Amount)
    {
        public Outcome Outcome { get; set; }
    }
}
