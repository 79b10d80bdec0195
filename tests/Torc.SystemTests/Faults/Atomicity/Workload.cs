using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults.Atomicity;

/// <summary>
/// The atomicity workload: transfers between bank accounts, and job moves around rings of queues. Some banks and rings
/// are shared by clients at every node, so that coordinators compete for them. Others have a single client, which never
/// waits for a lock, so that a fault interrupts many commits at once.
/// </summary>
internal sealed class Workload
{
    private const int ViolationsPerCheckMax = 5;
    private const int BanksAtVictim = 10; // The victim is the node into which the test injects a fault.
    private readonly TorcCluster _cluster;
    private readonly List<Bank> _banks;
    private readonly List<QueueRing> _rings;

    internal Workload(TorcCluster cluster, TorcNode? victim, string name, Random random)
    {
        _cluster = cluster;
        var sharedBank = new Bank($"{name}:shared");
        QueueRing[] sharedRings = [QueueRing.Small($"{name}:shared"), QueueRing.Large($"{name}:shared")];
        _banks = [sharedBank];
        _rings = [.. sharedRings];
        foreach (TorcNode node in cluster.Nodes)
        {
            string[] names = [.. Enumerable.Range(0, node == victim ? BanksAtVictim : 1)
                .Select(index => $"{name}:node{node.Id}:{index}")];
            Bank[] banks = [.. names.Select(static own => new Bank(own))];
            QueueRing[] rings =
                [.. names.Select(static (own, index) => index % 3 == 0 ? QueueRing.Large(own) : QueueRing.Small(own))];
            _banks.AddRange(banks);
            _rings.AddRange(rings);
            foreach (Bank bank in banks.Concat([sharedBank, sharedBank]))
                Clients.Add(new BankClient(node, random.Next(), bank));
            foreach (QueueRing ring in rings.Concat(sharedRings))
                Clients.Add(new QueueClient(node, random.Next(), ring));
        }
    }

    internal List<WorkloadClient> Clients { get; } = [];

    internal int Acknowledged => Clients.Sum(static client => client.Acknowledged);

    private IEnumerable<string> ClientProblems => Clients
        .Where(static client => client.Problem is not null)
        .Select(static client => $"{client.Subject}, {client.Problem}");

    internal void Start()
    {
        using RespClient connection = _cluster[0].Connect();
        foreach (Bank bank in _banks)
            Wait.UntilHolds(() => bank.Create(connection));
        foreach (QueueRing ring in _rings)
            Wait.UntilHolds(() => ring.Create(connection));
        Clients.ForEach(static client => client.Start());
    }

    internal void Stop()
    {
        Clients.ForEach(static client => client.RequestStop());
        Clients.ForEach(static client => client.Stop());
    }

    /// <summary>Waits until every client has completed another write, and at least one audit.</summary>
    /// <param name="except">A node that is down, so that its clients cannot make progress.</param>
    internal void WaitForProgress(TorcNode? except = null)
    {
        List<WorkloadClient> running = Clients.FindAll(client => client.Node != except);
        foreach ((WorkloadClient client, int before) in running.ConvertAll(static each => (each, each.Acknowledged)))
        {
            Wait.Until(
                $"a write and an audit of {client.Subject} at node {client.Node.Id}",
                () => client.Acknowledged > before && client.Audits > 0,
                details: () => string.Join(Environment.NewLine, ClientProblems));
        }
    }

    /// <summary>The violations in the final state, read through every node, and those that the clients saw.</summary>
    internal string[] Verify()
    {
        List<string> violations = [];
        foreach (TorcNode node in _cluster.Nodes)
        {
            using RespClient connection = node.Connect();
            foreach (Bank bank in _banks)
                violations.AddRange(bank.Verify(Snapshot(connection, bank.Reads)).Take(ViolationsPerCheckMax));
            foreach (QueueRing ring in _rings)
                violations.AddRange(ring.Verify(Snapshot(connection, ring.Reads)));
        }
        return [.. violations.Distinct(), .. ClientProblems];
    }

    // One transaction, because a write with an unknown outcome may still be applied between two reads.
    private static RespValue Snapshot(RespClient connection, string[][] reads)
    {
        RespValue? snapshot = null;
        Wait.UntilHolds(() =>
        {
            snapshot = connection.Transact(reads);
            snapshot.FirstError().ShouldBeNull();
        });
        return snapshot!;
    }
}
