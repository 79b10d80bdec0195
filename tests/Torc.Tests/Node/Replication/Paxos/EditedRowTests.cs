namespace Torc.Tests.Node.Replication.Paxos;

/// <summary>
/// Tests that an update of a large row sends only the difference to replicas that have the previous version.
/// </summary>
public sealed class EditedRowTests
{
    private readonly LoopCluster _cluster = new(3);
    private readonly string _key;

    /// <summary>Creates a hash whose updates node 0 coordinates.</summary>
    public EditedRowTests()
    {
        _key = Enumerable.Range(0, 100).Select(static i => $"key{i}").First(name => _cluster[0].ReplicasOf(name).SequenceEqual(new ushort[] { 0, 1, 2 }));
        string[] fields = [.. Enumerable.Range(0, 100).SelectMany(static i => new[] { $"field:{i}", "a value of some length" })];
        _cluster[0].Call(["HSET", _key, .. fields]).ShouldBe(":100");
    }

    [Fact]
    public void Replicas_receive_only_the_difference()
    {
        long before = _cluster.BytesSent;
        _cluster[0].Call("HSET", _key, "field:50", "another one").ShouldBe(":0");
        _cluster.Run();
        (_cluster.BytesSent - before).ShouldBeInRange(1, 600);
        Check("field:50", "another one");
    }

    [Fact]
    public void A_replica_that_missed_the_last_update_gets_the_whole_row()
    {
        _cluster.Cut(0, 2);
        _cluster[0].Call("HSET", _key, "field:50", "another one").ShouldBe(":0");
        _cluster.DropFrames(0, 2);
        _cluster.Heal(0, 2);
        // This write may finish before the stale replica asks for the whole row, so another one follows.
        _cluster[0].Call("HSET", _key, "field:60", "a third one").ShouldBe(":0");
        _cluster.Run();
        _cluster[0].Call("HSET", _key, "field:70", "a fourth one").ShouldBe(":0");
        _cluster.Run();
        Check("field:50", "another one");
        Check("field:60", "a third one");
        Check("field:70", "a fourth one");
    }

    /// <summary>Asserts that each replica has the field's value in its own store.</summary>
    private void Check(string field, string value)
    {
        foreach (int node in new[] { 0, 1, 2 })
        {
            _cluster[node].Call("TORC.CONSISTENCY", "READ", "ONE", "WRITE", "QUORUM").ShouldBe("+OK");
            _cluster[node].Call("HGET", _key, field).ShouldEndWith(value);
        }
    }
}
