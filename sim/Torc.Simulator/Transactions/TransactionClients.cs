using Torc.Base;
using Torc.Core.Maps;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Transactions;

/// <summary>All transaction clients of a simulation run, and the history of their requests and replies.</summary>
internal sealed class TransactionClients
{
    private readonly History _history;
    private const int Reader = RunPlan.FirstWaitingClient - 1;

    private readonly List<TransactionClient> _clients = [];
    private readonly TransactionClient _reader;

    public TransactionClients(RunPlan plan, CallerContext context, SeededRandom random, long epochWallMs)
    {
        _history = new History(plan.Settings.ReplicationFactor, epochWallMs);
        _reader = new TransactionClient(context, plan.Settings.Transactions, _history, Reader, random.Fork("reader"), static _ => false);
        foreach (int client in plan.Clients.Where(RunPlan.SendsTransactions))
            _clients.Add(new TransactionClient(
                context, WorkloadOf(plan.Settings), _history, client, random.Fork($"client {client}"),
                number => plan.IsDropped(client, number)));
    }

    public IReadOnlyList<Operation> Transactions => _history.Operations;

    /// <summary>The groups of keys that were used.</summary>
    public string[] Groups => [.. _history.Operations.Select(static operation => operation.Key).Distinct().Order(StringComparer.Ordinal)];

    /// <summary>Whether the final reads after the run have finished.</summary>
    public bool IsDone => _reader.IsDone;

    public void Start() => _clients.ForEach(static client => client.Start());

    public void Stop() => _clients.ForEach(static client => client.Stop());

    public void Read(IReadOnlyList<string> groups) => _reader.Read(groups);

    public IEnumerable<Violation> Check(TransactionChecker checker) => checker.Check(_history);

    /// <summary>
    /// Older cluster levels are atomic only within a partition and run MSET key by key, so their keys get hash tags
    /// and their MSET goes inside MULTI. A SET that a sloppy quorum has acknowledged is not visible at once, so it has
    /// no place in a serial order.
    /// </summary>
    private static TransactionWorkload WorkloadOf(RunSettings settings) => settings.Transactions with
    {
        HasBlindWrites = settings.Transactions.HasBlindWrites && !settings.Sloppy,
        MayRepeatWrites = settings.MayRepeatWrites,
        MsetForm = settings.LevelMax >= ClusterLevel.AtomicCommits ? TransactionForm.Command : TransactionForm.Multi,
        Groups = settings.LevelMax >= ClusterLevel.AtomicCommits
            ? settings.Transactions.Groups
            : [.. settings.Transactions.Groups.Select(static number => number & ~1).Distinct()],
    };
}
