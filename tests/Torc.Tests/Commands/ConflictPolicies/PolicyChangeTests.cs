using Torc.Core.Maps;
using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Commands.ConflictPolicies;

/// <summary>
/// Tests races between a change of a database's conflict policy and other clients' commands. Node 2 runs the change,
/// which fences the database (blocks its writes) while it verifies that the database is empty.
/// </summary>
public sealed class PolicyChangeTests
{
    private const int AdminNode = 2;

    /// <summary>
    /// The siblings policy, which keeps concurrent values side by side, does not allow TTLs. The other policies, such
    /// as last-write-wins (lww), do not allow TORC.PUT.
    /// </summary>
    [Theory]
    [InlineData("lww", "siblings", "SET k v EX 100")]
    [InlineData("siblings", "lww", "TORC.PUT k v")]
    public void Either_the_change_or_a_write_that_breaks_the_new_policy_is_refused(string from, string to, string write)
    {
        var winners = new HashSet<bool>();
        for (int ticks = 0; !winners.Contains(false); ticks++)
        {
            var cluster = new IndexedCluster(3);
            cluster.Ask(AdminNode, $"TORC.CLUSTER POLICY 0 {from}").ShouldBe("+OK");
            Begin(cluster, to);
            for (int tick = 0; tick < ticks; tick++)
            {
                cluster.SubmitClusterRequests(AdminNode);
                cluster.Loop.Elapse(20);
            }

            string written = cluster[1].Call(write.Split(' '));
            string changed = cluster.Await(AdminNode);
            cluster.SubmitClusterRequests(AdminNode);
            written = cluster.Await(1, written);

            bool isWritten = written[0] != '-';
            (changed == "+OK").ShouldBe(!isWritten, $"after {ticks} ticks: {written}, {changed}");
            PolicyOf(cluster).ShouldBe(isWritten ? from : to);
            cluster.Ask(0, "SET other v").ShouldBe("+OK");
            winners.Add(isWritten);
        }
        winners.Count.ShouldBe(2);
    }

    [Fact]
    public void A_transaction_that_has_locked_its_key_commits_and_the_change_is_refused()
    {
        var cluster = new IndexedCluster(3);
        string key = KeyCoordinatedBy(cluster, 0);
        // A transaction on a single key would take no locks, so this one uses two keys.
        cluster[1].CallPipelined("MULTI", $"SET {key} v EX 100", $"GET {{{key}}}2");
        cluster[1].Send("EXEC");
        cluster.Loop.Cut(0, 1);
        cluster.Loop.Cut(2, 1);
        cluster.Loop.Run();
        Begin(cluster, "siblings");
        cluster.Loop.Elapse(1_000);
        cluster.Loop.Heal(0, 1);
        cluster.Loop.Heal(2, 1);

        cluster.Loop.Run();
        cluster[1].TakeOutput().ShouldBe("*2 +OK $-1");
        cluster.Await(AdminNode).ShouldStartWith("-ERR database 0 holds");
    }

