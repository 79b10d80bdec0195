using Torc.Base;

namespace Torc.Tests.Node.Replication.Routing;

/// <summary>Every node's client repeats a pipeline on the same keys, and nodes freeze at random points.</summary>
[Trait("Category", "Nightly")]
[Trait("Nightly", "slow")]
public sealed class FreezeUnderLoadTests
{
    private const int WaitMsMax = 500;
    private const int TickMs = 20;
    private const int FramesPerTickMax = 200;

    public static TheoryData<int, string> Loads => new()
    {
        { 3, "INCR k;INCR k;GET k" },
        { 5, "INCR k;INCR k;GET k" },
        { 3, "INCR k;DEL k" },
        { 5, "INCR k;DEL k" },
        { 3, "SET k v;GET k" },
        { 3, "LPUSH k job;BRPOP k 0" },
        { 5, "LPUSH k job;BRPOP k 0" },
        { 3, "MULTI;DECR from;INCR to;EXEC" },
    };

    [Theory]
    [MemberData(nameof(Loads))]
    public void Clients_of_other_nodes_get_no_error_and_wait_half_a_second_at_most(int nodes, string pipeline)
    {
        var load = new Load(nodes, pipeline);
        foreach (int frozenMs in (int[])[160, 240, 800, 1_600, 4_000])
        {
            for (int node = 0; node < nodes; node++)
                load.Freeze(node, frozenMs);
        }
        load.Problems.ShouldBeEmpty();
    }

    private sealed class Load(int nodes, string pipeline)
    {
        private readonly LoopCluster _cluster = new(nodes, shards: 1);
        private readonly SeededRandom _random = new(1);
        private readonly int[] _waitedMs = new int[nodes];

        public List<string> Problems { get; } = [];

        public void Freeze(int victim, int frozenMs)
        {
            for (int ms = 0; ms < frozenMs + 1_000 || _waitedMs[victim] > 0; ms += TickMs)
            {
                ms.ShouldBeLessThan(30_000);
                SendAndDeliverSome();
                _cluster.Paused = ms < frozenMs ? victim : -1;
                _cluster.Elapse(TickMs);
                for (int node = 0; node < nodes; node++)
                {
                    string replies = _cluster[node].TakeOutput();
                    _waitedMs[node] = _cluster[node].IsIdle ? 0 : _waitedMs[node] + TickMs;
                    bool hasFailed = replies.Split(' ').Any(static word => word.StartsWith('-'));
                    if (node != victim && (hasFailed || _waitedMs[node] == WaitMsMax))
                        Problems.Add($"node {node} at {ms} ms, node {victim} frozen for {frozenMs} ms: '{replies}'");
                }
            }
        }

        private void SendAndDeliverSome()
        {
            byte[] commands = System.Text.Encoding.ASCII.GetBytes(pipeline.Replace(';', '\n') + "\n");
            for (int frames = _random.Below(FramesPerTickMax); frames > 0; frames--)
            {
                int node = _random.Below(nodes);
                if (node != _cluster.Paused && _cluster[node].IsIdle && _random.Chance(0.2))
                    _cluster[node].Receive(commands);
                _cluster.Deliver(node, _random.Below(nodes));
            }
        }
    }
}
