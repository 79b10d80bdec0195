using Torc.Base;

namespace Torc.Simulator.Transactions;

/// <summary>The parameters of the simulated clients that send transactions to small groups of keys.</summary>
public sealed record TransactionWorkload
{
    private const int GroupNumbers = 8;

    /// <summary>
    /// The mean number of transactions per group if nothing delays them. A longer history would have too many possible
    /// orders for the checker to search.
    /// </summary>
    private const int TransactionsMean = 30;

    private const long GroupLifeMicrosMax = 3_000_000;

    public static TransactionWorkload None { get; } = new() { Clients = 0 };

    /// <summary>The numbers of the groups in use (<see cref="TransactionPlan"/>). Fewer mean more contention.</summary>
    public IReadOnlyList<int> Groups { get; init; } = [.. Enumerable.Range(0, GroupNumbers)];

    /// <summary>Whether clients also send SET outside transactions.</summary>
    public bool HasBlindWrites { get; init; } = true;

    /// <summary>Whether such a SET may take effect twice before its reply, as it may below cluster level 10.</summary>
    public bool MayRepeatWrites { get; init; }

    /// <summary>Whether MSET is sent alone or inside MULTI.</summary>
    internal TransactionForm MsetForm { get; init; } = TransactionForm.Command;

    public int Clients { get; init; } = 4;

    /// <summary>A client's mean pause between two transactions, in microseconds.</summary>
    public long PauseMeanMicros { get; init; } = 30_000;

    /// <summary>How long a client waits for a reply before it reconnects, in milliseconds.</summary>
    public long TimeoutMs { get; init; } = 6_000;

    /// <summary>How long a group is used before clients switch to fresh keys, which keeps each history short.</summary>
    public long GroupLifeMicros => Math.Min(GroupLifeMicrosMax, TransactionsMean * PauseMeanMicros * Groups.Count / Math.Max(1, Clients));

    public static TransactionWorkload Draw(SeededRandom random) => new()
    {
        Clients = (int)random.Between(2, 6),
        PauseMeanMicros = random.Between(10_000, 100_000),
        TimeoutMs = random.Between(1_000, 12_000),
        Groups = [.. Enumerable.Range(0, 1 << random.Below(5)).Select(_ => random.Below(GroupNumbers)).Distinct()],
    };
}