    [Fact]
    public void A_fenced_write_does_not_overtake_an_earlier_write_that_waits_for_a_transaction()
    {
        var cluster = new IndexedCluster(3);
        string key = KeyCoordinatedBy(cluster, 0);
        Begin(cluster, "siblings");
        cluster.Loop.Cut(0, 1);
        cluster.Loop.Cut(2, 1);
        cluster[1].Call(["MSET", key, "0", .. Enumerable.Range(0, 20).SelectMany(static n => (string[])[$"{n}", "0"])]);
        cluster[0].Call("SET", key, "1").ShouldBeEmpty();
        cluster.SubmitClusterRequests(AdminNode);
        for (int ticks = 0; !cluster[0].Node.View.Map!.HasFences; ticks++)
        {
            ticks.ShouldBeLessThan(100);
            cluster.Loop.Elapse(20);
        }
        cluster[0].Call("SET", key, "2").ShouldBeEmpty();
        cluster.Loop.Heal(0, 1);
        cluster.Loop.Heal(2, 1);

        cluster.Await(AdminNode);
        cluster.Await(0).ShouldBe("+OK +OK");
        cluster.Ask(0, $"GET {key}").ShouldBe("$1 2");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_key_on_any_replica_prevents_the_policy_change(bool isDeletedElsewhere)
    {
        var cluster = new IndexedCluster(3, options: new() { RepairIntervalMs = 60_000 });
        string key = KeyCoordinatedBy(cluster, 0);
        if (isDeletedElsewhere)
            cluster.Ask(0, $"SET {key} v").ShouldBe("+OK");
        int writer = isDeletedElsewhere ? AdminNode : 0;
        cluster.Ask(writer, "TORC.CONSISTENCY WRITE ONE").ShouldBe("+OK");
        cluster[writer].Send(isDeletedElsewhere ? ["FLUSHDB"] : ["SET", key, "v"]).ShouldBe("+OK");
        foreach (int other in Enumerable.Range(0, 3).Where(other => other != writer))
            cluster.Loop.DropFrames(writer, other);

        cluster.Ask(AdminNode, "TORC.CLUSTER POLICY 0 linearizable").ShouldStartWith("-ERR database 0 holds");
    }

    [Fact]
    public void The_change_is_refused_while_a_node_that_may_accept_writes_is_unreachable()
    {
        var cluster = new IndexedCluster(3);
        cluster.Loop.Kill(0);

        cluster.Ask(AdminNode, "TORC.CLUSTER POLICY 0 linearizable").ShouldStartWith("-UNAVAILABLE node 0 is down");

        cluster.Ask(1, "SET k v").ShouldBe("+OK");
    }

    [Theory]
    [InlineData(ClusterLevel.ConflictPolicies)]
    [InlineData(ClusterLevel.Newest)]
    public void SWAPDB_cannot_add_keys_after_the_database_was_found_empty(byte level)
    {
        var cluster = new IndexedCluster(3, levelMax: level);
        cluster[1].CallPipelined("SELECT 1", "SET k v EX 100").ShouldBe("+OK +OK");
        cluster[1].Send("SWAPDB", "0", "1").ShouldBeEmpty();
        cluster.Loop.Cut(1, 0);
        cluster.Loop.Cut(1, AdminNode);
        cluster.SubmitClusterRequests(1);
        cluster[AdminNode].Call("TORC.CLUSTER", "POLICY", "0", "siblings").ShouldBeEmpty();
        cluster.Loop.Heal(1, 0);
        cluster.Loop.Heal(1, AdminNode);
        cluster.Loop.Elapse(1_000);
        cluster[1].TakeOutput().ShouldBe("+OK");

        cluster.Await(AdminNode).ShouldStartWith("-");

        PolicyOf(cluster).ShouldBe("lww");
    }

    [Fact]
    public void The_database_becomes_usable_again_when_the_node_that_runs_the_change_dies()
    {
        var cluster = new IndexedCluster(3);
        Begin(cluster, "siblings");
        cluster.SubmitClusterRequests(AdminNode);
        cluster.Loop.Elapse(20);
        cluster.Loop.Paused = AdminNode;
        cluster.Loop.Kill(AdminNode);
        cluster[1].Call("SET", "k", "v");
        cluster.Loop.Elapse(3_000);
        cluster[1].TakeOutput().ShouldStartWith("-BUSY the conflict policy of database 0 is being changed");

        cluster.Loop.Elapse(10_000);

        cluster[1].Call("SET", "k", "v", "EX", "100").ShouldBe("+OK");
    }

    [Fact]
    public void The_policy_can_still_be_changed_before_all_nodes_are_upgraded()
    {
        var cluster = new IndexedCluster(3, levelMax: ClusterLevel.ConflictPolicies);

        cluster.Ask(AdminNode, "TORC.CLUSTER POLICY 0 siblings").ShouldBe("+OK");

        PolicyOf(cluster).ShouldBe("siblings");
    }

    /// <summary>
    /// Starts a policy change. On return, the command has found the database empty, and waits for the test to submit
    /// its request to change the cluster's configuration.
    /// </summary>
    private static void Begin(IndexedCluster cluster, string policy) =>
        cluster[AdminNode].Call("TORC.CLUSTER", "POLICY", "0", policy).ShouldBeEmpty();

    private static string PolicyOf(IndexedCluster cluster) => cluster.Ask(0, "TORC.CLUSTER POLICY 0").Split(' ')[1];

    private static string KeyCoordinatedBy(IndexedCluster cluster, int node) =>
        Enumerable.Range(0, 100).Select(static i => $"key{i}").First(key => cluster[0].ReplicasOf(key)[0] == node);
}
