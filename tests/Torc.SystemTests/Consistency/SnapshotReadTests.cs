using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Consistency;

/// <summary>Tests reads of two sets while another client moves a member back and forth between them.</summary>
public sealed class SnapshotReadTests
{
    private const int Rounds = 400;

    [SystemFact]
    public void SINTER_and_SUNION_never_see_half_of_an_SMOVE()
    {
        using TorcCluster cluster = TorcCluster.Start(3, "--shards=2", "--partitions=16");
        ShouldSeeWholeMoves(cluster, "small", paddingBytes: 1);
        ShouldSeeWholeMoves(cluster, "large", paddingBytes: 100_000);
    }

    private static void ShouldSeeWholeMoves(TorcCluster cluster, string prefix, int paddingBytes)
    {
        string[] keys = [.. Enumerable.Range(0, 4).Select(key => $"{prefix}{key}")];
        using RespClient reader = cluster[1].Connect();
        foreach (string key in keys)
            reader.Text("SADD", key, new string('x', paddingBytes)).ShouldBe("1");
        reader.Text("SADD", keys[0], "moving").ShouldBe("1");
        var mover = new Mover(cluster[0], keys);
        mover.Start();
        try
        {
            for (int round = 0; round < Rounds || mover.Moves < Rounds / 4; round++)
            {
                mover.Problem.ShouldBeNull();
                reader.Text("SINTERCARD", "2", keys[round % 4], keys[(round + 1) % 4]).ShouldBe("1");
                reader.Call(["SUNION", .. keys]).Items.Count.ShouldBe(2);
            }
        }
        finally
        {
            mover.Stop();
        }
        mover.Problem.ShouldBeNull();
    }

    private sealed class Mover(TorcNode node, string[] keys) : NodeClient(node)
    {
        private int _moves;

        public int Moves => Volatile.Read(ref _moves);

        protected override void Send(RespClient connection)
        {
            string from = keys[_moves % keys.Length], to = keys[(_moves + 1) % keys.Length];
            string? reply = connection.Text("SMOVE", from, to, "moving");
            if (reply != "1")
                Report($"SMOVE returned {reply}");
            Interlocked.Increment(ref _moves);
        }
    }
}
