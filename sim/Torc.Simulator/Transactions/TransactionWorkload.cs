using Torc.Base;

namespace Torc.Simulator.Transactions;

/// <summary>What clients do that send units of commands.</summary>
public sealed record TransactionWorkload
{
    private const int GroupNumbers = 8;

    /// <summary>On one group, when nothing delays them: more have too many orders to search them all.</summary>
    private const int UnitsMean = 30;

    private const long GroupLifeMicrosMax = 3_000_000;

    public static TransactionWorkload None { get; } = new() { Clients = 0 };

    /// <summary>The numbers of the groups in use (<see cref="TransactionPlan"/>). Fewer mean more contention.</summary>
    public IReadOnlyList<int> Groups { get; init; } = [.. Enumerable.Range(0, GroupNumbers)];

    /// <summary>Whether clients also send SET outside transactions.</summary>
    public bool HasBlindWrites { get; init; } = true;

    /// <summary>Whether MSET is sent alone or inside MULTI.</summary>
    internal TransactionForm MsetForm { get; init; } = TransactionForm.Command;

    public int Clients { get; init; } = 4;

    /// <summary>Mean pause of a client between two units, in microseconds.</summary>
    public long PauseMeanMicros { get; init; } = 30_000;

    /// <summary>A client gives an answer up after this and connects again, in milliseconds.</summary>
    public long PatienceMs { get; init; } = 6_000;

    /// <summary>Groups get new names after this long.</summary>
    public long GroupLifeMicros => Math.Min(GroupLifeMicrosMax, UnitsMean * PauseMeanMicros * Groups.Count / Math.Max(1, Clients));

    public static TransactionWorkload Draw(SeededRandom random) => new()
    {
        Clients = (int)random.Between(2, 6),
        PauseMeanMicros = random.Between(10_000, 100_000),
        PatienceMs = random.Between(1_000, 12_000),
        Groups = [.. Enumerable.Range(0, 1 << random.Below(5)).Select(_ => random.Below(GroupNumbers)).Distinct()],
    };
}
