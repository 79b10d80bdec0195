using Torc.Core.Maps;
using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Node.Clients.Access;

/// <summary>
/// The cluster map is the configuration that all nodes agree on, and includes the ACL users. Tests that a change to it
/// is authorized against the latest map, even if it is requested through a node with an older one. Changing a
/// database's conflict policy takes two steps, of which the first (the fence) blocks writes to the database.
/// </summary>
public sealed class MapAuthorizationTests
{
    private const int Stale = 2;
    private const string ChangePolicy = "TORC.CLUSTER POLICY 1 linearizable";

    private readonly IndexedCluster _cluster = new(3);

    public MapAuthorizationTests()
    {
        _cluster.Ask(0, "ACL SETUSER ada on >secret ~* &* +@all").ShouldBe("+OK");
        _cluster.Ask(Stale, "AUTH ada secret").ShouldBe("+OK");
    }

    [Theory]
    [InlineData("ACL DELUSER ada", "ACL SETUSER ada on >secret ~* +@all", "has been deleted")]
    [InlineData("ACL SETUSER ada off", "ACL SETUSER ada on", "is disabled")]
    [InlineData("ACL SETUSER ada -acl", "ACL SETUSER ada +@all", "'acl|setuser' command")]
    [InlineData("ACL SETUSER ada -swapdb", "SWAPDB 0 1", "'swapdb' command")]
    [InlineData("ACL SETUSER ada -@admin", "TORC.AUTOSCALE SUGGEST", "'torc.autoscale|suggest' command")]
    [InlineData("ACL SETUSER ada resetkeys ~mine:*", "FT.CREATE i PREFIX 1 d: SCHEMA t TAG", "read all keys")]
    public void A_node_that_missed_a_revocation_does_not_change_the_map(string revocation, string command, string why)
    {
        ulong epoch = RevokeWithoutStaleNode(revocation);

        string reply = _cluster[Stale].Send(command.Split(' '));
        _cluster.Loop.RestartLinks(Stale);
        reply = _cluster.Await(Stale, reply);

        reply.ShouldStartWith("-NOPERM");
        reply.ShouldContain(why);
        Map.Epoch.ShouldBe(epoch);
        _cluster[Stale].Reconnect();
        _cluster.Ask(Stale, "ACL LOG").ShouldContain("$8 username $3 ada");
    }

    /// <summary>
    /// Messages to the stale node are delayed, but its links stay open. If it saw a peer as down, it would refuse the
    /// policy change before reaching the permission check under test.
    /// </summary>
    [Theory]
    [InlineData(ClusterLevel.ConflictPolicies)]
    [InlineData(ClusterLevel.KeyspaceFences)]
    public void A_node_that_missed_a_revocation_neither_fences_a_database_nor_changes_its_policy(byte level)
    {
        var cluster = new IndexedCluster(3, levelMax: level);
        cluster.Ask(0, "ACL SETUSER ada on >secret ~* &* +@all").ShouldBe("+OK");
        cluster.Ask(Stale, "AUTH ada secret").ShouldBe("+OK");
        cluster.Loop.Cut(0, Stale);
        cluster.Loop.Cut(1, Stale);
        Decide(cluster, 0, "ACL DELUSER ada");
        ulong epoch = cluster[0].Node.View.Map!.Epoch;
        cluster[Stale].Node.View.Map!.Epoch.ShouldBeLessThan(epoch);

        cluster[Stale].Call(ChangePolicy.Split(' ')).ShouldBeEmpty();
        cluster.SubmitClusterRequests(Stale);
        cluster.Loop.Heal(0, Stale);
        cluster.Loop.Heal(1, Stale);

        cluster.Await(Stale).ShouldStartWith("-NOPERM the user of this connection has been deleted");
        cluster[0].Node.View.Map!.Epoch.ShouldBe(epoch);
    }

    [Fact]
    public void A_user_who_is_disabled_after_the_fence_does_not_change_the_policy()
    {
        Decide(_cluster, Stale, ChangePolicy);
        Map.HasFences.ShouldBeTrue();
        Decide(_cluster, 0, "ACL SETUSER ada off");

        _cluster.Await(Stale).ShouldStartWith("-NOPERM the user of this connection is disabled");

        _cluster.SubmitClusterRequests(Stale);
        _cluster.Loop.Elapse(100);
        Map.Keyspaces[1].Policy.ShouldBe(KeyspacePolicy.Lww);
        Map.HasFences.ShouldBeFalse();
    }

    [Theory]
    [InlineData("TORC.CLUSTER WEIGHT 1 2")]
    [InlineData("TORC.CLUSTER KEYSPACE 0 READ ONE")]
    public void A_request_that_is_decided_in_the_background_is_refused(string command)
    {
        ulong epoch = RevokeWithoutStaleNode("ACL DELUSER ada");

        _cluster[Stale].Send(command.Split(' ')).ShouldContain("request");
        _cluster.SubmitClusterRequests(Stale);
        _cluster.Loop.RestartLinks(Stale);
        _cluster.Loop.Elapse(1_000);

        _cluster[Stale].Node.Control.Requests[^1].Text.ShouldStartWith("NOPERM");
        Map.Epoch.ShouldBe(epoch);
    }

    [Fact]
    public void A_user_who_keeps_the_right_changes_the_map_through_a_stale_node()
    {
        RevokeWithoutStaleNode("ACL SETUSER ada -flushall");

        _cluster[Stale].Send("ACL", "SETUSER", "bob", "on");
        _cluster.Loop.RestartLinks(Stale);

        _cluster.Await(Stale).ShouldBe("+OK");
    }

    [Fact]
    public void Only_the_connection_that_disabled_its_own_user_can_enable_it_again()
    {
        _cluster.Ask(1, "AUTH ada secret").ShouldBe("+OK");
        _cluster.Ask(1, "ACL SETUSER ada off").ShouldBe("+OK");

        _cluster.Ask(Stale, "SET k v").ShouldBe("+OK", "a disabled user stays logged in, as in Redis");
        _cluster.Ask(Stale, "ACL SETUSER ada on").ShouldStartWith("-NOPERM");
        _cluster.Ask(1, "ACL SETUSER bob on").ShouldBe("+OK");
        _cluster.Ask(1, "ACL SETUSER ada on").ShouldBe("+OK");

        _cluster.Ask(0, "ACL SETUSER ada off").ShouldBe("+OK");
        _cluster.Ask(1, "ACL SETUSER ada on").ShouldStartWith("-NOPERM");
    }

    private ClusterMap Map => _cluster[0].Node.View.Map!;

    /// <summary>
    /// Sends the command and waits for the first new cluster map that it causes, but not for its reply.
    /// </summary>
    private static void Decide(IndexedCluster cluster, int node, string command)
    {
        ulong epoch = cluster[0].Node.View.Map!.Epoch;
        cluster[node].Call(command.Split(' ')).ShouldBeEmpty();
        cluster.SubmitClusterRequests(node);
        for (int ticks = 0; cluster[0].Node.View.Map!.Epoch == epoch; ticks++)
        {
            ticks.ShouldBeLessThan(100);
            cluster.Loop.Elapse(20);
        }
    }

    /// <summary>
    /// Runs the revocation while the stale node is cut off, and returns the epoch of the resulting map.
    /// </summary>
    private ulong RevokeWithoutStaleNode(string revocation)
    {
        _cluster.Loop.Kill(Stale);
        _cluster.Ask(0, revocation).ShouldNotStartWith("-");
        _cluster[Stale].Node.View.Map!.Epoch.ShouldBeLessThan(Map.Epoch);
        return Map.Epoch;
    }
}
