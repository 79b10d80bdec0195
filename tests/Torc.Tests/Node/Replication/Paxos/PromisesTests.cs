using System.Text;
using Torc.Node;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Storage;
using Torc.Tests.Node.Replication.Shards;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Node.Replication.Paxos;

/// <summary>
/// Tests a replica's Paxos promises, in which it commits to reject older writes of a key, including their expiry and
/// their recovery after a restart.
/// </summary>
public sealed class PromisesTests
{
    private readonly DiskShard _onDisk = new();
    private readonly NodeOptions _options = new();
    private readonly Outbox _outbox = new();

    private static RecordKey Key => new(0, 0, Encoding.ASCII.GetBytes("k"));

    [Fact]
    public void A_promise_lasts_until_a_write_of_at_least_its_version_is_stored()
    {
        using ShardStore store = _onDisk.OpenStore();
        var promises = new Promises(store, _onDisk.Disk, _options, new KeyLocks());
        Give(promises, 10).ShouldBe(PromiseOutcome.Given);
        Give(promises, 9).ShouldBe(PromiseOutcome.Preempted);
        promises.Of(Key).ShouldBe(At(10));
        promises.Of(new RecordKey(1, 0, Encoding.ASCII.GetBytes("k"))).ShouldBe(Version.None, "another database");
        promises.OnWritten(Key, At(9));
        promises.Of(Key).ShouldBe(At(10));
        promises.OnWritten(Key, At(10));
        promises.IsEmpty.ShouldBeTrue();
        Give(promises, 9).ShouldBe(PromiseOutcome.Given, "the stored row now guards against older writes");
    }

    /// <summary>
    /// A FLUSHDB needs a timestamp above all open promises. Otherwise an update that read a key before the flush would
    /// bring the key back.
    /// </summary>
    [Fact]
    public void The_newest_open_promise_is_tracked_for_flushes()
    {
        using ShardStore store = _onDisk.OpenStore();
        var promises = new Promises(store, _onDisk.Disk, _options, new KeyLocks());
        promises.Newest.ShouldBe(Version.None);
        Give(promises, 10);
        promises.Newest.ShouldBe(At(10));
        promises.OnWritten(Key, At(10));
        promises.Newest.ShouldBe(Version.None, "the promised write has been stored");
    }

    [Fact]
    public void An_unused_promise_expires_after_its_operation_must_have_ended()
    {
        using ShardStore store = _onDisk.OpenStore();
        var promises = new Promises(store, _onDisk.Disk, _options, new KeyLocks());
        promises.OnTick(DiskShard.Now);
        Give(promises, 10);
        long lifeMs = (2 * _options.OperationTimeoutMs) + _options.ForwardTimeoutMs;
        promises.OnTick(DiskShard.Now with { MonotonicMicros = DiskShard.Now.MonotonicMicros + (lifeMs * 1_000) });
        promises.Of(Key).ShouldBe(At(10));
        for (int life = 2; life < 6; life++)
            promises.OnTick(DiskShard.Now with { MonotonicMicros = DiskShard.Now.MonotonicMicros + (life * lifeMs * 1_000) });
        promises.IsEmpty.ShouldBeTrue();
    }

    [Fact]
    public void After_a_restart_versions_below_an_earlier_promise_are_still_refused()
    {
        ShardStore store = _onDisk.OpenStore();
        var promises = new Promises(store, _onDisk.Disk, _options, new KeyLocks());
        promises.RestartBound.ShouldBe(Version.None);
        Give(promises, 10);
        _outbox.RequiredLogOffset.ShouldBe(store.AppendedOffset, "the reply must wait for the log");
        _onDisk.Stop(store, clean: false);

        using ShardStore again = _onDisk.OpenStore();
        promises = new Promises(again, _onDisk.Disk, _options, new KeyLocks());
        promises.RestartBound.ShouldBeGreaterThan(At(10));
        promises.RestartBound.WallMs.ShouldBeLessThan(1_000);
        promises.MinUpdateVersion(Key).ShouldBe(promises.RestartBound);
        Give(promises, 9).ShouldBe(PromiseOutcome.Preempted);
    }

    private PromiseOutcome Give(Promises promises, ulong stamp) => promises.Give(Key, At(stamp), null, _outbox, out _);

    private static Version At(ulong stamp) => new(stamp, 1);
}
