using System.Globalization;
using Torc.Base;
using Torc.Node;

namespace Torc.Tests.Node.Replication.Paxos;

/// <summary>
/// All nodes pipeline writes to one key at once, while messages are delayed at random. No node or link fails, so no
/// client may get an error.
/// </summary>
public class ContendedWriteTests
{
    private const int Seeds = 60, Steps = 400;

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void Every_write_is_acknowledged_and_those_of_one_connection_keep_their_order(int nodes)
    {
        // A SET that loses to a newer version is retried through Paxos, so one new timestamp (restamp) must be enough.
        var cluster = new LoopCluster(nodes, partitions: 1, shards: 1, replicas: nodes, options: new NodeOptions { RestampsMax = 1 });
        for (ulong seed = 1; seed <= Seeds; seed++)
        {
            Writer[] writers = [.. Enumerable.Range(0, nodes).Select(node => new Writer(cluster[node], $"key{seed}"))];
            Contend(cluster, writers, new SeededRandom(seed));
            foreach (Writer writer in writers)
                writer.Check($"seed {seed}");
            string last = cluster[0].CallAndWait("GET", $"key{seed}").Split(' ')[1];
            writers.Select(static writer => writer.LastValue).ShouldContain(last, $"seed {seed}");
        }
    }

    private static void Contend(LoopCluster cluster, Writer[] writers, SeededRandom random)
    {
        foreach (Writer writer in writers)
            cluster[writer.Index].ClockErrorMs = random.Below(3);
        for (int step = 0; step < Steps; step++)
        {
            int choice = random.Below(100), from = random.Below(writers.Length), to = random.Below(writers.Length);
            if (choice < 20)
                writers[from].Send(reads: choice < 3);
            else if (choice < 23)
                cluster.WallMs++;
            else
                cluster.Deliver(from, to);
        }
        for (int tick = 0; tick < 40 && !writers.All(static writer => writer.IsIdle); tick++)
            cluster.Elapse(20);
    }

    /// <summary>A client whose values consist of its node's index and an increasing number.</summary>
    private sealed class Writer(LoopNode node, string key)
    {
        private readonly List<int?> _sent = []; // the number of a SET; null for a GET
        private string _answers = "";
        private int _count;

        public int Index => node.Index;

        public bool IsIdle => node.IsIdle;

        public string LastValue => $"{Index}:{_count}";

        public void Send(bool reads)
        {
            _sent.Add(reads ? null : ++_count);
            _answers += " " + (reads ? node.Send("GET", key) : node.Send("SET", key, LastValue));
        }

        public void Check(string where)
        {
            string all = $"{_answers} {node.TakeOutput()}";
            all.ShouldNotContain("-TIMEOUT", Case.Sensitive, $"{where}: {all[Math.Max(0, all.IndexOf("-TIMEOUT", StringComparison.Ordinal))..]}");
            var words = new Queue<string>(all.Split(' ', StringSplitOptions.RemoveEmptyEntries));
            // Pipelined reads may overlap, so the value that one read saw is a lower bound only for reads that follow
            // the next write.
            Dictionary<int, int> newest = [], known = [];
            foreach (int? number in _sent)
            {
                string first = words.Dequeue();
                if (number is not null)
                {
                    first.ShouldBe("+OK", where);
                    newest[Index] = number.Value;
                    known = new(newest);
                }
                else if (first != "$-1")
                {
                    int[] value = [.. words.Dequeue().Split(':').Select(static part => int.Parse(part, CultureInfo.InvariantCulture))];
                    value[1].ShouldBeGreaterThanOrEqualTo(known.GetValueOrDefault(value[0]), $"{where}: node {Index} read an older value of node {value[0]}");
                    newest[value[0]] = Math.Max(value[1], newest.GetValueOrDefault(value[0]));
                }
            }
        }
    }
}
